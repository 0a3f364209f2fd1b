package incident

// Texts for StallLog.Stalled. If several apply, StallLog.replaces decides which is logged.
const (
	LeaseLost       = "lease lost, so the shard pauses until a relay takes it again; no message is lost, but some may be sent twice"
	NoLease         = "cannot get the lease, so the shard's messages wait; retrying automatically"
	LeaseNotGivenUp = "cannot release the lease, so other relays take the shard only when the lease expires"
	NotMigrated     = "the database is not migrated, so nothing is sent; the relay starts automatically after the migration"
	Resharding      = "shards are being added, so nothing is sent; the relay starts automatically afterwards"
	NoTables        = "cannot read the outbox tables, so nothing is sent; retrying automatically"
	NoNames         = "cannot read or record the routes' names, so the messages wait; retrying automatically"
	UnknownRepeats  = "cannot check whether the messages were already sent under another name, so they wait; retrying automatically"
)

const (
	databaseUnreachable = "the database cannot be reached; messages wait, and none is lost"
	databaseReachable   = "the database can be reached again, and delivery continues"
)

// CheckDatabase returns the advice for an error of the database that has no advice of its own.
// command is relay.Config.Command.
func CheckDatabase(command func(words string) string) string {
	return "if this persists, run " + command("doctor")
}

// fixOf returns the attribute "fix" for a text of a StallLog, or "" if there is nothing to do.
func fixOf(text string, command func(words string) string) string {
	switch text {
	case LeaseLost, NoLease, LeaseNotGivenUp, NoNames:
		return CheckDatabase(command)
	case NotMigrated:
		return "as the owner of the tables, run " + command("migrate up")
	case NoTables:
		return "check the database's URL and the user's privileges with " + command("doctor")
	case UnknownRepeats:
		return CheckDatabase(command) + "; a route or handler with the setting start needs no check"
	case databaseUnreachable:
		return "check the database and the network; the relay reconnects automatically"
	}
	return ""
}

// Advice for the errors of destinations.
const (
	fixAlarm     = "this is unlikely to recover automatically: check the configuration, credentials or permissions that the error names"
	fixRateLimit = "no message is lost; if the delay matters, have the limit raised"
	fixOutage    = "check the service that the error names; the relay needs no restart"
)
