package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/storage/migration"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// A laterTable is a table that the first migration lacks. Privileges are on single tables, so an owner whose role is
// older may not create it. The roles script creates it then.
type laterTable struct {
	name  string // without the prefix
	since int    // the migration whose first statement creates it
}

var laterTables = []laterTable{{"timer", timersSince}, {"cron", 5}}

// Releases up to 0.7.0 went on without postrider_timer: they stored version 3, and a mark in postrider_meta. Such
// tables count as version 2.
const (
	timersSince  = 3
	isTimersMark = "name = 'timers_skipped'"
)

func (t laterTable) fullName() string { return "postrider_" + t.name }

func (t laterTable) createSQL(h migration.History) string {
	first := splitScript(h[t.since-1].Once)[0]
	return first[createTable.FindStringIndex(first)[0]:]
}

// isAddedSQL is true if an upgrade adds the table. It uses the variables of surveyScript.
func (t laterTable) isAddedSQL() string {
	return fmt.Sprintf("@postrider_version BETWEEN 1 AND %d", t.since-1)
}

// upgradeScript creates the table if an upgrade adds it.
func (t laterTable) upgradeScript(h migration.History) string {
	return runIf(t.isAddedSQL(), literal(t.createSQL(h)))
}

// laterTablesScript comes before all other changes of an upgrade, so that a missing privilege leaves no trace.
func laterTablesScript(h migration.History) string {
	script := "-- If the server denies this, run the script of postrider migrate print --roles as an administrator first.\n"
	for _, t := range laterTables {
		script += t.upgradeScript(h)
	}
	return script
}

// createLaterTables does what laterTablesScript does, and explains a missing privilege.
func createLaterTables(ctx context.Context, conn *sql.Conn, h migration.History, shards int) error {
	for _, t := range laterTables {
		err := runScript(ctx, conn, splitScript(t.upgradeScript(h))...)
		if hasCode(err, codeTableDenied) {
			return fmt.Errorf("this user may not create the table %s, so nothing was changed: "+
				"run the script of 'postrider migrate print --roles --shards %d' as an administrator, and then migrate again", t.fullName(), shards)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rolesScript is the part of the roles script that creates the table if no migration has, because
// the server grants nothing on a missing table. It does not hide that the table was dropped. prefix is the
// database with a dot, or empty.
func (t laterTable) rolesScript(h migration.History, prefix string) string {
	database := "DATABASE()"
	if prefix != "" {
		database = literal(strings.Split(prefix, "`")[1])
	}
	create, name := t.createSQL(h), t.fullName()
	neverCreated := fmt.Sprintf("EXISTS (SELECT 1 FROM %spostrider_meta WHERE %s OR name = 'version' AND value < %d)", prefix, isTimersMark, t.since)
	return "\n-- This adds the table " + name + " if no migration has. In that case, run postrider migrate up afterwards.\n" +
		runIf(neverCreated, literal(strings.Replace(create, name, prefix+name, 1))) +
		"\n-- This fails if that table is an application's.\nSET @postrider_error = " + takenErrorSQL(create, database) + ";\n" + stopSQL
}

// granteesSQL returns each role and user with privileges on single tables, and whether it has the
// privilege that marks an owner, a writer, a relay, a viewer and an operator. MariaDB's roles have no host.
const granteesSQL = `SELECT user, host,
	MAX(table_name = 'postrider_outbox' AND FIND_IN_SET('Alter', table_priv)),
	MAX(table_name = 'postrider_outbox' AND FIND_IN_SET('Insert', CONCAT(table_priv, ',', column_priv))),
	MAX(table_name = 'postrider_cursor' AND FIND_IN_SET('Insert', table_priv)),
	MAX(table_name = 'postrider_log_0' AND FIND_IN_SET('Select', table_priv)),
	MAX(table_name = 'postrider_audit' AND FIND_IN_SET('Insert', table_priv)),
	MAX(table_name = 'postrider_key_lock')
	FROM mysql.tables_priv WHERE db = DATABASE() GROUP BY user, host`

// grant gives existing roles their privileges on the table. Only an administrator may see and change
// privileges. For others it does nothing, and everything works that does not need the table.
func (t laterTable) grant(ctx context.Context, conn *sql.Conn) error {
	var statements []string
	err := sqltx.EachRow(ctx, conn, granteesSQL, nil, func(scan func(...any) error) error {
		var user, host string
		var owner, inserts, relay, viewer, operator, locksKeys bool
		if err := scan(&user, &host, &owner, &inserts, &relay, &viewer, &operator, &locksKeys); err != nil {
			return err
		}
		account := backticked(user)
		if host != "" {
			account += "@" + backticked(host)
		}
		writer := inserts && (locksKeys || !relay) // an interrupted migration may have let a relay insert
		is := map[string]bool{"owner": owner, "writer": writer, "relay": relay, "viewer": viewer, "operator": operator}
		for _, r := range (Roles{}).list() {
			if is[strings.TrimPrefix(r.name, "postrider_")] {
				statements = append(statements, t.grantsFor(r, account)...)
			}
		}
		return nil
	})
	if err != nil {
		return unlessRefused(err)
	}
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); unlessRefused(err) != nil {
			return err
		}
	}
	return nil
}

// grantsFor returns the statements that give an account what a role needs to use the table.
func (t laterTable) grantsFor(r role, account string) (statements []string) {
	for _, g := range r.grants {
		switch {
		case slices.Contains(strings.Fields(g.tables), t.name):
			statements = append(statements, "GRANT "+g.privileges+" ON "+t.fullName()+" TO "+account)
		case g == enqueueGrant:
			statements = append(statements, "GRANT "+g.privileges+" ON postrider_outbox TO "+account)
		}
	}
	return statements
}

// unlessRefused returns nil for an error with which the server has answered.
func unlessRefused(err error) error {
	if _, answered := errors.AsType[*mysql.MySQLError](err); answered {
		return nil
	}
	return err
}

func backticked(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
