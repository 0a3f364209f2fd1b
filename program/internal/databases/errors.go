package databases

import (
	"errors"
	"fmt"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/outdated"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
)

// NoFile says that a database file does not exist. Most often its path is mistyped.
const NoFile = "the file does not exist"

// FaultOf says what an error of any database means.
func FaultOf(err error) database.Fault {
	for _, k := range kinds {
		if fault := k.Classify(err); fault != 0 {
			return fault
		}
	}
	return 0
}

// IsDenied reports whether the database has denied something to the role.
func IsDenied(err error) bool {
	fault := FaultOf(err)
	return fault == database.Denied || fault == database.Hidden
}

// MigrateUpCommand returns the command that creates or updates the tables.
func MigrateUpCommand(c *config.Config) string { return c.Command("migrate up") }

// noTables returns the error for a database without the outbox tables.
func noTables(c *config.Config) error {
	if IsMissing(c.Database) {
		return advice.Usage(fmt.Errorf("%s: %s", c.Database, NoFile), "check the path, or create the tables with: "+MigrateUpCommand(c))
	}
	return advice.Usage(fmt.Errorf("the outbox tables are missing from %s", c.Database), "create them with: "+MigrateUpCommand(c))
}

// TablesError adds advice to an error about tables that this version cannot use.
func TablesError(c *config.Config, err error) error {
	old, isOld := errors.AsType[*outdated.Error](err)
	switch fault := FaultOf(err); {
	case isOld:
		return advice.Usage(errors.New(old.Problem()), "update them with: "+MigrateUpCommand(c))
	case fault == database.NoTables:
		return noTables(c)
	case fault == database.TooNew:
		return advice.Usage(err, "")
	case IsDenied(err):
		return denied(c, err)
	}
	return err
}

// AdminError adds an exit code and advice to an error.
func AdminError(c *config.Config, err error) error {
	if _, ok := errors.AsType[*advice.Failure](err); ok {
		return err
	}
	kind, unknown := Find(c.Database.Kind)
	switch fault := FaultOf(err); {
	case fault == database.NoTables:
		return TablesError(c, err)
	case fault == database.TooNew:
		return advice.Usage(err, "")
	case errors.Is(err, admin.ErrNoRoute):
		return advice.Usage(err, c.Command("route list    # shows the routes"))
	case errors.Is(err, admin.ErrTooWide):
		return advice.Usage(err, "give ids, or choose messages with --state, --route, --topic, --key, --type, --error, --cause, --since or --until")
	case errors.Is(err, admin.ErrWrongState):
		return advice.Usage(err, "")
	case errors.Is(err, admin.ErrNotFound):
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: c.Command("list    # shows the messages")}
	case errors.Is(err, admin.ErrResharded):
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: "run it again"}
	case errors.Is(err, admin.ErrServed):
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: "first stop that relay, or remove the route from its configuration. Or use --force"}
	case IsDenied(err):
		return denied(c, err)
	case fault == database.ReadOnly:
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: "connect to the primary, with a role that may write"}
	case fault == database.Unreachable && unknown == nil:
		return kind.CannotConnect(c, err)
	}
	return err
}

func denied(c *config.Config, err error) error {
	return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: c.Command("doctor    # lists the privileges that a relay's role lacks. For other roles see " + Manual(c))}
}
