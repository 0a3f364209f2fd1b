package adopted

import (
	"context"

	"github.com/postrider/postrider/internal/text/sqlline"
)

// SharedIDs tells whether another database may make the same message ids as this one. An inbox or a
// broker would then drop messages of one of them. That is so if the ids are hashes, and the database
// is not at the place for which their salt was made: a restore, a failover and a copy look the same.
func (t *Table) SharedIDs(ctx context.Context, db Querier) (shared bool, err error) {
	var hashed bool
	if err := db.QueryRow(ctx, `SELECT pg_catalog.to_regproc($1) IS NOT NULL`, t.Object("salt")).Scan(&hashed); err != nil || !hashed {
		return false, err
	}
	query := `SELECT (` + t.Object("here") + `()).place <> ` + t.Object("place") + `()`
	if t.Version == 0 {
		query = `SELECT NOT starts_with(` + t.Object("salt") + `(), concat_ws('/', (pg_control_system()).system_identifier, current_database(), ''))`
	}
	err = db.QueryRow(ctx, query).Scan(&shared)
	return shared, err
}

// ClaimSQL returns the statement that ends the doubt of SharedIDs. Version 0 has none.
func (t *Table) ClaimSQL(newIDs bool) string {
	if newIDs {
		return "SELECT " + sqlline.Of(t.Object("claim")) + "(new_ids => true);    -- if the original is still in use, or a restore has lost sent rows: gives new messages different ids"
	}
	return "SELECT " + sqlline.Of(t.Object("claim")) + "(new_ids => false);    -- if this database has replaced the original and has all its rows: keeps the ids"
}

// connectorHint is a comment for a command that recreates the functions. They show a column mapping,
// but not the options of a connector.
func (t *Table) connectorHint() string {
	if t.Slot != "" && t.Options == nil {
		return "    # add the original --from-debezium, if any"
	}
	return ""
}

// AgainCommand returns the words after "postrider" of the command that replaces the functions of an older version.
func (t *Table) AgainCommand() string { return t.Command("--again" + t.connectorHint()) }
