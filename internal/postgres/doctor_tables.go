package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// TableFacts describes one of Postrider's tables.
type TableFacts struct {
	Name string
	// Bytes is its size on disk, including its indexes.
	Bytes int64
	// Live and Dead are numbers of rows, as the server's statistics estimate them.
	Live, Dead int64
	// FreezeAge is the age of the table's oldest transaction id. At the age FreezeMaxAge, the
	// server freezes the table automatically. Both are measured in transactions.
	FreezeAge, FreezeMaxAge int64
	// NoAutovacuum is true if autovacuum is disabled for the table.
	NoAutovacuum bool
}

const tablesSQL = `SELECT c.relname::text, coalesce(pg_total_relation_size(c.oid), 0), coalesce(pg_stat_get_live_tuples(c.oid), 0), coalesce(pg_stat_get_dead_tuples(c.oid), 0),
		greatest(age(c.relfrozenxid), age(t.relfrozenxid))::bigint,
		least(current_setting('autovacuum_freeze_max_age')::bigint, (SELECT o.option_value::bigint FROM pg_options_to_table(c.reloptions) AS o WHERE o.option_name = 'autovacuum_freeze_max_age')),
		EXISTS (SELECT FROM pg_options_to_table(c.reloptions) AS o WHERE o.option_name = 'autovacuum_enabled' AND NOT o.option_value::boolean)
	FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace LEFT JOIN pg_class AS t ON t.oid = c.reltoastrelid
	WHERE n.nspname = $1::text AND c.relkind = 'r' ORDER BY c.relname`

// Tables returns the tables of the schema, sorted by name. The role needs no privileges on them.
func (d *Doctor) Tables(ctx context.Context) (tables []TableFacts, err error) {
	err = d.ask(ctx, "read the sizes of the tables", func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, tablesSQL, d.schema.Name())
		if err == nil {
			tables, err = pgx.CollectRows(rows, pgx.RowToStructByPos[TableFacts])
		}
		return err
	})
	return tables, err
}

// recentTopicsLimit is how many of the newest messages of each shard Topics reads.
const recentTopicsLimit = 1000

// Topics returns the distinct topics of recent messages, sorted. shards is the number of shards.
func (d *Doctor) Topics(ctx context.Context, shards int) (topics []string, err error) {
	parts := make([]string, shards)
	for shard := range parts {
		parts[shard] = "(" + d.schema.LogSQL(recentTopicsSQL, shard) + ")"
	}
	err = d.ask(ctx, "read the topics of recent messages", func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, `SELECT DISTINCT topic::text COLLATE "C" FROM (`+strings.Join(parts, " UNION ALL ")+`) AS t (topic, count, newest) ORDER BY 1`, recentTopicsLimit)
		if err == nil {
			topics, err = pgx.CollectRows(rows, pgx.RowTo[string])
		}
		return err
	})
	return topics, err
}

// RightsFacts describes the privileges that a role lacks to run a relay.
type RightsFacts struct {
	// Role is the name of the role.
	Role string
	// Reading lists GRANT statements for the privileges that the role lacks to read the message
	// tables. Writing lists those that it also lacks to save a relay's state.
	Reading, Writing []string
	// Hidden lists, as SQL identifiers, the tables in which row-level security hides rows from the
	// role. A relay would treat the hidden rows as rolled back.
	Hidden []string
}

// neededRights is what a relay needs on one part of the schema.
type neededRights struct {
	part  string   // log and log_seq stand for the table and the sequence of each shard
	read  string   // to read
	write []string // also needed, to write
}

// relayRights are the rights that roles.sql grants to a relay.
var relayRights = []neededRights{
	{"log", "SELECT", []string{"DELETE"}},
	{"log_seq", "SELECT", nil},
	{"meta", "SELECT", nil},
	{"cursor", "SELECT", []string{"INSERT", "UPDATE"}},
	{"retention", "SELECT", []string{"INSERT", "UPDATE"}},
	{"gap", "SELECT", []string{"INSERT", "UPDATE", "DELETE"}},
	{"mark", "SELECT", []string{"INSERT", "UPDATE", "DELETE"}},
	{"parked", "SELECT", []string{"INSERT", "UPDATE", "DELETE"}},
	{"member", "SELECT", []string{"INSERT", "UPDATE", "DELETE"}},
	{"route", "SELECT", nil},
	{"parked_arrival_seq", "", []string{"USAGE"}},
}

const (
	rightsSQL = `SELECT c.relname::text, c.relkind::text, ARRAY(
			SELECT p FROM unnest(CASE c.relkind WHEN 'S' THEN ARRAY['SELECT', 'USAGE'] ELSE ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE'] END) AS p
			WHERE CASE c.relkind WHEN 'S' THEN has_sequence_privilege(c.oid, p) ELSE has_table_privilege(c.oid, p) END),
			c.relkind = 'r' AND c.relrowsecurity AND row_security_active(c.oid)
		FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
		WHERE n.nspname = $1::text AND c.relkind IN ('r', 'S') ORDER BY c.relname`

	mayUseSQL = `SELECT current_user::text, coalesce((SELECT has_schema_privilege(n.oid, 'USAGE') FROM pg_namespace AS n WHERE n.nspname = $1::text), true),
		coalesce((SELECT bool_and(has_function_privilege(p.oid, 'EXECUTE')) FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = p.pronamespace
			WHERE n.nspname = $1::text AND p.proname = 'takes_topic'), true)`
)

// grantedRights is what the role may do with one table or sequence.
type grantedRights struct {
	name, kind string
	rights     []string
}

// Rights returns the privileges that the connection's role lacks to run a relay. It skips tables
// that do not exist.
func (d *Doctor) Rights(ctx context.Context) (f RightsFacts, err error) {
	var schema, function bool
	var all []grantedRights
	err = d.ask(ctx, "read the role's privileges", func(ctx context.Context, tx pgx.Tx) error {
		if err := tx.QueryRow(ctx, mayUseSQL, d.schema.Name()).Scan(&f.Role, &schema, &function); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, rightsSQL, d.schema.Name())
		if err != nil {
			return err
		}
		var h grantedRights
		var hidden bool
		_, err = pgx.ForEachRow(rows, []any{&h.name, &h.kind, &h.rights, &hidden}, func() error {
			if hidden {
				f.Hidden = append(f.Hidden, d.schema.Table(h.name))
			}
			all = append(all, grantedRights{h.name, h.kind, slices.Clone(h.rights)})
			return nil
		})
		return err
	})
	if err != nil {
		return RightsFacts{}, err
	}
	if !schema {
		f.Reading = append(f.Reading, fmt.Sprintf("GRANT USAGE ON SCHEMA %s TO %s", d.schema.Quoted(), Identifier(f.Role)))
	}
	f.Reading = append(f.Reading, d.grants(f.Role, all, func(r neededRights) []string { return nonEmpty(r.read) })...)
	f.Writing = d.grants(f.Role, all, func(r neededRights) []string { return r.write })
	if !function {
		f.Reading = append(f.Reading, fmt.Sprintf("GRANT EXECUTE ON FUNCTION %s TO %s", d.schema.Table("takes_topic"), Identifier(f.Role)))
	}
	return f, nil
}

func nonEmpty(text string) []string {
	if text == "" {
		return nil
	}
	return []string{text}
}

// grants returns GRANT statements for the rights that the role needs and does not have. Tables
// that lack the same rights share one statement. So do sequences.
func (d *Doctor) grants(role string, all []grantedRights, needs func(neededRights) []string) []string {
	type grant struct{ kind, rights string }
	on := map[grant][]string{}
	var order []grant
	for _, h := range all {
		i := slices.IndexFunc(relayRights, func(r neededRights) bool { return r.part == partOf(h.name) })
		if i < 0 {
			continue
		}
		lacks := slices.DeleteFunc(slices.Clone(needs(relayRights[i])), func(right string) bool { return slices.Contains(h.rights, right) })
		if len(lacks) == 0 {
			continue
		}
		g := grant{"", strings.Join(lacks, ", ")}
		if h.kind == "S" {
			g.kind = "SEQUENCE "
		}
		if on[g] == nil {
			order = append(order, g)
		}
		on[g] = append(on[g], d.schema.Table(h.name))
	}
	var statements []string
	for _, g := range order {
		statements = append(statements, fmt.Sprintf("GRANT %s ON %s%s TO %s", g.rights, g.kind, strings.Join(on[g], ", "), Identifier(role)))
	}
	return statements
}

// partOf returns the part of the schema to which a table or sequence belongs. For those of any
// shard it is log or log_seq. Any other is a part of its own.
func partOf(relation string) string {
	number, ok := strings.CutPrefix(relation, "log_")
	if !ok {
		return relation
	}
	number, isSequence := strings.CutSuffix(number, "_seq")
	if number == "" || strings.Trim(number, "0123456789") != "" {
		return relation
	}
	if isSequence {
		return "log_seq"
	}
	return "log"
}
