package doctor

import (
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/display"
)

func checkMySQLServer(f *facts) []Result {
	v, err := f.mysql.variables.is, f.mysql.variables.err
	if err != nil {
		return cannotTell(err)
	}
	number, _, _ := strings.Cut(v["version"], "-")
	text := "MySQL " + number
	if v.mariaDB() {
		text = "MariaDB " + number
	}
	if v.ReadOnly() {
		return wrong(text+" is read-only, and probably a replica. "+needsPrimary, phrase.Say("Connect to a host name or proxy that always points to the primary."))
	}
	return fine(text + " is a writable primary")
}

// set returns the statement that changes a variable of the server.
func (v MySQLVariables) set(name, value string) phrase.Step {
	if v.mariaDB() {
		return phrase.SQL("SET GLOBAL "+name+" = "+value, "lasts until a restart, so also set it in my.cnf or the parameter group")
	}
	return phrase.SQL("SET PERSIST "+name+" = "+value, "on a managed server, set it in the parameter group instead")
}

func checkMySQLCommits(f *facts) (found []Result) {
	v := f.mysql.variables.is
	for _, name := range v.Undurable() {
		found = append(found, warning(name+" is "+v[name]+". "+losesCommits, v.set(name, "1"))...)
	}
	if v.mariaDB() && !v.on("log_bin") {
		return append(found, warning("the binlog is off, so MariaDB makes a commit visible shortly before it is on disk. "+losesCommits,
			phrase.Say("Add log_bin and sync_binlog=1 to my.cnf, and restart the server. On RDS, turn on automated backups instead."))...)
	}
	if found == nil {
		return fine(durableCommits)
	}
	return found
}

func checkBinlog(f *facts) []Result {
	v := f.mysql.variables.is
	switch {
	case !v.on("log_bin"):
		return fine("the binlog is off, and relays do not need it")
	case v["binlog_format"] == "STATEMENT":
		return wrong("binlog_format is STATEMENT, so the server rejects the relay's writes. Messages wait in the outbox.",
			v.set("binlog_format", "'ROW'"), phrase.Say("Then restart the relays, because open connections keep the old format."))
	}
	return fine("binlog_format is " + v["binlog_format"])
}

// enoughPacket takes a payload of 16 MiB, even if a driver writes two characters for each byte.
const enoughPacket = 64 << 20

// smallPacket is MariaDB's default. Few payloads need more, so only a lower value gets a warning.
const smallPacket = 16 << 20

func checkPacket(f *facts) []Result {
	v := f.mysql.variables.is
	size, err := strconv.ParseInt(v["max_allowed_packet"], 10, 64)
	text := "max_allowed_packet is " + display.MiB(size)
	switch {
	case err != nil:
		return cannotTell(err)
	case size < smallPacket:
		return warning(text+", so enqueueing a payload above "+display.MiB(size/2)+" can fail.", v.set("max_allowed_packet", strconv.Itoa(enoughPacket)))
	case size < enoughPacket:
		return fine(text + ", enough for payloads of up to " + display.MiB(size/2))
	}
	return fine(text + ", enough for every payload")
}

// checkEngines checks that a rollback undoes the application's changes together with its messages.
func checkEngines(f *facts) []Result {
	names, err := f.mysql.notInnoDB.is, f.mysql.notInnoDB.err
	if err != nil {
		return cannotTell(err)
	}
	if names == nil {
		return fine("all tables that this user can see use InnoDB")
	}
	say, text := warning, "If a transaction that writes to them rolls back, the changes stay but their messages are never sent."
	if ours := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, "postrider_") }); len(ours) > 0 {
		say, text, names = wrong, "Messages can be lost, or sent although their transaction rolled back.", ours
	}
	var mend []phrase.Step
	for _, name := range names[:min(len(names), 10)] {
		mend = append(mend, phrase.SQL("ALTER TABLE "+backticked(f.mysql.database)+"."+backticked(name)+" ENGINE = InnoDB", "blocks writes while it copies the table"))
	}
	return say("some tables do not use InnoDB: "+few(names)+". "+text, mend...)
}

func backticked(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// account returns the user for a GRANT.
func (m *mysqlFacts) account() string {
	at := strings.LastIndex(m.user, "@")
	return backticked(m.user[:max(at, 0)]) + "@" + backticked(m.user[at+1:])
}

func checkMySQLRights(f *facts) []Result {
	m := &f.mysql
	if m.lacking.err != nil {
		return cannotTell(m.lacking.err)
	}
	var grants []phrase.Step
	say, text := warning, lacksOptional
	for _, privileges := range m.lacking.is {
		grants = append(grants, phrase.SQL("GRANT "+privileges+" TO "+m.account()))
		switch {
		case strings.HasSuffix(privileges, "postrider_timer"), strings.HasSuffix(privileges, "postrider_cron"):
		case strings.HasPrefix(privileges, "SELECT"):
			say, text = wrong, lacksRead
		case text != lacksRead:
			text = lacksWrite
		}
	}
	for _, privileges := range f.optionalRights.is {
		grants = append(grants, phrase.SQL("GRANT "+privileges+" TO "+m.account()))
	}
	switch {
	case grants != nil:
		return say("user "+m.user+text, slices.Insert(grants, 0, phrase.Say("If relays connect as this user, grant it the role postrider_relay, or run as an administrator:"))...)
	case f.optionalRights.err != nil:
		return cannotTell(f.optionalRights.err)
	case f.usable():
		return fine("user " + m.user + hasPrivileges)
	}
	return nil
}

func checkMySQLTransactions(f *facts) []Result {
	o, err := f.mysql.oldest.is, f.mysql.oldest.err
	switch {
	case f.timerSeemsHeld():
		return seeTimers()
	case errors.Is(err, sql.ErrNoRows):
		return fine("no transaction is open")
	case mysqlDenied(err):
		return fine("not checked, because this user lacks the PROCESS privilege (relays do not need it)")
	case err != nil:
		return cannotTell(err)
	}
	age := time.Duration(max(o.seconds, 0)) * time.Second
	who := fmt.Sprintf("connection %d of user %s from %s", o.connection, o.user, o.host)
	end := append([]phrase.Step{phrase.Say(letItFinish)}, storefindings.KillSteps(o.connection)...)
	if o.connection == 0 {
		who = "no connection, so probably a prepared XA transaction"
		end = []phrase.Step{phrase.Say("Find the transaction, and let the application that prepared it commit it or roll it back:"), phrase.SQL("XA RECOVER")}
	}
	text := "the oldest transaction has been open for " + admin.Short(age) + " (" + who + ")"
	if age <= f.MaxTransaction {
		return fine(text)
	}
	return warning(text+". "+othersFlow+" InnoDB cannot purge deleted rows until it ends, which slows down postrider commands and relay startup.", end...)
}
