package storefindings

import (
	"fmt"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// The functions for PostgreSQL take names that are quoted for SQL already.

// Transaction is an open transaction on a PostgreSQL server.
type Transaction struct {
	PID int
	// VirtualID is its virtual transaction id, which every role can see.
	VirtualID string
	// Session describes its session for people.
	Session string
	// Began is zero if the role lacks the privilege to see it.
	Began time.Time
	// State is its session's state, or AwaitsStandby. It is empty if the role lacks the privilege to see it.
	State string
}

const (
	// AwaitsStandby is the state of a session whose commit waits for a standby. Ending the session would
	// make that commit visible; see pgtx.DisableCancel.
	AwaitsStandby = "waiting for a synchronous standby"
	// StandbyStep takes the place of the advice to end such a session.
	StandbyStep = "Bring the standby back. Do not end the session: that would make a commit visible that a failover can undo."
	// MayEndSQL is a condition on pg_stat_activity that spares such a session. Both columns are null for a
	// role that may not see them, which can then end a session only on a server without synchronous standbys.
	MayEndSQL = `(coalesce(wait_event, state) <> 'SyncRep' OR current_setting('synchronous_standby_names') = '')`
)

// EndSQL returns the statement that ends the session. It does nothing once the transaction has ended,
// even if its session continues, or another one has its pid, nor while its commit waits for a standby.
func (t Transaction) EndSQL() string {
	return fmt.Sprintf(`SELECT pg_terminate_backend(pid) FROM pg_locks JOIN pg_stat_activity USING (pid) `+
		`WHERE pid = %d AND virtualxid = '%s' AND virtualxid = virtualtransaction AND %s`, t.PID, t.VirtualID, MayEndSQL)
}

// endComment names no superuser, because managed services have none:
// https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/Appendix.PostgreSQL.CommonDBATasks.Roles.rds_superuser.html
const endComment = "as the session's role, or with pg_signal_backend and pg_read_all_stats: " + EndEffect

// EndEffect says what a statement with MayEndSQL does.
const EndEffect = "ends the session unless its commit waits for a standby, and its uncommitted changes are lost"

// orStandby returns the finding, unless the holder's commit waits for a standby. It then returns one about that.
func orStandby(f admin.Finding, holder Transaction, blocked string) admin.Finding {
	if holder.State != AwaitsStandby {
		return f
	}
	standby := admin.Finding{Kind: f.Kind, Route: f.Route, Since: f.Since, Title: "a commit waits for a synchronous standby"}
	standby = withText(standby, phrase.Figure("It blocks "+blocked+", and belongs to "+holder.Session+"."))
	return withSteps(standby, phrase.Say(StandbyStep))
}

// PostgresLock reports that a transaction blocks what, such as "shard 1". It has done so at least
// since the given time. route may be empty. The caller decides whether the finding is Bad.
func PostgresLock(route, what string, holder Transaction, since time.Time) admin.Finding {
	detail := "The lock is held by " + holder.Session
	if holder.Began.IsZero() {
		detail += ", since " + since.UTC().Format(time.RFC3339) + " or earlier"
	}
	f := admin.Finding{Kind: admin.KindLocked, Route: route, Since: since, Title: lockTitle(what)}
	f = withText(f, phrase.Figure(detail+"."), phrase.Fact(lockEffect))
	f = withSteps(f, phrase.Say(lockStep))
	return orStandby(fixedBy(f, holder.EndSQL(), endComment), holder, what)
}

// PostgresInboxHolder reports a consumer's transaction that has held an inbox record for long.
func PostgresInboxHolder(holder Transaction) admin.Finding {
	f := describe(admin.KindInbox, inboxTitle, "The message is locked by "+holder.Session+". "+inboxEffect, phrase.Say(inboxStep), phrase.SQL(holder.EndSQL(), endComment))
	f.Since = holder.Began
	return orStandby(f, holder, "a consumer's message")
}

// PostgresHandlerBlocker reports a transaction for whose lock calls of handlers have waited since the given time.
// table may be empty.
func PostgresHandlerBlocker(holder Transaction, calls int64, table string, since time.Time) admin.Finding {
	waiting := phrase.Count(calls, "call") + phrase.Choose(calls, " waits", " wait") + " for a lock"
	if table != "" {
		waiting += " on " + table
	}
	f := admin.Finding{Kind: admin.KindInbox, Since: since, Title: lockTitle("a handler")}
	f = withText(f, phrase.Figure(waiting+", behind "+holder.Session+"."),
		phrase.Fact("The wait counts against the handler's timeout. No message is lost."))
	f = withSteps(f, phrase.Say(lockStep), phrase.SQL(holder.EndSQL(), endComment))
	return orStandby(f, holder, "a handler")
}

// PostgresTimerHolder reports the transaction that has locked the first overdue timer.
func PostgresTimerHolder(holder Transaction) admin.Finding {
	f := describe(admin.KindTimersOverdue, timerTitle, "It belongs to "+holder.Session+".", phrase.Say(timerStep))
	return orStandby(fixedBy(f, holder.EndSQL(), endComment), holder, "a timer")
}

// PostgresReadOnly reports a server or database whose transactions are read-only by default.
func PostgresReadOnly() admin.Finding {
	return bad(KindReadOnly, "the database is read-only", "Its setting default_transaction_read_only is on. "+readOnlyEffect,
		phrase.Say(switchoverStep),
		phrase.Say("If this server is the primary, turn that setting off. On a managed service, do that in the instance's parameters."))
}

const hiddenEffect = "A relay with this role stops sending, so that it skips no message."

// MissingGrant reports that a role that can run a relay cannot read these message tables.
func MissingGrant(role, quotedRole string, tables []string) admin.Finding {
	list := strings.Join(tables, ", ")
	f := bad(KindHidden, fmt.Sprintf("role %s lacks the privilege to read %s", role, list), hiddenEffect)
	return fixedBy(f, fmt.Sprintf("GRANT SELECT, DELETE ON %s TO %s", list, quotedRole), "as the tables' owner")
}

// RowSecurity reports that row level security applies to a role that can run a relay.
func RowSecurity(role, quotedRole string, tables []string) admin.Finding {
	f := bad(KindHidden, fmt.Sprintf("row level security hides rows of %s from role %s", strings.Join(tables, ", "), role), hiddenEffect)
	disable := "ALTER TABLE " + strings.Join(tables, " DISABLE ROW LEVEL SECURITY; ALTER TABLE ") + " DISABLE ROW LEVEL SECURITY"
	f = fixedBy(f, disable, "as the tables' owner: every role that can read these tables then sees all their rows")
	return withSteps(f, phrase.SQL("ALTER ROLE "+quotedRole+" BYPASSRLS", "instead, if you have a superuser: this role then sees all rows of every table that it can read"))
}

// dropSlot adds the step that drops a replication slot. name is an SQL literal.
func dropSlot(f admin.Finding, name, effect string) admin.Finding {
	return fixedBy(f, "SELECT pg_drop_replication_slot("+name+")", "as a role with REPLICATION, or rds_replication on Amazon RDS: "+effect)
}

// LargeSlot reports a relay's replication slot that retains much WAL. literal is its name in SQL.
func LargeSlot(slot admin.Slot, literal string) admin.Finding {
	title := fmt.Sprintf("replication slot %s retains %s MiB of write-ahead log (WAL)", slot.Name, phrase.Number(slot.Retained>>20))
	const risk = "The database's disk can fill up."
	if slot.Active {
		return bad(KindSlot, title, risk, phrase.Run("doctor", "shows why the slot does not advance"))
	}
	f := bad(KindSlot, title, risk+" The slot is unused: no program reads it.", phrase.Say("Relays use only temporary slots. Unless another program reads this one, drop it."))
	return dropSlot(f, literal, "no message is lost, because relays can read them from the tables")
}
