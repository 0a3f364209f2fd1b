package adopt

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
)

// Table is the application's table.
type Table struct {
	// Name is the table's name in SQL, with its schema.
	Name string
	// Adopted is nil unless the table is adopted.
	Adopted *adopted.Table
	// Orphaned is the adoption of this name, if its functions are gone or belong to another table.
	Orphaned *adopted.Table

	oid           uint32
	bare          string // the name without schema and quotes
	schema, owner string // as names in SQL
	partitioned   bool
	columns       []*column
}

type column struct {
	Name      string
	Type      string // the name in pg_type, or "enum". For a domain it is the base type
	Precision int32  // -1 for the default
	Default   string // in SQL
	Unique    bool
	Allowed   []string // the labels of an enum, or the texts in a CHECK
	NotNull   bool
	Primary   bool // it alone is the primary key
	Indexed   bool // an index has all rows in its order
	Divides   bool // the table is partitioned by it
	Serial    bool // a sequence numbers every row
	Generated bool // GENERATED ALWAYS AS an expression, stored or virtual
	Virtual   bool
}

const (
	// findTableSQL looks in all schemas if the name has none, because the application's search_path
	// is unknown. It takes the name as SQL reads it. If there is no such table, it takes it literally.
	findTableSQL = `SELECT c.oid, format('%I.%I', nspname, relname), relname::text, quote_ident(nspname), relowner::regrole::text, relkind = 'p'
		FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace,
			LATERAL (SELECT replace($1, '"', ''), ARRAY[relname::text, nspname || '.' || relname]) AS x (given, names)
		WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '^pg_'
			AND (given = ANY (names) OR given = $1 AND lower(given) = ANY (names) OR $1 = format('%I.%I', nspname, relname))
		ORDER BY given = $1 AND lower(given) = ANY (names) DESC FETCH FIRST ROW WITH TIES`

	// columnsSQL also counts a column as unique if a partitioned table's key begins with it. Such a
	// key must contain the column by which the table is partitioned.
	columnsSQL = `SELECT attname::text, CASE WHEN t.typtype = 'e' THEN 'enum' ELSE t.typname::text END, atttypmod, coalesce(pg_get_expr(adbin, adrelid), ''),
			EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisunique AND indisvalid AND indpred IS NULL AND indkey[0] = attnum
				AND (indnkeyatts = 1 OR attrelid IN (SELECT partrelid FROM pg_partitioned_table))),
			ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid UNION ALL
				SELECT m[1] FROM pg_constraint AS k, pg_get_constraintdef(k.oid) AS def, regexp_matches(def, '''([^'']+)''', 'g') AS m
				WHERE contype = 'c' AND (conrelid = attrelid AND conkey = ARRAY[attnum] OR contypid = atttypid) AND def LIKE '% = %'),
			attnotnull, EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND contype = 'p' AND conkey = ARRAY[attnum]),
			EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisvalid AND indpred IS NULL AND indkey[0] = attnum AND pg_index_column_has_property(indexrelid, 1, 'orderable')),
			EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid IN (SELECT relid FROM pg_partition_tree(attrelid))
				AND a.attname IN (SELECT k.attname FROM pg_attribute AS k WHERE k.attrelid = partrelid AND k.attnum = ANY (partattrs))),
			attnotnull AND (attidentity <> '' OR starts_with(pg_get_expr(adbin, adrelid), 'nextval(') IS TRUE), attgenerated <> '', attgenerated = 'v'
		FROM pg_attribute AS a JOIN pg_type AS own ON own.oid = atttypid JOIN pg_type AS t ON t.oid = coalesce(nullif(own.typbasetype, 0), own.oid)
		LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
		WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`

	// treeSQL lists the table and its partitions.
	treeSQL = `(SELECT $1::oid UNION SELECT relid::oid FROM pg_partition_tree($1::oid))`

	obstacleSQL = `SELECT why, next FROM pg_class AS c, LATERAL (VALUES
		(relkind NOT IN ('r', 'p'), 'it is a view or a foreign table', 'adopt the table that stores the rows'),
		(relnamespace = to_regnamespace(quote_ident($2)) AND relname ~ '^(log_[0-9]+$|parked$|adopted_)', 'it is one of Postrider''s own tables', 'adopt your application''s outbox table'),
		(relispartition, 'it is a partition', 'adopt the partitioned table: --table ' || pg_partition_root(c.oid)),
		(relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE c.oid IN (inhrelid, inhparent)),
			'it uses inheritance, and a trigger sees only the rows of one table', 'use a plain table, or PARTITION BY'),
		(EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid IN ` + treeSQL + `),
			'it is the target of a logical replication subscription', 'adopt the table on the server to which the application writes'),
		(NOT pg_has_role(relowner, 'USAGE'), 'it belongs to the role ' || relowner::regrole, 'use a role that owns both this table and Postrider''s tables'),
		(relrowsecurity AND relforcerowsecurity, 'row level security can hide its rows even from its owner', 'use ALTER TABLE … NO FORCE ROW LEVEL SECURITY')
		) AS o (holds, why, next) WHERE c.oid = $1 AND holds`

	// noIdentitySQL finds out whether PostgreSQL would refuse an UPDATE, or with $2 a DELETE.
	noIdentitySQL = `SELECT EXISTS (SELECT FROM pg_publication_tables JOIN pg_publication USING (pubname)
			WHERE CASE WHEN $2 THEN pubdelete ELSE pubupdate END AND (schemaname, tablename) IN (
				SELECT nspname, relname FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace WHERE c.oid IN ` + treeSQL + `))
		AND EXISTS (SELECT FROM pg_class WHERE oid IN ` + treeSQL + ` AND relkind = 'r' AND relreplident <> 'f' AND pg_get_replica_identity_index(oid) IS NULL)`
)

// Find returns the table with this name.
func (a *Adopter) Find(ctx context.Context, name string) (t *Table, err error) {
	err = a.inTx(ctx, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, findTableSQL, name)
		found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*Table, error) {
			t := &Table{}
			return t, row.Scan(&t.oid, &t.Name, &t.bare, &t.schema, &t.owner, &t.partitioned)
		})
		switch {
		case err != nil:
			return err
		case len(found) == 0:
			return refuse("check the database URL and the table name, such as --table public.outbox", "there is no table %s", name)
		case len(found) > 1:
			return refuse("add the schema to --table", "%s can mean %s or %s", name, found[0].Name, found[1].Name)
		}
		t = found[0]
		if err := t.readColumns(ctx, tx); err != nil {
			return err
		}
		all, err := adopted.All(ctx, tx, a.Schema.Name())
		if i := slices.IndexFunc(all, func(other *adopted.Table) bool { return other.OID == t.oid }); i >= 0 {
			t.Adopted = all[i]
		} else if i := slices.IndexFunc(all, func(other *adopted.Table) bool { return other.Watches(t.Name, t.bare) }); i >= 0 {
			t.Orphaned = all[i]
		}
		return err
	})
	return t, err
}

func (t *Table) readColumns(ctx context.Context, db adopted.Querier) (err error) {
	rows, _ := db.Query(ctx, columnsSQL, t.oid)
	t.columns, err = pgx.CollectRows(rows, pgx.RowToAddrOfStructByPos[column])
	return err
}

// checkTable refuses a table of which a trigger could miss rows.
func (a *Adopter) checkTable(ctx context.Context, tx pgx.Tx, t *Table) error {
	var why, next string
	err := tx.QueryRow(ctx, obstacleSQL, t.oid, a.Schema.Name()).Scan(&why, &next)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	}
	return refuse(next, "cannot adopt %s: %s", t.Name, why)
}

// column returns the column with exactly this name, or nil.
func (t *Table) column(name string) *column {
	for _, c := range t.columns {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// like returns the column for the first name that has one, or nil. Case and underscores do not count.
func (t *Table) like(names ...string) *column {
	for _, name := range names {
		for _, c := range t.columns {
			if strings.EqualFold(strings.ReplaceAll(c.Name, "_", ""), strings.ReplaceAll(name, "_", "")) {
				return c
			}
		}
	}
	return nil
}

// sqlWord matches a word of SQL, or anything in quotes.
var sqlWord = regexp.MustCompile(`'[^']*'|"[^"]*"|[\pL\pN_$]+`)

// quoteColumns puts the names of columns such as OccurredOn into quotes, which a shell likes to remove.
func (t *Table) quoteColumns(sql string) string {
	return sqlWord.ReplaceAllStringFunc(sql, func(word string) string {
		if c := t.column(word); c != nil && t.column(strings.ToLower(word)) == nil {
			return c.quoted()
		}
		return word
	})
}

func (t *Table) columnNames() string {
	var names []string
	for _, c := range t.columns {
		names = append(names, c.Name)
	}
	return "the table has the columns " + strings.Join(names, ", ")
}

// These are groups of types.
var (
	textTypes    = []string{"text", "varchar", "bpchar"}
	jsonTypes    = []string{"json", "jsonb"}
	integerTypes = []string{"int2", "int4", "int8"}
	timeTypes    = []string{"timestamp", "timestamptz"}
)

func (c *column) is(types ...string) bool { return c != nil && slices.Contains(types, c.Type) }

// named reports whether the name matches, without its underscores.
func (c *column) named(pattern *regexp.Regexp) bool {
	return pattern.MatchString(strings.ReplaceAll(c.Name, "_", ""))
}

func (c *column) quoted() string { return postgres.Identifier(c.Name) }

// sql returns the column of the row r.
func (c *column) sql() string { return "r." + c.quoted() }

// isSet returns the condition that the row r has true, or a real time, in the column.
func (c *column) isSet() string {
	if c.is("bool") {
		return "(" + c.sql() + " IS TRUE)"
	}
	return "((" + c.sql() + " >= " + zeroTime + ") IS TRUE)"
}

// escaped returns the column of the row r as text. Bytes that are ASCII stay readable.
func (c *column) escaped() string {
	if c.is("bytea") {
		return "encode(" + c.sql() + ", 'escape')"
	}
	return c.sql() + "::text"
}
