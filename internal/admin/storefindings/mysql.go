package storefindings

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Connection is a session of a MySQL server. Its ID is 0 if the user lacks the privileges to see it.
type Connection struct {
	ID         int64
	User, Host string
}

func (c Connection) String() string {
	return fmt.Sprintf("connection %d of user %s from %s", c.ID, c.User, c.Host)
}

// SnapshotHoldersSQL follows a select list, and finds the oldest snapshot. It needs PROCESS. Below
// REPEATABLE READ, only a running statement has a snapshot.
const SnapshotHoldersSQL = `FROM information_schema.innodb_trx JOIN information_schema.processlist AS p ON p.id = trx_mysql_thread_id ` +
	`WHERE trx_isolation_level NOT LIKE 'READ%' OR trx_query IS NOT NULL ORDER BY trx_started LIMIT 1`

const lockersSQL = `SELECT trx_mysql_thread_id, trx_started FROM information_schema.innodb_trx WHERE trx_rows_locked > 0 ORDER BY trx_started`

// KillSteps returns two ways to end a connection. RDS and Aurora have a procedure for that:
// https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/Appendix.MySQL.CommonDBATasks.End.html
// https://docs.aws.amazon.com/AmazonRDS/latest/AuroraUserGuide/mysql-stored-proc-ending.html
func KillSteps(connection int64) []phrase.Step {
	return []phrase.Step{
		phrase.SQL(killSQL(connection), "as an administrator: ends the connection, and its uncommitted changes are lost"),
		phrase.SQL(fmt.Sprintf("CALL mysql.rds_kill(%d)", connection), "the same on Amazon RDS and Aurora"),
	}
}

func killSQL(connection int64) string { return fmt.Sprint("KILL ", connection) }

// waitOrKill returns the first step, followed by KillSteps.
func waitOrKill(first string, c Connection) []phrase.Step {
	return append([]phrase.Step{phrase.Say(first)}, KillSteps(c.ID)...)
}

// MySQLLock reports that a connection blocks what, such as "shard 1". route may be empty.
func MySQLLock(route, what string, holder Connection) admin.Finding {
	f := admin.Finding{Kind: admin.KindLocked, Bad: true, Route: route, Title: lockTitle(what)}
	if holder.ID == 0 {
		f = withText(f, phrase.Fact("This database user lacks the privileges to see which session holds the lock."), phrase.Fact(lockEffect))
		return withSteps(f, phrase.Say("Ask an administrator to find the session, and to let it finish or end it."),
			phrase.SQL(lockersSQL, "as an administrator: lists the transactions that hold locks, the oldest first"))
	}
	f.Mend = killSQL(holder.ID)
	f = withText(f, phrase.Figure("The lock is held by "+holder.String()+"."), phrase.Fact(lockEffect))
	return withSteps(f, waitOrKill(lockStep, holder)...)
}

// MySQLInboxHolder reports a consumer's connection for which another consumer waits.
func MySQLInboxHolder(holder Connection) admin.Finding {
	return describe(admin.KindInbox, inboxTitle, "The message is locked by "+holder.String()+". "+inboxEffect, waitOrKill(inboxStep, holder)...)
}

// MySQLTimerHolder reports the connection that has locked the first overdue timer.
func MySQLTimerHolder(holder Connection) admin.Finding {
	f := describe(admin.KindTimersOverdue, timerTitle, "It belongs to "+holder.String()+".", waitOrKill(timerStep, holder)...)
	f.Mend = killSQL(holder.ID)
	return f
}

const snapshotEffect = "The rows are in postrider_outbox. They use disk space, and slow down commands and the start of a relay. No message is lost."

// Snapshot reports a connection whose snapshot keeps many deleted rows.
func Snapshot(holder Connection, since time.Time) admin.Finding {
	f := describe(KindSnapshot, "a long transaction keeps MySQL from purging deleted rows", "It is the snapshot of "+holder.String()+". "+snapshotEffect,
		waitOrKill("Let the transaction finish, for example if it is a backup. End it only if you cannot wait.", holder)...)
	f.Since = since
	return f
}

// ProbableSnapshot is Snapshot for a user who cannot see other connections.
func ProbableSnapshot() admin.Finding {
	return describe(KindSnapshot, "a long transaction, such as a backup, probably keeps MySQL from purging deleted rows", snapshotEffect,
		phrase.Say("Ask an administrator to find the transaction. This database user lacks the PROCESS privilege to see it."),
		phrase.SQL("SELECT p.id, p.user, trx_started "+SnapshotHoldersSQL, "as an administrator: shows the oldest transaction"))
}

// MySQLReadOnlyDatabase reports the database option READ ONLY.
func MySQLReadOnlyDatabase() admin.Finding {
	return bad(KindReadOnly, "the database is read-only", "It has the option READ ONLY. "+readOnlyEffect,
		phrase.Say("If the database has moved, give the relays and this command the new server's URL."),
		phrase.SQL("ALTER DATABASE READ ONLY = 0", "only if it has not moved: run it in that database to allow writes again"))
}

// MySQLReadOnlyServer reports the server's variable read_only.
func MySQLReadOnlyServer() admin.Finding {
	return bad(KindReadOnly, "the database server is read-only", "Its variable read_only is on. "+readOnlyEffect,
		phrase.Say(switchoverStep),
		phrase.Say("If this server is the primary, turn read_only off. On a managed service, do that in the instance's parameters."))
}
