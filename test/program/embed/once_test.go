package embed_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// unhurried returns a context whose deadline no stall of the machine reaches.
func unhurried(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// runOnce makes a single run that keeps no sent message.
func runOnce(t *testing.T, store relay.Store, p outbox.Publisher) relay.Result {
	t.Helper()
	r, err := relay.New(relay.Config{Store: store, Lease: 2 * time.Minute, Logger: quiet, Retention: relay.Retention{Sent: 1}, Routes: []relay.Route{
		{Name: "orders", Topics: []string{"orders"}, Publisher: p, Retry: relay.RetryPolicy{Initial: time.Hour, Jitter: -1}},
	}})
	if err != nil {
		t.Error(err)
		return relay.Result{}
	}
	result, err := r.RunOnce(unhurried(t))
	if err != nil {
		t.Error(err)
	}
	return result
}

// store returns a new store, as a new process has it.
func (s shop) store(t *testing.T) relay.Store {
	store, err := poll.New(poll.Config{Pool: s.pool})
	if err != nil {
		t.Error(err)
	}
	return store
}

func (s shop) count(t *testing.T, from string) (n int) {
	t.Helper()
	must(t, s.pool.QueryRow(t.Context(), "SELECT count(*) FROM "+from).Scan(&n))
	return n
}

func order(key string, payload any) outbox.Message {
	return outbox.Message{Topic: "orders", Key: key, Payload: fmt.Append(nil, payload)}
}

// sendsWhatIsDue runs on a store with one shard. makeDue makes the parked message with that key due at a time.
func sendsWhatIsDue(t *testing.T, store func() relay.Store, enqueue func(...outbox.Message) error, makeDue func(key string, at time.Time) error) {
	broker := membroker.New()
	var refused, streaming atomic.Bool
	p := &membroker.Publisher{Broker: broker, Before: func(_ context.Context, m outbox.Message) error {
		if string(m.Payload) == "0" && !refused.Swap(true) {
			return errors.New("not yet")
		}
		if string(m.Payload) == "0" { // a delayed message becomes due during the run
			time.Sleep(10 * time.Millisecond)
			return makeDue("soon", time.Now().Add(-time.Millisecond))
		}
		if streaming.Load() {
			return enqueue(order("stream", "more"))
		}
		return nil
	}}
	if got := runOnce(t, store(), p); got.More || !got.NextDue.IsZero() {
		t.Fatalf("with nothing to do: %+v", got)
	}
	later := order("later", "later")
	later.NotBefore = time.Date(9000, 1, 1, 0, 0, 0, 0, time.UTC)
	soon := order("soon", "soon")
	soon.NotBefore = later.NotBefore
	msgs := []outbox.Message{order("b", "other"), later, soon}
	for i := range 100 {
		msgs = append(msgs, order("a", i))
	}
	must(t, enqueue(msgs...))
	if got := runOnce(t, store(), p); got.Sent != 1 || got.Deleted == 0 || got.More || time.Until(got.NextDue).Round(20*time.Minute) != time.Hour {
		t.Fatalf("first run: %+v", got)
	}
	must(t, makeDue("a", time.Now().Add(-time.Second)))
	if got := runOnce(t, store(), p); got.Sent != 100 || got.Deleted == 0 || !got.More {
		t.Fatalf("the retry and its key: %+v", got)
	}
	for i, m := range broker.Messages("orders")[1:] {
		if string(m.Payload) != fmt.Sprint(i) {
			t.Fatalf("message %s arrived in place %d", m.Payload, i)
		}
	}
	if got := runOnce(t, store(), p); got.Sent != 1 || got.More || got.NextDue.Year() < 2200 {
		t.Fatalf("the delayed message: %+v", got)
	}
	streaming.Store(true)
	must(t, enqueue(order("stream", "first")))
	if got := runOnce(t, store(), p); got.Sent != 1 || got.More {
		t.Fatalf("each message causes another one: %+v", got)
	}
}

func TestOnceOnPostgreSQL(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	sendsWhatIsDue(t, func() relay.Store { return s.store(t) }, func(msgs ...outbox.Message) error {
		return pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error { return outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, msgs...) })
	}, func(key string, at time.Time) error {
		_, err := s.pool.Exec(t.Context(), `UPDATE postrider.parked SET due_at = $2 WHERE key = $1 AND state <> 'blocked'`, key, at)
		return err
	})
}

func TestOnceOnSQLite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "shop.db")
	open := func() *sqlitestore.Store {
		store, err := sqlitestore.Open(t.Context(), path, sqlitestore.Options{Shards: 1})
		must(t, err)
		t.Cleanup(func() { _ = store.Close() })
		return store
	}
	db := open().DB()
	sendsWhatIsDue(t, func() relay.Store { return open() }, func(msgs ...outbox.Message) error {
		tx, err := db.BeginTx(t.Context(), nil)
		if err != nil {
			return err
		}
		return errors.Join(outbox.NewWriter(sqlitestore.SQL{}).Enqueue(t.Context(), tx, msgs...), tx.Commit())
	}, func(key string, at time.Time) error {
		_, err := db.ExecContext(t.Context(), `UPDATE postrider_parked SET due = ?2 WHERE key = ?1 AND state <> 'blocked'`, key, at.UnixMicro())
		return err
	})
}

// A run waits for no open transaction, and keeps no number of one that was rolled back. It saves its
// position although it has sent nothing.
func TestOnceAndMissingNumbers(t *testing.T) {
	s, p := newShop(t, clonedDatabase(t)), &membroker.Publisher{Broker: membroker.New()}
	begin := func(sql string) pgx.Tx {
		tx, err := s.pool.Begin(t.Context())
		must(t, err)
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		_, err = tx.Exec(t.Context(), sql)
		must(t, err)
		return tx
	}
	begin(`SELECT pg_current_xact_id()`) // stays open, and enqueues nothing
	open := begin(`SELECT postrider.enqueue_text('orders', 'late')`)
	must(t, begin(`SELECT postrider.enqueue_text('orders', 'never')`).Rollback(t.Context()))
	must(t, begin(`SELECT postrider.enqueue_text('other', 'passed')`).Commit(t.Context()))
	if got := runOnce(t, s.store(t), p); got.Sent != 0 || got.More || s.count(t, "postrider.cursor WHERE pos = 3") != 1 {
		t.Fatalf("while the transaction is open: %+v", got)
	}
	must(t, open.Commit(t.Context()))
	if got := runOnce(t, s.store(t), p); got.Sent != 1 || got.Deleted != 1 {
		t.Fatalf("after its commit: %+v", got)
	}
	if s.count(t, "postrider.cursor WHERE NOT isempty(unsettled)")+s.count(t, "postrider.gap") > 0 {
		t.Error("the number of the transaction that was rolled back is still missing")
	}
}

func TestOverlappingRunsKeepTheOrder(t *testing.T) {
	s, broker := newShop(t, clonedDatabase(t)+"&pool_max_conns=8"), membroker.New()
	p, each := &membroker.Publisher{Broker: broker}, testsize.Pick(60, 3000)
	var writers, runs sync.WaitGroup
	for _, key := range []string{"a", "b", "c"} {
		writers.Go(func() {
			for i := range each {
				_ = pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error {
					return errors.Join(outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, order(key, "never")), errors.New("roll back"))
				})
				if err := pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error {
					return outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, order(key, i))
				}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	var written atomic.Bool
	for range 2 {
		runs.Go(func() {
			for !written.Load() {
				runOnce(t, s.store(t), p)
			}
		})
	}
	writers.Wait()
	written.Store(true)
	runs.Wait()
	runOnce(t, s.store(t), p)
	next := map[string]int{}
	for _, m := range broker.Messages("orders") {
		if string(m.Payload) != fmt.Sprint(next[m.Key]) {
			t.Fatalf("key %s: %s arrived in place %d", m.Key, m.Payload, next[m.Key])
		}
		next[m.Key]++
	}
	if n, left := len(broker.Messages("orders")), s.count(t, "postrider.log_0"); n != 3*each || left > 0 {
		t.Errorf("%d of %d messages arrived, and %d are not deleted", n, 3*each, left)
	}
}

func TestOnceRunsAHandlerAndForgetsOldRecords(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	p := inbox.New(pgstore.Inbox{DB: s.pool}, "billing", inbox.Options{Keep: time.Hour}).Publisher(func(context.Context, pgx.Tx, outbox.Message) error { return nil })
	s.enqueue(t, "a", "b")
	if got := runOnce(t, s.store(t), p); got.Sent != 2 || s.count(t, "postrider.inbox") != 2 {
		t.Fatalf("%+v", got)
	}
	_, err := s.pool.Exec(t.Context(), `UPDATE postrider.inbox SET handled_at = now() - interval '1 day'`)
	must(t, err)
	if runOnce(t, s.store(t), p); s.count(t, "postrider.inbox") > 0 {
		t.Error("old inbox records are left")
	}
}

// A Lambda function calls RunOnce again and again, and is frozen in between.
func TestRunOnceLeavesNothingBehind(t *testing.T) {
	var spans atomic.Int64
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { spans.Add(1) }))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "60000")
	s := newShop(t, clonedDatabase(t))
	to, got := newReceiver(t, accept)
	c, err := settings(to, "lease: 2m\nsource: wal\ndatabase: "+s.url+"&application_name=once")
	must(t, err)
	nothingLeft := watchGoroutines(t)
	for _, payload := range []string{"first", "second"} {
		s.enqueue(t, payload)
		result, err := program.RunOnce(unhurried(t), c, program.Options{Logger: quiet})
		if err != nil || result.Sent != 1 || result.More || !strings.Contains(got.String(), payload) {
			t.Fatalf("%+v, %v", result, err)
		}
	}
	nothingLeft()
	programs.Eventually(t, "the spans have come, and the connections are closed", nil, func() error {
		left := s.count(t, "pg_stat_activity WHERE datname = current_database() AND application_name = 'once'")
		return programs.Unless(left == 0 && spans.Load() > 0, "%d connections, %d requests with spans", left, spans.Load())
	})
	if s.count(t, "pg_replication_slots WHERE database = current_database()")+s.count(t, "postrider.member WHERE expires > now()") > 0 {
		t.Error("a replication slot or a row of the roster is left")
	}
}

func TestRunOnceEndsIfTheDatabaseIsSilent(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	c, err := settings("stdout:", fmt.Sprintf("database: postgres://shop@%s/a?connect_timeout=600", silent.Addr()))
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if result, err := program.RunOnce(ctx, c, program.Options{Logger: quiet}); !result.More || err == nil || !strings.Contains(err.Error(), "the time ran out") {
		t.Errorf("%+v, %v", result, err)
	}
}
