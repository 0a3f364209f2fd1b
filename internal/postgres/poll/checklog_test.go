package poll_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

// producers enqueues from several sessions at once until it is told to stop, and
// keeps the ids of what committed and the errors of what did not.
type producers struct {
	office *outboxRig
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu     sync.Mutex
	ids    []uuid.UUID
	began  map[uuid.UUID]time.Time // the transaction of each id
	errors map[string]int
}

func (o *outboxRig) startProducers(sessions int) *producers {
	ctx, cancel := context.WithCancel(o.t.Context())
	c := &producers{office: o, cancel: cancel, began: map[uuid.UUID]time.Time{}, errors: map[string]int{}}
	for i := range sessions {
		c.done.Go(func() {
			for ctx.Err() == nil {
				c.enqueue(i)
				if c.committed() > 200 { // some changes take seconds to be noticed
					time.Sleep(time.Duration(testsize.Pick(30, 0)) * time.Millisecond)
				}
			}
		})
	}
	o.t.Cleanup(c.stop)
	return c
}

// enqueue commits one message, or not, in a transaction that takes its time now
// and then.
func (c *producers) enqueue(session int) {
	ctx := context.WithoutCancel(c.office.t.Context())
	id, began := uuid.New(), time.Now()
	err := pgx.BeginFunc(ctx, c.office.pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, c.office.sql(`SELECT {s}.enqueue('t', '', key => $1, id => $2)`), fmt.Sprint("k", session), id)
		time.Sleep(time.Duration(id[0]) * 20 * time.Microsecond)
		return err
	})
	c.mu.Lock()
	if err == nil {
		c.ids, c.began[id] = append(c.ids, id), began
	} else {
		c.errors[err.Error()]++
	}
	c.mu.Unlock()
	if err != nil {
		time.Sleep(20 * time.Millisecond) // as who tries again does
	}
}

func (c *producers) committed() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.ids)
}

func (c *producers) stop() {
	c.cancel()
	c.done.Wait()
}

// problems is what status says of the log.
func (o *outboxRig) problems() []admin.Damage {
	o.t.Helper()
	status, err := postgres.NewAdmin(o.pool, o.schema).Status(o.t.Context(), admin.StatusOptions{})
	if err != nil {
		o.t.Fatal(err)
	}
	return status.Log
}

// mend does what status says until it says nothing more.
func (o *outboxRig) mend(says string) {
	o.t.Helper()
	found := false
	for range 10 {
		problems := o.problems()
		if len(problems) == 0 {
			if !found && says != "" {
				o.t.Errorf("status does not say %q", says)
			}
			return
		}
		p := problems[0]
		found = found || strings.Contains(p.Text, says)
		_, err := o.pool.Exec(o.t.Context(), p.Mend, pgx.QueryExecModeSimpleProtocol)
		if err != nil && !strings.Contains(err.Error(), "deadlock detected") && !strings.Contains(err.Error(), "lock timeout") {
			o.t.Fatalf("%s: %v", p.Mend, err)
		}
	}
	o.t.Fatalf("it is not mended: %+v", o.problems())
}

// awaitLong is await for what takes until the next look at everything.
func (o *outboxRig) awaitLong(what string, ok func() bool) {
	o.t.Helper()
	for end := time.Now().Add(90 * time.Second); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			o.t.Fatalf("%s: it does not come to that; the relay says\n%.5000s", what, o.log.String())
		}
	}
}

// logChange is something that somebody does to the log by hand.
type logChange struct {
	name, sql string
	status    string // what status says
	relay     string // what the relay says, which then does not go on
	fails     string // what producers hear until it is mended, or it is past
}

var logChanges = []logChange{
	{"cache", `ALTER SEQUENCE {s}.log_0_seq CACHE 10`, "cache 10", "cache 10", ""},
	{"increment", `ALTER SEQUENCE {s}.log_0_seq INCREMENT 2`, "increment 2", "increment 2", ""},
	{"backwards", `ALTER SEQUENCE {s}.log_0_seq INCREMENT -1`, "increment -1", "increment -1", "duplicate key"},
	{"cycle", `ALTER SEQUENCE {s}.log_0_seq CYCLE`, "cycle true", "cycle true", ""},
	{"integer", `ALTER SEQUENCE {s}.log_0_seq AS integer`, "ends at 2147483647", "", ""},
	{"short", `DO $$ BEGIN EXECUTE 'ALTER SEQUENCE {s}.log_0_seq MAXVALUE ' || (SELECT last_value + 5 FROM {s}.log_0_seq); END $$`,
		"after that number nothing can be enqueued", "", "reached maximum value"},
	{"no owner", `ALTER SEQUENCE {s}.log_0_seq OWNED BY NONE`, "", "", ""},
	{"no default", `ALTER TABLE {s}.log_0 ALTER seq DROP DEFAULT`, "no default", "", "null value in column"},
	{"plain default", `ALTER TABLE {s}.log_0 ALTER seq SET DEFAULT nextval('{s}.log_0_seq')`, "has the wrong default", "has the wrong default", ""},
	{"another id", `ALTER TABLE {s}.log_0 ALTER xid SET DEFAULT '5'::xid8`, "column xid of", "column xid of", ""},
	{"renamed", `ALTER SEQUENCE {s}.log_0_seq RENAME TO other; CREATE SEQUENCE {s}.log_0_seq`, "has the wrong default", "has the wrong default", "duplicate key"},
	{"replaced", `DROP SEQUENCE {s}.log_0_seq CASCADE; CREATE SEQUENCE {s}.log_0_seq`, "no default", "enqueueing will fail", "null value in column"},
	{"set back", `SELECT setval('{s}.log_0_seq', 2)`, "enqueueing will fail", "", "duplicate key"},
	{"set to the last", `SELECT setval('{s}.log_0_seq', last_value, false) FROM {s}.log_0_seq`, "", "", "duplicate key"},
	{"far forward", `SELECT setval('{s}.log_0_seq', last_value + 1000000000) FROM {s}.log_0_seq`, "", "", ""},
	{"chosen, not far", insertWithNumber(`(SELECT last_value + 50 FROM {s}.log_0_seq)`), "", "", "duplicate key"},
	{"chosen, farther", insertWithNumber(`(SELECT last_value + 2000000 FROM {s}.log_0_seq)`), "enqueueing will fail", "enqueueing will fail", ""},
	{"the largest", insertWithNumber(largestNumber), "did not come from the sequence", "", ""},
	{"the largest but one", insertWithNumber(`9223372036854775806`), "did not come from the sequence", "", ""},
	{"zero", insertWithNumber(`0`), "numbers are below 1", "", ""},
	{"negative", insertWithNumber(leastNumber), "numbers are below 1", "", ""},
}

// insertWithNumber inserts a message whose number somebody chose.
func insertWithNumber(number string) string {
	return `INSERT INTO {s}.log_0 (seq, id, topic, payload) VALUES (` + number + `, '00000000-0000-0000-0000-0000000000aa', 't', '')`
}

// Somebody spoils the log while producers and a relay are at work. The relay says
// so with the statement that mends it, or goes on; producers that fail hear why;
// and once it is mended everything that committed arrives.
func TestLogSpoiledUnderLoad(t *testing.T) {
	testsize.Slow(t)
	forEachLogChange(t, func(o *outboxRig, s logChange) {
		_, stop := o.startRelay()
		o.enqueue(2000, "t")
		c := o.startProducers(2)
		o.awaitLong("messages flow", func() bool { return c.committed() > 20 && o.missing("route") == 0 })
		o.changeLog(s)
		o.recoverFrom(c, s, c.committed())
		o.end(stop)
	})
}

// The same while no relay runs.
func TestLogSpoiledBeforeTheStart(t *testing.T) {
	testsize.Slow(t)
	forEachLogChange(t, func(o *outboxRig, s logChange) {
		_, stop := o.startRelay()
		o.enqueue(2000, "t")
		o.awaitLong("messages flow", func() bool { return o.missing("route") == 0 })
		if err := stop(); err != nil {
			o.t.Fatal(err)
		}
		o.changeLog(s)
		c := o.startProducers(2)
		_, stop = o.startRelay()
		o.recoverFrom(c, s, 0)
		o.end(stop)
	})
}

// A relay that has just inspected the log inspects it again when the sequence has
// changed since. It reads nothing before.
func TestSequenceAlteredAfterAnInspection(t *testing.T) {
	t.Parallel()
	pool, store := migrated(t, postgres.Options{Shards: 1})
	claim := storage.Claim{Route: "route", Owner: "relay", TTL: time.Hour, Topics: []string{"**"}}
	receive := func() error {
		lease, err := store.Acquire(t.Context(), claim)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = lease.Receive(ctx, 1)
		return err
	}
	if _, err := pool.Exec(t.Context(), `SELECT postrider.enqueue('t', '')`); err != nil {
		t.Fatal(err)
	}
	if err := receive(); err != nil {
		t.Fatal(err)
	}
	if _, err := pool.Exec(t.Context(), `ALTER SEQUENCE postrider.log_0_seq CACHE 10; SELECT postrider.enqueue('t', '')`); err != nil {
		t.Fatal(err)
	}
	if err := receive(); err == nil || !strings.Contains(err.Error(), "cache 10") {
		t.Errorf("the next lease reads on: %v", err)
	}
}

// end stops a relay after the sequence was mended. That ends the lease, so what was
// published last may not be recorded yet.
func (o *outboxRig) end(stop func() error) {
	o.t.Helper()
	var unsettled *relay.UnsettledError
	if err := stop(); err != nil && !errors.As(err, &unsettled) {
		o.t.Error(err)
	}
}

func forEachLogChange(t *testing.T, test func(*outboxRig, logChange)) {
	pool := openPool(t)
	for i, s := range logChanges {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			test(newOutboxRig(t, pool, fmt.Sprintf("%.20s %d", t.Name(), i), 1, "route"), s)
		})
	}
}

func (o *outboxRig) changeLog(s logChange) {
	o.t.Helper()
	_, err := o.pool.Exec(o.t.Context(), o.sql(s.sql), pgx.QueryExecModeSimpleProtocol)
	for err != nil && strings.Contains(err.Error(), "deadlock detected") { // with producers, which have locks in another order
		_, err = o.pool.Exec(o.t.Context(), o.sql(s.sql), pgx.QueryExecModeSimpleProtocol)
	}
	if err != nil {
		o.t.Fatal(err)
	}
	if strings.Contains(s.sql, "00aa") {
		o.ids = append(o.ids, uuid.MustParse("00000000-0000-0000-0000-0000000000aa"))
	}
}

// recoverFrom waits for what the change leads to, mends it under load, and awaits
// everything that committed. count is how much that was before.
func (o *outboxRig) recoverFrom(c *producers, s logChange, count int) {
	o.t.Helper()
	if s.relay != "" {
		o.awaitLong("it is noticed", func() bool { return strings.Contains(o.log.String(), s.relay) })
	}
	o.awaitLong("producers do what they can", func() bool { return c.committed() > count+20 || c.failedWith(s.fails) })
	o.mend(s.status)
	count = c.committed()
	o.awaitLong("producers go on", func() bool { return c.committed() > count+20 })
	c.stop()
	for e, n := range c.errors {
		if s.fails == "" || !strings.Contains(e, s.fails) && !strings.Contains(e, "duplicate key") && !strings.Contains(e, "deadlock detected") {
			o.t.Errorf("%d producers failed: %s", n, e)
		}
	}
	o.ids = append(o.ids, c.ids...)
	o.mend("")
	o.awaitLong("everything that committed arrives", func() bool { return o.missing("route") == 0 })
	if problems := o.problems(); len(problems) > 0 {
		o.t.Errorf("afterwards: %+v", problems)
	}
}

// failedWith reports whether a producer failed with the text.
func (c *producers) failedWith(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := range c.errors {
		if text != "" && strings.Contains(e, text) {
			return true
		}
	}
	return false
}
