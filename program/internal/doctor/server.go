package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Texts that the checks of PostgreSQL and MySQL share.
const (
	needsPrimary   = "A relay needs the primary, because it writes its progress."
	durableCommits = "commits are on disk before relays can see them"
	losesCommits   = "A database crash can undo commits whose messages were already sent."
)

// oldestServer is the oldest version of PostgreSQL that Postrider supports, in the form of
// server_version_num.
const oldestServer = 140000

func checkServer(f *facts) []Result {
	if f.server.err != nil {
		return cannotTell(f.server.err)
	}
	s := &f.server.is
	text := "PostgreSQL " + s.Version
	switch {
	case s.Number < oldestServer:
		return wrong(text+" is too old. Postrider does not support it, and its queries may fail.", phrase.Say("Upgrade to PostgreSQL 14 or later."))
	case s.Standby:
		return wrong(text+" is a read-only standby. "+needsPrimary,
			phrase.Say("Connect to the primary. To follow failovers, list all servers in the URL:"),
			phrase.Paste("postgres://USER@HOST1,HOST2/DATABASE?target_session_attrs=read-write"))
	case f.readOnlyForAll:
		return wrong(text+" is read-only, because default_transaction_read_only is on for the whole server or database. "+needsPrimary,
			phrase.Say("After a switchover, connect to the new primary. Turn the setting off only if this server is the primary."))
	}
	return fine(text + " is a writable primary")
}

func checkRole(f *facts) []Result {
	r := &f.role.is
	switch {
	case f.role.err != nil:
		return cannotTell(f.role.err)
	case r.ReadOnly && !f.readOnlyForAll: // checkServer reports that
		return wrong("role "+r.Name+" is read-only, because default_transaction_read_only is on. A relay with this role cannot record its progress, so it sends nothing.",
			phrase.SQL("ALTER ROLE "+postgres.Identifier(r.Login)+" SET default_transaction_read_only = off", "only if relays connect as this role"))
	case r.Superuser:
		return fine("connected as " + r.Name + ", a superuser")
	}
	return fine("connected as " + r.Name)
}

// mostApart is the largest accepted difference between the two clocks. Durations that are
// measured with both clocks are wrong by this difference, such as the time to delivery and the
// times in logs. Order, leases and due times depend only on the server's clock.
const mostApart = time.Second

func checkClock(f *facts) []Result {
	if f.clock.err != nil {
		return cannotTell(f.clock.err)
	}
	ahead, within := f.clock.is.ahead, f.clock.is.within
	side := "behind"
	if ahead >= 0 {
		side = "ahead of"
	}
	text := fmt.Sprintf("the database server's clock is %s %s this machine's (±%s)", round(ahead.Abs()), side, round(within))
	if ahead.Abs()-within > mostApart {
		return warning(text+". Latency metrics are off by that much. Message order, leases and schedules are not affected.",
			phrase.Say("Turn on time synchronization (NTP) on both machines, for example with chrony or systemd-timesyncd."))
	}
	return fine(text + ", which is close enough")
}

// round shortens a duration to the digits that matter.
func round(d time.Duration) string {
	if d >= time.Second {
		return admin.Short(d)
	}
	return d.Round(10 * time.Microsecond).String()
}

// checkCommits checks whether a crash of the server can lose commits whose messages were already
// sent.
func checkCommits(f *facts) []Result {
	s := &f.server.is
	var found []Result
	var mend []phrase.Step
	which := f.role.is.LosesCommits
	for _, of := range which {
		mend = append(mend, phrase.SQL("ALTER "+of+" RESET synchronous_commit"))
	}
	switch {
	case len(which) > 0:
		found = warning("synchronous_commit is off for "+strings.Join(which, ", ")+". "+losesCommits, mend...)
	case s.SynchronousCommit == "off":
		mend = append([]phrase.Step{phrase.Say("If the URL or PGOPTIONS turns it off, remove it there. Otherwise turn it on for the whole server:")}, f.setting("synchronous_commit", "on", false)...)
		found = warning("synchronous_commit is off in the server's configuration or in this connection's options. "+losesCommits, mend...)
	}
	for _, unsafe := range s.Unsafe {
		found = append(found, warning(unsafe+" is off. A crash or power failure can corrupt the whole database.", f.setting(unsafe, "on", false)...)...)
	}
	if found == nil {
		return fine(durableCommits)
	}
	return found
}

// setting returns the steps that change a setting of the server.
func (f *facts) setting(name, value string, restart bool) []phrase.Step {
	if managed := f.server.is.Managed; managed != "" {
		return []phrase.Step{phrase.Say("Set this " + postgres.SettingAdvice(managed, name, value, restart) + ".")}
	}
	// Not every managed service is recognized. ALTER SYSTEM cannot share a line with another
	// statement, because many clients would run both in one transaction.
	alter := phrase.SQL(fmt.Sprintf("ALTER SYSTEM SET %s = '%s'", name, value), "as a superuser, or set it in your provider's console")
	if restart {
		return []phrase.Step{alter, phrase.Say("Then restart PostgreSQL, which interrupts all its clients.")}
	}
	return []phrase.Step{alter, phrase.SQL("SELECT pg_reload_conf()")}
}
