package roles

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
)

// namesakesSQL has statements that create an application's object for each name in the schema postrider.
// A function gets one with its signature, and one with another. Both are private.
const namesakesSQL = `SELECT relname::text, format('CREATE TABLE %I (name text PRIMARY KEY, value text)', relname), 'table'
		FROM pg_class WHERE relnamespace = 'postrider'::regnamespace AND relname !~ '^(log_[1-9]|adopted_)'
	UNION SELECT typname, format('CREATE DOMAIN %I AS int', typname), 'type'
		FROM pg_type WHERE typnamespace = 'postrider'::regnamespace AND typcategory <> 'A' AND typname !~ '^(log_[1-9]|adopted_)'
	UNION SELECT proname, format('CREATE FUNCTION %1$I(%2$s) RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS ''BEGIN RETURN 7; END'';
			REVOKE ALL ON FUNCTION %1$I(%2$s) FROM PUBLIC', proname, arguments), kind
		FROM (SELECT proname, min(oidvectortypes(proargtypes)) AS own FROM pg_proc
			WHERE pronamespace = 'postrider'::regnamespace AND proname !~ '^adopted_' GROUP BY 1) AS f,
		LATERAL (VALUES (own, 'same signature'), ('point', 'overload')) AS a (arguments, kind)
	ORDER BY 1, 3`

// ownedSQL describes the objects of a schema that have these ids, or all of them.
const ownedSQL = `SELECT array_agg(oid), string_agg(concat_ws(' ', name, owner::regrole, acl, body), E'\n' ORDER BY oid) FROM (
		SELECT oid, relname, relnamespace, relowner, relacl::text, (SELECT string_agg(attacl::text, ' ') FROM pg_attribute WHERE attrelid = c.oid) FROM pg_class AS c
		UNION ALL SELECT oid, typname, typnamespace, typowner, typacl::text, NULL FROM pg_type WHERE typcategory <> 'A'
		UNION ALL SELECT oid, proname, pronamespace, proowner, proacl::text, prosecdef || prosrc FROM pg_proc
	) AS o (oid, name, namespace, owner, acl, body) WHERE namespace = $1::text::regnamespace AND ($2::oid[] IS NULL OR oid = ANY ($2))`

type namesake struct{ Name, Create, Kind string }

func namesakes(r *rig) []namesake {
	rows, _ := r.admin.Query(r.t.Context(), namesakesSQL)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[namesake])
	if err != nil || len(all) == 0 {
		r.t.Fatal(all, err)
	}
	return all
}

// owned describes the objects in r's schema. Without ids it takes all.
func (r *rig) owned(ids []uint32) (found []uint32, description string) {
	r.t.Helper()
	if err := r.admin.QueryRow(r.t.Context(), ownedSQL, r.opts.Schema.Name(), ids).Scan(&found, &description); err != nil {
		r.t.Fatal(err)
	}
	return found, description
}

// application creates a role for the application's objects.
func (r *rig) application() string {
	name := r.name[len(r.name)-16:] + " app"
	r.exec(r.admin, `CREATE ROLE `+postgres.Identifier(name))
	r.drops(name)
	return postgres.Identifier(name)
}

// execAs runs sql as the role, in r's schema.
func (r *rig) execAs(role, sql string) {
	r.t.Helper()
	r.exec(r.admin, `BEGIN; SET LOCAL ROLE `+role+`; SET LOCAL search_path = `+r.opts.Schema.Name()+`; `+sql+`; COMMIT`)
}

// With a name that is newer than 0.4.0, the migration succeeds or says how to go on.
func TestNoScriptChangesANamesakeThatCameFirst(t *testing.T) {
	r := newRig(t, pgstore.Options{Shards: 2, RestoreFunctions: true, Logger: slog.New(slog.DiscardHandler)})
	all, app := namesakes(r), r.application()
	r.exec(r.admin, `DROP SCHEMA postrider CASCADE`)
	r.loadVersion11()
	old := namesakes(r)
	r.exec(r.admin, `DROP SCHEMA postrider CASCADE`)
	script, err := pgstore.RolesScript(pgstore.Options{Shards: 2, NoTransaction: true}, r.roles)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range all {
		isOld := slices.Contains(old, n)
		if isOld && n.Name != "meta" && n.Name != "inbox_record" && !testsize.Wide() { // these two are created only if missing
			continue
		}
		t.Run(n.Name+" "+n.Kind, func(t *testing.T) {
			r := *r
			r.t = t
			r.exec(r.admin, `CREATE SCHEMA postrider AUTHORIZATION `+app)
			defer r.exec(r.admin, `DROP SCHEMA postrider CASCADE`)
			r.execAs(app, n.Create)
			ids, before := r.owned(nil)
			for range 2 {
				_, migrating := pgstore.Migrate(t.Context(), r.admin, r.opts)
				_, granting := r.admin.Exec(t.Context(), script, pgx.QueryExecModeSimpleProtocol)
				isRefused := migrating != nil && strings.Contains(migrating.Error(), "a schema of its own")
				if !isOld && !isRefused && (migrating != nil || granting != nil) {
					t.Errorf("the migration: %v; the roles script: %v", migrating, granting)
				}
			}
			if _, after := r.owned(ids); after != before {
				t.Errorf("the application had\n%s\nand now has\n%s", before, after)
			}
			if _, err := postgres.CheckSchema(t.Context(), r.admin, ""); err == nil {
				r.exec(r.admin, `SELECT postrider.schedule('t', '{}', 'k', not_before => now()), postrider.scheduled(), postrider.cancel('t', 'k')`)
			}
		})
	}
}

func TestTheScriptChangesNoNamesakeThatCameLater(t *testing.T) {
	r := newRig(t, pgstore.Options{RestoreFunctions: true})
	app := r.application()
	ours, _ := r.owned(nil)
	r.exec(r.admin, `ALTER SCHEMA postrider OWNER TO `+app)
	r.execAs(app, `CREATE DOMAIN key_of_9_shards AS int; CREATE FUNCTION adopted_pets_trigger() RETURNS int RETURN 1`)
	for _, n := range namesakes(r) {
		if n.Kind == "overload" {
			r.execAs(app, n.Create)
		}
	}
	ids, _ := r.owned(nil)
	ids, before := r.owned(slices.DeleteFunc(ids, func(id uint32) bool { return slices.Contains(ours, id) }))
	if _, err := pgstore.Migrate(t.Context(), r.admin, r.opts); err != nil {
		t.Error(err)
	}
	r.script(r.admin)
	if _, after := r.owned(ids); after != before {
		t.Errorf("the application had\n%s\nand now has\n%s", before, after)
	}
	r.execAs(app, `COMMENT ON SCHEMA postrider IS 'only its owner may do this'`)
}

func TestAMigrationThatFailsForANameSaysWhatToDo(t *testing.T) {
	r := newRig(t, pgstore.Options{})
	r.exec(r.admin, `CREATE SCHEMA shop; CREATE TABLE shop.audit (id int)`)
	opts := pgstore.Options{Schema: "shop"}
	_, err := pgstore.Migrate(t.Context(), r.admin, opts)
	if err == nil || !strings.Contains(err.Error(), `"audit" already exists`) || !strings.Contains(err.Error(), "rename it") {
		t.Errorf("got %v", err)
	}
	r.exec(r.admin, `ALTER TABLE shop.audit RENAME TO shop_audit`)
	if _, err := pgstore.Migrate(t.Context(), r.admin, opts); err != nil {
		t.Error(err)
	}
}

func TestASchemaOnlyDumpWithNamesakesIsCompletedAfterTheirRenaming(t *testing.T) {
	r, app := sharedSchema(t, true, `CREATE TABLE timer AS SELECT 1 AS id; CREATE FUNCTION capture_list() RETURNS int RETURN 1`)
	r.exec(r.admin, `TRUNCATE postrider.meta`)
	if _, err := pgstore.Migrate(t.Context(), r.admin, r.opts); err == nil || !strings.Contains(err.Error(), "function postrider.capture_list(), table postrider.timer") {
		t.Errorf("got %v", err)
	}
	r.execAs(app, `ALTER TABLE timer RENAME TO egg_timer; ALTER FUNCTION capture_list RENAME TO egg_list`)
	if _, err := pgstore.Migrate(t.Context(), r.admin, r.opts); err != nil {
		t.Error(err)
	}
	if _, err := postgres.CheckSchema(t.Context(), r.admin, ""); err != nil {
		t.Error(err)
	}
}
