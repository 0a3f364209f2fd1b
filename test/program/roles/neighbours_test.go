package roles

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/store/pgstore"
)

// An application whose tables are in the outbox's schema, since its role has the
// schema's name, goes on after the script: with its tables, with new ones, and with
// whom it lets read them.
func TestTheScriptLeavesOthersInTheSchemaAlone(t *testing.T) {
	r := newRig(t, pgstore.Options{Schema: "t neighbours"})
	app, reader := pgx.Identifier{r.name[len(r.name)-16:] + " app"}, pgx.Identifier{r.name[len(r.name)-16:] + " reader"}
	for _, role := range []pgx.Identifier{app, reader} {
		r.exec(r.admin, `CREATE ROLE `+role.Sanitize())
		r.drops(role[0])
	}
	as := func(role pgx.Identifier, sql string) {
		t.Helper()
		r.exec(r.admin, `BEGIN; SET LOCAL ROLE `+role.Sanitize()+`; SET LOCAL search_path = "t neighbours"; `+sql+`; COMMIT`)
	}
	r.exec(r.admin, `ALTER SCHEMA "t neighbours" OWNER TO `+app.Sanitize()+`; GRANT USAGE ON SCHEMA "t neighbours" TO PUBLIC`)
	as(app, `CREATE DOMAIN message_status AS text; CREATE TABLE invoices (status message_status); GRANT SELECT ON invoices TO PUBLIC;
		CREATE FUNCTION total() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM "t neighbours".invoices'`)
	for range 2 {
		r.script(r.admin)
		as(app, `INSERT INTO invoices VALUES ('paid'); ALTER DOMAIN message_status SET NOT NULL; ALTER TABLE invoices ADD COLUMN IF NOT EXISTS n int`)
		as(app, `CREATE TABLE another (id int); DROP TABLE another`)
		as(reader, `SELECT total() FROM invoices`)
	}
}
