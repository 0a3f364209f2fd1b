package postgres_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/store/pgstore"
)

func TestMigrateInboxAndLaterTheRest(t *testing.T) {
	t.Parallel()
	pool := open(t)
	for schema, rest := range map[postgres.Schema]func(postgres.Options){
		"It's Migrate": func(o postgres.Options) { mustAnswer[[]string](t)(postgres.Migrate(t.Context(), pool, o)) },
		"script":       func(o postgres.Options) { exec(t, pool, mustAnswer[string](t)(postgres.Script(o))) },
	} {
		opts := postgres.Options{Schema: schema}
		var group sync.WaitGroup
		creators := make(chan bool, 4)
		for range cap(creators) {
			group.Go(func() {
				if created, err := postgres.MigrateInbox(t.Context(), pool, opts); err != nil {
					t.Error(err)
				} else if created {
					creators <- true
				}
			})
		}
		group.Wait()
		var tables string
		err := pool.QueryRow(t.Context(), `SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = $1`, schema.Name()).Scan(&tables)
		if err != nil || tables != "inbox" || len(creators) != 1 {
			t.Fatalf("%d calls created the tables %q: %v", len(creators), tables, err)
		}

		// A consumer is inside its transaction while the rest is created.
		box, id := pgstore.Inbox{DB: pool, Schema: schema}, uuid.New()
		for _, wantFirst := range []bool{true, false} {
			err := box.InTx(t.Context(), func(tx pgx.Tx) error {
				if first := mustAnswer[bool](t)(box.Record(t.Context(), tx, "billing", id)); first != wantFirst {
					t.Errorf("%s: first is %t", schema, first)
				}
				if wantFirst {
					rest(opts)
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		mustAnswer[postgres.Status](t)(postgres.CheckSchema(t.Context(), pool, schema))
	}
}

func TestMigrateInboxRefuses(t *testing.T) {
	t.Parallel()
	pool := open(t)
	if _, err := postgres.MigrateInbox(t.Context(), pool, postgres.Options{Shards: 2}); err == nil {
		t.Error("no error with shards")
	}
	exec(t, pool, `CREATE TABLE inbox (consumer text, handled_at timestamptz)`)
	_, alone := postgres.MigrateInbox(t.Context(), pool, postgres.Options{Schema: "public"})
	_, all := postgres.Migrate(t.Context(), pool, postgres.Options{Schema: "public"})
	for _, err := range []error{alone, all} {
		if err == nil || !strings.Contains(err.Error(), `"inbox" already exists`) {
			t.Errorf("with an application's own table inbox: %v", err)
		}
	}
}

func TestMigrateInboxMakesAnEarlierInboxRefuseAShortRetention(t *testing.T) {
	t.Parallel()
	pool, o := atVersion(t, 8, 1), postgres.Options{}
	exec(t, pool, `ALTER FUNCTION postrider.inbox_forget SECURITY DEFINER`)
	earlier := textOf(t, pool, `SELECT pg_get_functiondef('postrider.inbox_forget'::regproc)`)
	consumer := asNewRole(t, pool, "consumer", `GRANT SELECT ON postrider.meta TO {role}`)
	const forget = `SELECT postrider.inbox_forget('billing', '90')`
	for _, migrate := range []func(postgres.DB){
		func(db postgres.DB) { mustAnswer[bool](t)(postgres.MigrateInbox(t.Context(), db, o)) },
		func(db postgres.DB) {
			wantError(t, runStatement(t, db, packaged(vectors.ReadSchema(t, "postgresql").Inbox, o)), "")
		},
	} {
		exec(t, pool, earlier)
		migrate(consumer) // it may not replace the function, and still starts
		exec(t, consumer, forget)
		migrate(pool)
		_, err := consumer.Exec(t.Context(), forget)
		wantError(t, err, "under an hour")
		if textOf(t, pool, `SELECT prosecdef::text FROM pg_proc WHERE proname = 'inbox_forget'`) != "true" {
			t.Error("the function has lost its attribute")
		}
	}
}
