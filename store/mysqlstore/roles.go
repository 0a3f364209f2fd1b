package mysqlstore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Roles are the names of the roles that Postrider uses on a database. An empty name selects the
// default. A role belongs to the whole server, so give each database its own.
type Roles struct {
	Owner    string // changes the tables; default postrider_owner
	Writer   string // enqueues; default postrider_writer
	Relay    string // publishes; default postrider_relay
	Viewer   string // reads; default postrider_viewer
	Operator string // reads, and changes messages and routes; default postrider_operator
	Consumer string // records what it has handled; default postrider_consumer
}

// grant gives privileges on tables. Their names lack the prefix, and "log" stands for each shard's.
type grant struct{ privileges, tables string }

var enqueueGrant = grant{"INSERT (id, topic, message_key, type, payload, content_type, headers, not_before, expires)", "outbox"}

// role is one part of the script.
type role struct {
	name, purpose string
	grants        []grant
}

func (r Roles) list() []role {
	const (
		relayTables  = "meta outbox counter log cursor parked member route receipt timer cron"
		dataTables   = relayTables + " audit audit_part inbox"
		timerColumns = "message_key, topic, type, id, payload, content_type, headers, not_before, latest, expires"
		lockRows     = "SELECT, INSERT, UPDATE"
	)
	return []role{
		{cmp.Or(r.Owner, "postrider_owner"), "The owner changes these tables, and none of the application's.", []grant{
			{"SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP", dataTables + " key_lock inbox_lock"},
		}},
		{cmp.Or(r.Writer, "postrider_writer"), "An application enqueues, schedules and cancels. It reads no message and chooses no number.", []grant{
			enqueueGrant,
			{lockRows, "key_lock"},
			// MariaDB needs UPDATE on each column of an INSERT with ON DUPLICATE KEY UPDATE.
			{"SELECT (message_key, topic, type, latest, changes), INSERT (" + timerColumns + "), UPDATE (" + timerColumns + ", created_at, changes, retry_at), DELETE", "timer"},
		}},
		{cmp.Or(r.Relay, "postrider_relay"), "A relay numbers and reads messages, keeps its state, and deletes what is old.", []grant{
			{"SELECT", relayTables},
			{"SELECT (route, action, at)", "audit"}, // to tell a removed route from a deleted cursor
			{"INSERT", "counter log cursor parked member receipt cron"},
			{"UPDATE", "meta counter cursor parked member cron"}, // MySQL needs it to lock a row of meta
			{"DELETE", "outbox log parked member receipt timer"},
			{"UPDATE (retry_at, error)", "timer"},
			enqueueGrant, // for timers and the runs of schedules
		}},
		{cmp.Or(r.Viewer, "postrider_viewer"), "A viewer looks at everything.", []grant{{"SELECT", dataTables}}},
		{cmp.Or(r.Operator, "postrider_operator"), "An operator also numbers, changes and erases messages, and acts on routes.", []grant{
			{"SELECT", dataTables},
			{"INSERT", "meta counter log parked route audit audit_part"},
			{"UPDATE", "meta counter log cursor parked member route"},
			{"UPDATE (count, filter, note)", "audit"},
			{"UPDATE (route)", "cron"},
			{"DELETE", "outbox cursor parked route receipt audit_part timer"},
		}},
		{cmp.Or(r.Consumer, "postrider_consumer"), "A consumer keeps its inbox here.", []grant{
			{"SELECT, INSERT, DELETE", "inbox"},
			{lockRows, "inbox_lock"},
		}},
	}
}

const beginRolesSQL = `-- Run this as an administrator, after each migration. It takes no privilege away.
-- Nobody logs in with these roles. Grant one to a user, and make it that user's default role.

-- This fails if the tables have another number of shards.
UPDATE %spostrider_meta SET value = -1 WHERE name = 'shards' AND value <> %d;
`

// RolesScript returns the SQL that creates the roles, and gives each the privileges that it needs
// in the database. Existing roles are used as they are, so the script is safe to rerun. An empty
// database means the current database of the connection that runs the script.
//
// shards must be the number that the tables have. 0 means 4. With a wrong number, the
// script's first statement fails.
//
// The script also creates the tables of timers and schedules, if no migration has done so.
func RolesScript(database string, shards int, roles Roles) (string, error) {
	list := roles.list()
	if err := errors.Join(Options{Shards: shards}.check(), checkScriptNames(database, list)); err != nil {
		return "", err
	}
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	shards = cmp.Or(shards, defaultShards)
	if database != "" {
		database = "`" + database + "`."
	}
	var logs, script strings.Builder
	for shard := range shards {
		fmt.Fprintf(&logs, " log_%d", shard)
	}
	fmt.Fprintf(&script, beginRolesSQL, database, shards)
	for _, t := range laterTables {
		script.WriteString(t.rolesScript(h, database))
	}
	for _, r := range list {
		fmt.Fprintf(&script, "\n-- %s\nCREATE ROLE IF NOT EXISTS `%s`;\n", r.purpose, r.name)
		for _, g := range r.grants {
			for table := range strings.FieldsSeq(strings.Replace(g.tables, "log", logs.String(), 1)) {
				fmt.Fprintf(&script, "GRANT %s ON %spostrider_%s TO `%s`;\n", g.privileges, database, table, r.name)
			}
		}
	}
	return script.String(), nil
}

// checkScriptNames refuses names that a server does not take, or that could leave their quotes. On
// MariaDB, the role PUBLIC means everybody.
func checkScriptNames(database string, roles []role) error {
	var errs []error
	check := func(of, name string, longest int) {
		if !utf8.ValidString(name) || utf8.RuneCountInString(name) > longest || name != strings.TrimSpace(name) ||
			strings.ContainsAny(name, "`\\") || strings.ContainsFunc(name, unicode.IsControl) {
			errs = append(errs, fmt.Errorf("%q cannot be the name of a %s: use up to %d letters, digits and underscores", name, of, longest))
		}
	}
	check("database", database, 64)
	for i, r := range roles {
		check("role", r.name, 32)
		switch {
		case strings.EqualFold(r.name, "public") || strings.EqualFold(r.name, "none"):
			errs = append(errs, fmt.Errorf("%q cannot be the name of a role: the server reserves it", r.name))
		case slices.ContainsFunc(roles[:i], func(other role) bool { return other.name == r.name }):
			errs = append(errs, fmt.Errorf("two roles have the name %q", r.name))
		}
	}
	return errors.Join(errs...)
}
