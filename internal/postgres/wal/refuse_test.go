package wal_test

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

const slotOfPostgres = "postrider_postgres"

// Where the server or the role does not allow it, messages come by polling, and
// the reason and what mends it are told; once it is mended, they come by the
// stream.
func TestRefusals(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct {
		name           string
		settings       []string
		prepare        func(r *rig)
		role           string // of the replication connection
		reason, remedy string
		mend           func(r *rig)
	}{
		{name: "wal_level", settings: []string{"wal_level=replica"}, reason: "wal_level is replica", remedy: "wal_level = 'logical'"},
		{name: "no right to replicate", prepare: func(r *rig) { r.exec(`CREATE ROLE weak LOGIN PASSWORD '` + parse(t, r.url).Password + `'`) }, role: "weak",
			reason: "lacks the privilege to replicate", remedy: `ALTER ROLE "weak" REPLICATION`, mend: func(r *rig) { r.exec(`ALTER ROLE weak REPLICATION`) }},
		{name: "no right to replicate on RDS", prepare: func(r *rig) {
			r.exec(`CREATE ROLE rds_superuser`)
			r.exec(`CREATE ROLE weak LOGIN PASSWORD '` + parse(t, r.url).Password + `'`)
		}, role: "weak", reason: "lacks the privilege to replicate", remedy: `GRANT rds_replication TO "weak"`},
		{name: "no slot is free", settings: []string{"max_replication_slots=1"},
			prepare: func(r *rig) { r.exec(`SELECT pg_create_physical_replication_slot('other')`) },
			reason:  "slots are in use", remedy: "max_replication_slots", mend: func(r *rig) { r.exec(`SELECT pg_drop_replication_slot('other')`) }},
		{name: "another slot of the name", prepare: func(r *rig) { r.exec(`SELECT pg_create_physical_replication_slot($1)`, slotOfPostgres) },
			reason: "does not belong to pgoutput", remedy: "wal.slot", mend: func(r *rig) { r.exec(`SELECT pg_drop_replication_slot($1)`, slotOfPostgres) }},
		{name: "a publication of others", prepare: func(r *rig) { r.exec(`CREATE PUBLICATION postrider FOR TABLE postrider.inbox`) },
			reason: "has other tables", remedy: "wal.publication", mend: func(r *rig) { r.exec(`ALTER PUBLICATION postrider ADD TABLE postrider.log_0`) }},
		{name: "synchronous standbys", settings: []string{"synchronous_standby_names=absent", "synchronous_commit=local"},
			reason: "synchronous_standby_names is set"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, c.settings...)
			if c.prepare != nil {
				c.prepare(r)
			}
			s, stop := r.startStream(func(config *wal.Config) {
				if c.role != "" {
					config.Conn.User = c.role
				}
			})
			consumer := r.startConsumer(s, 0, nil)
			consumer.awaitMessages(r.enqueue("polled"))
			st := r.awaitState(s, wal.Refused, c.reason)
			if !strings.Contains(st.Remedy, c.remedy) {
				t.Errorf("the remedy is %q", st.Remedy)
			}
			if c.mend == nil {
				return
			}
			stop() // it would look again in half a minute
			c.mend(r)
			s, _ = r.startStream(func(config *wal.Config) {
				if c.role != "" {
					config.Conn.User = c.role
				}
			})
			r.awaitStreaming(s)
		})
	}
}

// Who may not make the publication is told the statement for somebody who may.
func TestPublicationByAnother(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.exec(`CREATE ROLE relay LOGIN REPLICATION`)
	r.exec(`GRANT USAGE ON SCHEMA postrider TO relay`)
	r.exec(`GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA postrider TO relay`)
	r.exec(`GRANT SELECT, USAGE ON ALL SEQUENCES IN SCHEMA postrider TO relay`)
	as := strings.Replace(r.url, "://postgres:", "://relay:", 1)
	r.exec(`ALTER ROLE relay PASSWORD '` + parse(t, r.url).Password + `'`)
	weak := r.connect(as)
	conn, err := pgconn.ParseConfig(as)
	if err != nil {
		t.Fatal(err)
	}
	change := func(c *wal.Config) { c.Pool, c.Conn = weak, conn }
	s, stop := r.startStream(change)
	st := r.awaitState(s, wal.Refused, "publication postrider does not exist")
	if want := `CREATE PUBLICATION "postrider" FOR TABLE "postrider"."log_0" WITH (publish = 'insert')`; st.Remedy != want {
		t.Fatalf("the remedy is %q", st.Remedy)
	}
	stop()
	r.exec(st.Remedy)
	s, _ = r.startStream(change)
	r.awaitStreaming(s)
	r.startConsumer(s, 0, nil).awaitStreamed()
}

func parse(t *testing.T, url string) *pgx.ConnConfig {
	t.Helper()
	c, err := pgx.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// address is where a URL leads.
func address(t *testing.T, url string) string {
	c := parse(t, url)
	return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
}

// A transaction that is open when the slot is made keeps nobody waiting, and is
// not in the slot: its messages come by polling.
func TestOpenTransactionAtTheBeginning(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	tx, err := r.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var open uuid.UUID
	if err := tx.QueryRow(t.Context(), `SELECT postrider.enqueue('t', 'open')`).Scan(&open); err != nil {
		t.Fatal(err)
	}
	s, _ := r.startStream(nil)
	c := r.startConsumer(s, 0, nil)
	r.awaitState(s, wal.Waiting, "waits for all open transactions")
	c.awaitMessages(r.enqueue("meanwhile"))
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.awaitMessages(open)
	r.awaitStreaming(s)
	c.awaitStreamed()
}

// countingPool counts the attempts to stream, and the reads of the slot.
type countingPool struct {
	*pgxpool.Pool
	attempts, slotReads atomic.Int64
}

func (p *countingPool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	if strings.Contains(sql, "synchronous_standby_names") {
		p.attempts.Add(1)
	}
	return p.Pool.QueryRow(ctx, sql, args...)
}

func (p *countingPool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if strings.Contains(sql, "pg_replication_slots") {
		p.slotReads.Add(1)
	}
	return p.Pool.Query(ctx, sql, args...)
}

// The other one streams on when the first stops, and when its connection hangs.
func TestOneStreamsTheOtherStandsBy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	one, stop := r.startStream(nil)
	r.awaitStreaming(one)
	pool := &countingPool{Pool: r.pool}
	two, _ := r.startStream(func(c *wal.Config) { c.Pool = pool })
	st := r.awaitState(two, wal.Standby, "another relay streams")
	r.eventually("it asks for the slot again", func() error {
		if pool.slotReads.Load() < 2 {
			return errors.New("not yet")
		}
		return nil
	})
	if n := pool.attempts.Load(); n != 1 {
		t.Errorf("%d whole attempts while the slot is in use", n)
	}
	if pid := r.text(`SELECT active_pid::text FROM pg_replication_slots`); !strings.Contains(st.Reason, "process "+pid) {
		t.Errorf("the server's process is %s, not in %q", pid, st.Reason)
	}
	stop()
	r.awaitStreaming(two)
}

// A commit that waits for a standby which is not there is in the log already, but
// nobody can see it: nothing of it is sent.
func TestNothingBeforeTheSynchronousStandby(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	s, c, _ := r.startFedConsumer(nil, nil)
	r.exec(`ALTER SYSTEM SET synchronous_standby_names = 'absent'`)
	r.exec(`SELECT pg_reload_conf()`)
	r.awaitState(s, wal.Refused, "synchronous_standby_names")
	waiting, err := pgx.Connect(t.Context(), r.url)
	if err != nil {
		t.Fatal(err)
	}
	defer waiting.Close(context.WithoutCancel(t.Context())) //nolint:errcheck // its server ends
	done := make(chan error, 1)
	go func() {
		_, err := waiting.Exec(context.WithoutCancel(t.Context()), `SELECT postrider.enqueue('t', 'unsafe')`)
		done <- err
	}()
	r.eventually("wait for the standby", func() error {
		if r.text(`SELECT count(*)::text FROM pg_stat_activity WHERE wait_event = 'SyncRep'`) == "0" {
			return context.DeadlineExceeded
		}
		return nil
	})
	time.Sleep(2 * time.Second) // in which it would have come
	c.mu.Lock()
	for _, payload := range c.order {
		if payload == "unsafe" {
			t.Error("a message came whose commit waits for a standby")
		}
	}
	c.mu.Unlock()
	r.exec(`ALTER SYSTEM SET synchronous_standby_names = ''`)
	r.exec(`SELECT pg_reload_conf()`)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	r.eventually("come", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, payload := range c.order {
			if payload == "unsafe" {
				return nil
			}
		}
		return context.DeadlineExceeded
	})
}

// A standby that is promoted has no slot: polls go on at once, then a new slot.
func TestPromotedWithoutTheSlot(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	standby := pgtest.Standby(t, r.server, nil)
	first, second := address(t, r.url), address(t, standby.URL("postgres"))
	urls := strings.Replace(r.url, first, first+","+second, 1) + "&target_session_attrs=read-write"
	r.url = urls
	r.pool = r.connect(urls)
	s, _ := r.startStream(nil)
	r.awaitStreaming(s)
	c := r.startConsumer(s, 0, nil)
	before := r.enqueue("before")
	c.awaitMessages(before)
	r.eventually("replay", func() error {
		other, err := pgx.Connect(t.Context(), standby.URL("postgres"))
		if err != nil {
			return err
		}
		defer other.Close(t.Context()) //nolint:errcheck // only read from
		var n int
		if err := other.QueryRow(t.Context(), `SELECT count(*) FROM postrider.log_0 WHERE id = $1`, before).Scan(&n); err != nil || n == 0 {
			return postgres.ErrStandby
		}
		return nil
	})
	if err := r.server.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := standby.Promote(t.Context()); err != nil {
		t.Fatal(err)
	}
	var after uuid.UUID
	r.eventually("enqueue", func() error {
		return r.pool.QueryRow(t.Context(), `SELECT postrider.enqueue('t', 'after')`).Scan(&after)
	})
	c.awaitMessages(after) // the other one comes again if the standby did not have its outcome yet
	r.awaitStreaming(s)
	c.awaitStreamed()
}
