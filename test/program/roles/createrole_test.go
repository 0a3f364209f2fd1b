package roles

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
)

// Managed services give nobody a superuser, only a role that may create roles. From
// PostgreSQL 16 on such a role may not act as one that it created, unless that is
// granted. The script also leaves alone what is not Postrider's in the schema.
func TestTheScriptWithoutASuperuser(t *testing.T) {
	for _, version := range []string{"", "18"} {
		t.Run("PostgreSQL "+version, func(t *testing.T) {
			t.Parallel()
			server := pgtest.ServerOf(t, version)
			connect := func(user string) *pgxpool.Pool {
				t.Helper()
				config, err := pgxpool.ParseConfig(server.URL("postgres"))
				if err != nil {
					t.Fatal(err)
				}
				if user != "" {
					config.ConnConfig.User, config.ConnConfig.Password, config.ConnConfig.Database = user, password, "shop"
				}
				pool, err := pgxpool.NewWithConfig(t.Context(), config)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(pool.Close)
				return pool
			}
			exec := func(pool *pgxpool.Pool, sql string) {
				t.Helper()
				if _, err := pool.Exec(t.Context(), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
					t.Fatalf("%v in\n%.300s", err, sql)
				}
			}
			super := connect("")
			exec(super, `CREATE ROLE postrider LOGIN CREATEROLE PASSWORD '`+password+`'`)
			exec(super, `CREATE DATABASE shop OWNER postrider`)
			exec(super, `CREATE ROLE reports`)
			master := connect("postrider")
			if _, err := pgstore.Migrate(t.Context(), master, pgstore.Options{}); err != nil {
				t.Fatal(err)
			}
			// The search_path is "$user", public, so this is in the schema postrider.
			exec(master, `CREATE TABLE postrider.invoices (id int); GRANT SELECT ON postrider.invoices TO reports, PUBLIC`)
			script, err := pgstore.RolesScript(pgstore.Options{}, pgstore.Roles{})
			if err != nil {
				t.Fatal(err)
			}
			for range 2 { // it may be run again
				exec(master, script)
			}
			exec(master, `CREATE ROLE shop LOGIN PASSWORD '`+password+`'; GRANT postrider_writer TO shop`)
			exec(connect("shop"), `SELECT postrider.enqueue('orders', '')`)
			var ours, reports, everybody, viewer bool
			if err := master.QueryRow(t.Context(), `SELECT relowner = 'postrider'::regrole, has_table_privilege('reports', oid, 'SELECT'), has_table_privilege('shop', oid, 'SELECT'),
				has_table_privilege('postrider_viewer', 'postrider.messages', 'SELECT') FROM pg_class WHERE oid = 'postrider.invoices'::regclass`).Scan(&ours, &reports, &everybody, &viewer); err != nil {
				t.Fatal(err)
			}
			if !ours || !reports || !everybody || !viewer {
				t.Errorf("the application's own table: its owner has it: %v, others may read it: %v, %v; a viewer may read messages: %v", ours, reports, everybody, viewer)
			}
		})
	}
}
