package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Texts about an old transaction, on PostgreSQL and MySQL.
const (
	othersFlow  = "Messages of other transactions are still sent."
	letItFinish = "Let the transaction finish if it is doing real work. If it is stuck, end its session:"
)

// checkTransactions checks for transactions that have been open for a long time, in this database
// and in others.
func checkTransactions(f *facts) []Result {
	if f.transactions.err != nil {
		return cannotTell(f.transactions.err)
	}
	elsewhere := named("transactions elsewhere", f.oldest(false, "in other databases"))
	if f.timerSeemsHeld() {
		return append(seeTimers(), elsewhere...)
	}
	hidden := 0
	for _, o := range f.transactions.is {
		if o.Age < 0 {
			hidden++
		}
	}
	var found []Result
	if role := &f.role.is; hidden > 0 && f.role.err == nil && !role.ReadsStatistics {
		// A relay does not need the privilege, so this is the normal case on a busy server.
		found = fine("not checked: "+phrase.Count(hidden, "open transaction")+" of other roles, whose age this role is not allowed to see",
			phrase.SQL("GRANT pg_read_all_stats TO "+postgres.Identifier(role.Name), "optional. The role can then also read the queries of other roles"))
	}
	found = append(found, f.oldest(true, "in this database")...)
	return append(found, elsewhere...)
}

// timerSeemsHeld reports whether a timer is overdue although a relay fires timers, and none is behind.
func (f *facts) timerSeemsHeld() bool {
	s := &f.status.is
	reported := map[string]bool{}
	for _, r := range s.Relays {
		reported[r.Timers] = true
	}
	return s.Timers.Overdue > 0 && reported[timers.ReportFiring] && !reported[timers.ReportBehind]
}

// seeTimers takes the place of the oldest transaction, which an operator would take for the timer's holder.
func seeTimers() []Result {
	return warning("an open transaction seems to hold an overdue timer, and it need not be the oldest one.", phrase.Say("Follow the steps for the timers below. Then run doctor again."))
}

// oldest checks the oldest open transaction of this database, or of the other databases.
func (f *facts) oldest(here bool, where string) []Result {
	open := f.transactions.is // the oldest first
	i := slices.IndexFunc(open, func(o postgres.OpenTransaction) bool { return o.Here == here && o.Age >= 0 })
	if i < 0 {
		if slices.ContainsFunc(open, func(o postgres.OpenTransaction) bool { return o.Here == here }) {
			return fine("no transaction that this role can see is open " + where)
		}
		return fine("no transaction is open " + where)
	}
	o := &open[i]
	text := fmt.Sprintf("the oldest transaction %s has been open for %s (%s)", where, admin.Short(o.Age), holder(o))
	if o.Age <= f.MaxTransaction {
		return fine(text)
	}
	var holds []string
	if here && o.Holds > 0 {
		holds = append(holds, "vacuum cannot remove the dead rows of the last "+phrase.Count(int(o.Holds), "transaction"))
	}
	if o.HasID {
		holds = append(holds, "no logical replication slot can be created")
	}
	if holds == nil {
		holds = append(holds, "it blocks transactions that need its locks")
	}
	return warning(text+". "+othersFlow+" Until it ends, "+strings.Join(holds, ", and ")+".", end(o)...)
}

// holder describes who has opened the transaction.
func holder(o *postgres.OpenTransaction) string {
	if o.PID == 0 {
		return fmt.Sprintf("prepared as %q, user %s, database %s", o.Prepared, o.User, o.Database)
	}
	text := fmt.Sprintf("pid %d, user %s, database %s", o.PID, o.User, o.Database)
	if o.Application != "" {
		text += fmt.Sprintf(", application %q", o.Application)
	}
	return text + ", " + o.State
}

// end returns the steps that end the transaction.
func end(o *postgres.OpenTransaction) []phrase.Step {
	if o.PID == 0 {
		return []phrase.Step{
			phrase.Say("Let the application that prepared the transaction finish it. If it is abandoned, ask the application's owner which of these is right:"),
			phrase.SQL("COMMIT PREPARED "+postgres.Literal(o.Prepared), fmt.Sprintf("in database %q. Its changes are kept, and its messages are sent", o.Database)),
			phrase.SQL("ROLLBACK PREPARED "+postgres.Literal(o.Prepared), fmt.Sprintf("instead, in database %q. Its changes are lost", o.Database)),
		}
	}
	if o.State == storefindings.AwaitsStandby {
		return []phrase.Step{phrase.Say(storefindings.StandbyStep)}
	}
	statement := fmt.Sprintf("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = %d AND %s", o.PID, storefindings.MayEndSQL)
	return []phrase.Step{phrase.Say(letItFinish), phrase.SQL(statement, "as an administrator: "+storefindings.EndEffect)}
}
