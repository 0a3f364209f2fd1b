package pgstore

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"
)

// namesakeSQL is true if a role that can log in has the schema's name {name}, and creates its
// tables in that schema. PostgreSQL's search_path begins with "$user", unless a setting for the
// role or the database says otherwise. The setting that counts for the role is sorted first.
const namesakeSQL = `EXISTS (SELECT FROM pg_catalog.pg_roles AS r WHERE r.rolname = {name} AND r.rolcanlogin
		AND pg_catalog.split_part(coalesce((SELECT pg_catalog.split_part(c, '=', 2)
			FROM pg_catalog.pg_db_role_setting AS s, pg_catalog.unnest(s.setconfig) AS c
			WHERE pg_catalog.starts_with(c, 'search_path=') AND s.setrole IN (r.oid, 0)
				AND s.setdatabase IN (0, (SELECT oid FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database()))
			ORDER BY s.setrole = 0, s.setdatabase = 0 LIMIT 1), '"$user"'), ',', 1) IN ('"$user"', pg_catalog.quote_ident({name})))`

// Namesake reports whether a login role has the same name as the schema, and a search_path that
// begins with it. Tables that such a role creates with an unqualified name end up among the
// outbox's tables. The query needs no privileges, and the schema need not exist.
// Applications do not need it.
func (d *Doctor) Namesake(ctx context.Context) (is bool, err error) {
	err = d.ask(ctx, "look for a role with the schema's name", func(ctx context.Context, tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT `+strings.ReplaceAll(namesakeSQL, "{name}", "$1::text"), d.schema.Name()).Scan(&is)
	})
	return is, err
}

// PartNamesake returns the statement that fixes what [Doctor.Namesake] reports: it changes the
// role's search_path so that its new tables go to the schema public. The role still finds the
// tables that it already has in s. Applications do not need it.
func (s Schema) PartNamesake() string {
	return "ALTER ROLE " + s.quoted() + " SET search_path = public, " + s.quoted()
}
