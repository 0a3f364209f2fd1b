package postgres_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// Several of the next version migrate at once: one does it.
func TestUpgradeByManyAtOnce(t *testing.T) {
	t.Parallel()
	pool, files := migrated(t, postgres.Options{}), next(t, additive)
	var group sync.WaitGroup
	var applied [5][]string
	var errs [5]error
	for i := range errs {
		group.Go(func() { applied[i], errs[i] = postgres.MigrateWith(t.Context(), files, pool, postgres.Options{}) })
	}
	group.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, names := range applied {
		n += len(names)
	}
	if n != 1 {
		t.Errorf("applied %v", applied)
	}
}

// Tables of the first version are migrated beside a transaction that has enqueued
// and stays open. It goes on afterwards, and has waited for nobody.
func TestUpgradeFromTheFirstVersion(t *testing.T) {
	t.Parallel()
	pool := open(t)
	first := fstest.MapFS{}
	text, err := fs.ReadFile(postgres.Migrations, "migrations/0001_init.sql")
	if err != nil {
		t.Fatal(err)
	}
	first["migrations/0001_init.sql"] = &fstest.MapFile{Data: text}
	if _, err := postgres.MigrateWith(t.Context(), first, pool, postgres.Options{}); err != nil {
		t.Fatal(err)
	}
	tx, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }()
	w := outbox.NewWriter(pgstore.Pgx{})
	enqueue := func() {
		t.Helper()
		if err := w.Enqueue(t.Context(), tx, outbox.Message{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Exec(t.Context(), `SELECT postrider.enqueue('t', '', headers => '{"a":"b"}')`); err != nil {
			t.Fatal(err)
		}
	}
	enqueue()
	_, err = postgres.Migrate(t.Context(), pool, postgres.Options{Timeout: time.Millisecond})
	wantError(t, err, "the migrations are applied") // only the triggers wait for the transaction
	enqueue()
	if err := tx.Commit(t.Context()); err != nil {
		t.Error(err)
	}
	mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, postgres.Options{}))
	if status, err := postgres.StatusWith(t.Context(), first, pool, ""); !errors.Is(err, postgres.ErrNewerSchema) {
		t.Errorf("as the first version sees the tables: %+v, %v", status, err)
	}
}

// A later version refuses to work with tables that lack its migration, and can
// name it.
func TestALaterVersionWantsItsMigration(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	status, err := postgres.StatusWith(t.Context(), next(t, additive), pool, "")
	if err != nil || len(status.Pending) != 1 || !strings.HasSuffix(status.Pending[0], "_next") || status.Known != status.Version+1 {
		t.Errorf("%+v, %v", status, err)
	}
	exec(t, pool, `UPDATE postrider.meta SET value = '0' WHERE name = 'version'`)
	if status, err := postgres.CheckSchema(t.Context(), pool, ""); !errors.Is(err, postgres.ErrNoSchema) || !strings.Contains(err.Error(), status.Pending[0]) {
		t.Errorf("tables of an earlier version: %v", err)
	}
}

// Tables that do not say for whom they are, are for their own version.
func TestTablesThatDoNotSay(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	exec(t, pool, `DELETE FROM postrider.meta WHERE name = 'compatible_from'`)
	if _, err := postgres.ReadStatus(t.Context(), pool, ""); err != nil {
		t.Errorf("of this version: %v", err)
	}
	exec(t, pool, `UPDATE postrider.meta SET value = '99' WHERE name = 'version'`)
	if status, err := postgres.ReadStatus(t.Context(), pool, ""); !errors.Is(err, postgres.ErrNewerSchema) || status.CompatibleFrom != 99 {
		t.Errorf("of a later version: %+v, %v", status, err)
	}
}

func TestMigrationsThatAreNone(t *testing.T) {
	t.Parallel()
	pool := open(t)
	for want, files := range map[string]fs.FS{
		"number 0001 is due":                  fstest.MapFS{"migrations/0002_x.sql": &fstest.MapFile{Data: []byte("-- postrider:compatible_from 1\n")}},
		"it does not say":                     fstest.MapFS{"migrations/0001_x.sql": &fstest.MapFile{Data: []byte("SELECT 1;\n")}},
		"is not between 1 and its own number": fstest.MapFS{"migrations/0001_x.sql": &fstest.MapFile{Data: []byte("-- postrider:compatible_from 2\n")}},
		"read migrations/0001_x.sql":          fstest.MapFS{"migrations/0001_x.sql": &fstest.MapFile{Data: []byte("-- postrider:compatible_from 1\n{{")}},
	} {
		if _, err := postgres.MigrateWith(t.Context(), files, pool, postgres.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Whoever migrates as a member of the owner's role adds to what is the owner's, so
// that the default privileges hold for what is new.
func TestUpgradeBelongsToTheOwner(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	prefix := pool.Config().ConnConfig.Database
	prefix = prefix[len(prefix)-16:]
	roles := postgres.Roles{Owner: prefix + "_owner", Writer: prefix + "_writer", Relay: prefix + "_relay",
		Viewer: prefix + "_viewer", Operator: prefix + "_operator", Consumer: prefix + "_consumer"}
	script, err := postgres.RolesScript(postgres.Options{Shards: 1}, roles)
	if err != nil {
		t.Fatal(err)
	}
	login := prefix + "_deploy"
	for _, role := range []string{roles.Owner, roles.Writer, roles.Relay, roles.Viewer, roles.Operator, roles.Consumer, login} {
		t.Cleanup(func() {
			ctx := context.WithoutCancel(t.Context())
			_, _ = pool.Exec(ctx, `DROP OWNED BY "`+role+`" CASCADE`)
			_, _ = pool.Exec(ctx, `DROP ROLE "`+role+`"`)
		})
	}
	exec(t, pool, script, pgx.QueryExecModeSimpleProtocol)
	exec(t, pool, `CREATE ROLE "`+login+`" IN ROLE "`+roles.Owner+`"`)
	config := pool.Config().Copy()
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, `SET SESSION AUTHORIZATION "`+login+`"`)
		return err
	}
	deploy, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer deploy.Close()
	if _, err := postgres.MigrateWith(t.Context(), next(t, additive), deploy, postgres.Options{}); err != nil {
		t.Fatal(err)
	}
	var owner string
	var viewer, relay, operator, writer, anybody bool
	err = pool.QueryRow(t.Context(), `SELECT pg_get_userbyid(relowner), has_table_privilege($1, oid, 'SELECT'), has_table_privilege($2, oid, 'SELECT'),
		has_table_privilege($3, oid, 'SELECT'), has_table_privilege($4, oid, 'SELECT'), has_table_privilege('public', oid, 'SELECT')
		FROM pg_class WHERE oid = 'postrider.later'::regclass`, roles.Viewer, roles.Relay, roles.Operator, roles.Writer).Scan(&owner, &viewer, &relay, &operator, &writer, &anybody)
	if err != nil || owner != roles.Owner || !viewer || !relay || !operator || writer || anybody {
		t.Errorf("it is %s's, who sees it: viewer %t, relay %t, operator %t, writer %t, everybody %t, %v", owner, viewer, relay, operator, writer, anybody, err)
	}
}

// Without the table that says of which version the others are nothing is guessed.
func TestTheVersionIsGone(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	exec(t, pool, `DROP TABLE postrider.meta`)
	if _, err := postgres.ReadStatus(t.Context(), pool, ""); !errors.Is(err, postgres.ErrIncomplete) || !strings.Contains(err.Error(), "lacks the table meta") {
		t.Errorf("status: %v", err)
	}
	if _, err := postgres.Migrate(t.Context(), pool, postgres.Options{}); !errors.Is(err, postgres.ErrIncomplete) {
		t.Errorf("migrate: %v", err)
	}
}
