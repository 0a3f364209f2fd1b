package postgres_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/store/pgstore"
)

// connectAndRun returns a connection of its own, which has run sql.
func connectAndRun(t *testing.T, pool *pgxpool.Pool, sql string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	exec(t, conn, sql)
	return conn
}

// A settle that waits for a row is not at fault.
func TestStatusNamesTheHeadOfTheQueue(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	head := connectAndRun(t, pool, `BEGIN; SELECT pg_advisory_xact_lock(1)`)
	behind := connectAndRun(t, pool, `BEGIN; SELECT FROM postrider.cursor FOR UPDATE`)
	done := make(chan error)
	go func() {
		_, err := behind.Exec(t.Context(), `SELECT pg_advisory_xact_lock(1)`)
		done <- err
	}()
	await(t, "the second session waits", func() (waits bool) {
		if err := pool.QueryRow(t.Context(), `SELECT pg_blocking_pids($1) <> '{}'`, behind.PgConn().PID()).Scan(&waits); err != nil {
			t.Fatal(err)
		}
		return waits
	})
	status, err := postgres.NewAdmin(pool, "").Status(t.Context(), admin.StatusOptions{})
	found := slices.DeleteFunc(status.Found, func(f admin.Finding) bool { return f.Kind != admin.KindLocked })
	if err != nil || len(found) != 1 || !strings.Contains(found[0].Text, fmt.Sprintf("pid %d,", head.PgConn().PID())) {
		t.Fatalf("found %+v, %v", found, err)
	}
	exec(t, pool, found[0].Mend)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestStatusThatIsLockedOutNamesTheSession(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	impatient := connectAndRun(t, pool, `SET lock_timeout = '200ms'`)
	holder := connectAndRun(t, pool, `BEGIN; LOCK TABLE postrider.cursor`)
	_, err := postgres.NewAdmin(impatient, "").Status(t.Context(), admin.StatusOptions{})
	if want := fmt.Sprintf("a database session blocks the table cursor: pid %d,", holder.PgConn().PID()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestStatusNamesAFrozenConsumer(t *testing.T) {
	t.Parallel()
	const record = `SELECT postrider.inbox_record('billing', '019ad3f2-7c1e-7eef-9d7b-2f6a4c1e8b90')`
	pool := migrated(t, postgres.Options{Shards: 1})
	frozen := connectAndRun(t, pool, `BEGIN; `+record)
	duplicate := connectAndRun(t, pool, `BEGIN; SET lock_timeout = '1h'`)
	holders := func(idle time.Duration) int {
		found, err := postgres.InboxHolders(t.Context(), pool, "", idle, nil)
		if err != nil {
			t.Fatal(err)
		}
		return len(found)
	}
	if early, late := holders(time.Hour), holders(0); early != 0 || late != 1 {
		t.Errorf("%d sessions before the idle time, and %d after it", early, late)
	}
	done := make(chan error, 1)
	go func() {
		_, err := duplicate.Exec(t.Context(), record)
		done <- err
	}()
	await(t, "the duplicate waits", func() bool { return holders(time.Hour) > 0 })
	status, err := postgres.NewAdmin(pool, "").Status(t.Context(), admin.StatusOptions{})
	found := slices.DeleteFunc(status.Found, func(f admin.Finding) bool { return f.Kind != admin.KindInbox })
	if err != nil || len(found) != 1 || found[0].Bad || !strings.Contains(found[0].Text, fmt.Sprintf("pid %d,", frozen.PgConn().PID())) {
		t.Fatalf("found %+v, %v", found, err)
	}
	advice, statement := found[0].Next[0].Text, found[0].Next[1].Command
	if !strings.Contains(advice, "restart its worker") || !strings.Contains(advice, "timeout") {
		t.Errorf("this does not end a hung call: %s", advice)
	}
	exec(t, pool, statement)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// claim is how a route's handler records its message.
const claim = `BEGIN; SELECT postrider.inbox_claim('billing', '{%s}')`

func TestCallWithinItsTimeoutIsNotFrozen(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	inTime, inGo := uuid.New(), uuid.New()
	connectAndRun(t, pool, fmt.Sprintf(claim, inTime))
	other := connectAndRun(t, pool, fmt.Sprintf(claim, uuid.New()))
	routes := []admin.RouteStatus{{Traffic: []admin.RelayTraffic{{}, {Calls: &storage.Calls{Inbox: "billing", Long: []uuid.UUID{inTime, inGo}}}}}}
	store, ctx := pgstore.Inbox{DB: pool}, contract.WithNoWait(t.Context())
	err := store.InTx(ctx, func(tx pgx.Tx) error {
		if _, err := store.Record(ctx, tx, "billing", inGo); err != nil {
			return err
		}
		found, err := postgres.InboxHolders(t.Context(), pool, "", 0, routes)
		if len(found) != 1 || !strings.Contains(found[0].Text, fmt.Sprintf("pid %d,", other.PgConn().PID())) {
			t.Errorf("found %+v, want only the call that no relay reports", found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestStatusNamesTheSessionThatBlocksAHandler(t *testing.T) {
	t.Parallel()
	const update = `UPDATE accounts SET cents = 1`
	for name, lock := range map[string]string{
		"a row":           `BEGIN; ` + update,
		"a table":         `BEGIN; LOCK TABLE accounts`,
		"another handler": fmt.Sprintf(claim, uuid.New()) + `; ` + update,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, postgres.Options{Shards: 1})
			exec(t, pool, `CREATE TABLE accounts AS SELECT 0 AS cents`)
			blocker := connectAndRun(t, pool, lock)
			done := make(chan error, 2)
			for range cap(done) {
				handler := connectAndRun(t, pool, fmt.Sprintf(claim, uuid.New()))
				go func() {
					_, err := handler.Exec(t.Context(), `SET lock_timeout = '1h'; `+update+`; COMMIT`)
					done <- err
				}()
			}
			var found []admin.Finding
			await(t, "both calls are found", func() bool {
				status, err := postgres.NewAdmin(pool, "").Status(t.Context(), admin.StatusOptions{})
				if err != nil {
					t.Fatal(err)
				}
				found = status.Found
				return len(found) > 0 && strings.Contains(found[len(found)-1].Text, "2 calls wait")
			})
			if want := fmt.Sprintf("on accounts, behind pid %d,", blocker.PgConn().PID()); len(found) != 1 || found[0].Bad || !strings.Contains(found[0].Text, want) {
				t.Fatalf("found %+v, want %s", found, want)
			}
			exec(t, pool, found[0].Next[1].Command)
			if err := errors.Join(<-done, <-done); err != nil {
				t.Error(err)
			}
		})
	}
}
