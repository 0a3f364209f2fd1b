package backfill

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/text/sqlline"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/texts"
)

// missingGrantsSQL lists the statements that give the role what it lacks. PostgreSQL lets only a role
// lock rows that may update one of their columns (PostgreSQL documentation, "SELECT").
const missingGrantsSQL = `SELECT row_security_active(c.oid), has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'),
	ARRAY(SELECT format('GRANT %s TO %I;', what, current_user) FROM (VALUES
		(format('USAGE ON SCHEMA %s', relnamespace::regnamespace), has_schema_privilege(relnamespace, 'USAGE')),
		(format('SELECT ON %s', c.oid::regclass), has_table_privilege(c.oid, 'SELECT')),
		(format('UPDATE (%I) ON %s', (SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum = i.indkey[0]), c.oid::regclass),
			has_any_column_privilege(c.oid, 'UPDATE')),
		('postrider_writer', has_any_column_privilege(format('%I.log_0', $2::text), 'INSERT')),
		('postrider_operator', has_table_privilege(format('%I.backfill', $2::text), 'UPDATE'))
	) AS needed (what, has) WHERE NOT has)
	FROM pg_class AS c JOIN pg_index AS i ON i.indrelid = c.oid AND i.indisprimary WHERE c.oid = $1`

func (t *Table) checkPrivileges(ctx context.Context, tx pgx.Tx, schema string, oid uint32) error {
	var hidesRows, mayRead bool
	var grants []string
	if err := tx.QueryRow(ctx, missingGrantsSQL, oid, schema).Scan(&hidesRows, &mayRead, &grants); err != nil {
		return err
	}
	if hidesRows {
		return denied(errors.New("row security can hide rows of "+texts.Safe(t.Name)+" from this role"), "connect as the table's owner, or as a role with BYPASSRLS")
	}
	if len(grants) > 0 {
		t.Denied = denied(errors.New("this role lacks privileges for a backfill of "+texts.Safe(t.Name)), "have an administrator run: "+sqlline.Of(strings.Join(grants, " ")))
	}
	if !mayRead {
		return t.Denied
	}
	return nil
}

func denied(err error, next string) *advice.Failure {
	return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: next}
}
