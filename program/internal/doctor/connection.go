package doctor

import (
	"errors"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/display"
)

// checkDatabase checks whether there is a database.
func checkDatabase(f *facts) []Result {
	switch {
	case f.Unreachable != nil:
		return wrong(display.Error(f.Unreachable), advice(f.Unreachable))
	case f.Config.Database.Kind == config.SQLite && f.SQLite == nil:
		return named("file", wrong("the SQLite file does not exist, so no relay can start.",
			phrase.Say("Check the path in --db. If the path is right, create the file and the outbox tables:"), f.run("migrate up")))
	}
	return nil
}

// advice returns what an error says about how to fix its cause. Errors of the program postrider
// have such a method.
func advice(err error) phrase.Step {
	type adviser interface {
		error
		Advice() string
	}
	if a, ok := errors.AsType[adviser](err); ok {
		return adminview.Suggestion(a.Advice())
	}
	return phrase.Step{}
}

// checkPooler checks whether a pooler stands before the database, and whether the settings name
// a way past it.
func checkPooler(f *facts) []Result {
	var found []Result
	p := f.Postgres
	if f.direct.err != nil {
		found = named("direct_database", wrong("migrations and WAL streaming cannot use direct_database: "+display.Error(f.direct.err), advice(f.direct.err)))
	}
	if !p.Pooled {
		return append(found, fine("the database is not behind a pooler")...)
	}
	const pooled = "the database is behind a pooler"
	switch {
	case f.direct.is:
		found = append(found, fine(pooled+", and direct_database bypasses it for migrations and WAL streaming")...)
	case f.direct.err != nil:
		found = append(found, fine(pooled)...)
	case !f.wantsStream():
		found = append(found, fine(pooled+", which is fine for polling (set direct_database for migrations)")...)
	default:
		found = append(found, f.hindrance(pooled+", but WAL streaming needs a direct connection",
			phrase.Say("Add the URL of the same database without the pooler to the configuration file:"),
			phrase.Paste("direct_database: postgres://USER@HOST:5432/DATABASE", "or set POSTRIDER_DIRECT_DATABASE"))...)
	}
	if p.KeepsStatements {
		found = append(found, warning("the database URL turns on prepared statements. Queries fail at random unless the pooler supports them.",
			phrase.Say("Remove default_query_exec_mode from the URL, unless you use PgBouncer 1.21 or later with max_prepared_statements above 0."))...)
	}
	if p.Isolation != "read committed" {
		role := "CURRENT_USER"
		if f.role.err == nil {
			role = postgres.Identifier(f.role.is.Login)
		}
		found = append(found, warning("the default isolation level is "+p.Isolation+", and a relay cannot change it through a pooler. "+
			"The relay's reads can make your application's transactions fail with serialization errors.",
			phrase.Say("If the application shares this role, give the relay its own role first. Then run this, and let the pooler reconnect:"),
			phrase.SQL("ALTER ROLE "+role+" SET default_transaction_isolation = 'read committed'"))...)
	}
	return found
}
