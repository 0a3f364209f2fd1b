package poll_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// hiding is something that keeps a relay from seeing messages of log_0 that are
// there. In its statements {s} is the schema, {role} the relay's role.
type hiding struct {
	name    string
	on, off []string // without off, the SQL that status prints ends it
	relay   string   // what the relay says; empty: it goes on
	status  string   // what status says meanwhile
	before  string   // run before the relay starts
}

var hidings = []hiding{
	{"policy for nobody", []string{`ALTER TABLE {s}.log_0 ENABLE ROW LEVEL SECURITY`}, nil,
		"row level security hides", "row level security hides rows", ""},
	{"policy for some topics", []string{`CREATE POLICY "not secret" ON {s}.log_0 USING (topic <> 'secret')`, `ALTER TABLE {s}.log_0 ENABLE ROW LEVEL SECURITY`},
		[]string{`ALTER TABLE {s}.log_0 DISABLE ROW LEVEL SECURITY`}, "row level security hides", "row level security hides rows", ""},
	// Plans that the relay's sessions have kept still apply the policy.
	{"role that may see all again", []string{`CREATE POLICY "not secret" ON {s}.log_0 USING (topic <> 'secret')`, `ALTER TABLE {s}.log_0 ENABLE ROW LEVEL SECURITY`},
		[]string{`ALTER ROLE {role} BYPASSRLS`}, "row level security hides", "row level security hides rows", ""},
	{"policy for parked messages", []string{`ALTER TABLE {s}.parked ENABLE ROW LEVEL SECURITY`}, nil,
		"row level security hides", "row level security hides rows", ""},
	{"grant", []string{`REVOKE SELECT ON {s}.log_0 FROM {role}`}, nil,
		"permission denied for table log_0", "lacks the privilege to read", ""},
	{"grant of some columns", []string{`REVOKE SELECT ON {s}.log_0 FROM {role}`, `GRANT SELECT (seq, xid, topic, created_at) ON {s}.log_0 TO {role}`},
		nil, "permission denied for table log_0", "lacks the privilege to read", ""},
	{"view", []string{`ALTER TABLE {s}.log_0 RENAME TO messages_0`, `CREATE VIEW {s}.log_0 AS SELECT * FROM {s}.messages_0 WHERE topic <> 'secret'`, `GRANT ALL ON {s}.log_0 TO {role}`},
		nil, "is a view", "is a view", ""},
	{"child", []string{`CREATE TABLE {s}.child () INHERITS ({s}.log_0)`}, nil, "inherits from", "inherits from", ""},
	{name: "rewriting", on: rewrites, off: rewrites},
	{name: "rewriting at REPEATABLE READ", on: rewrites, off: rewrites, before: `ALTER ROLE {role} SET default_transaction_isolation = 'repeatable read'`},
	{name: "another table", on: anotherTable},
}

// rewrites give the table another file. Older snapshots see none of its rows, as
// after pg_repack.
var rewrites = []string{`ALTER TABLE {s}.log_0 ADD COLUMN extra float8 DEFAULT random()`, `ALTER TABLE {s}.log_0 DROP COLUMN extra`}

var anotherTable = []string{`LOCK TABLE {s}.log_0`, `CREATE TABLE {s}.copy_0 (LIKE {s}.log_0 INCLUDING ALL)`, `INSERT INTO {s}.copy_0 SELECT * FROM {s}.log_0`,
	`ALTER SEQUENCE {s}.log_0_seq OWNED BY {s}.copy_0.seq`, `GRANT ALL ON {s}.copy_0 TO {role}`,
	`ALTER TABLE {s}.log_0 RENAME TO old_0`, `ALTER TABLE {s}.copy_0 RENAME TO log_0`}

// Something hides messages from a relay at work, and ends again. The relay says
// what it is, and so does status. No message is lost, and each key keeps its order.
func TestHiddenMessagesAreNotLost(t *testing.T) {
	testsize.Slow(t)
	pool := openPool(t)
	for i, h := range hidings {
		t.Run(h.name, func(t *testing.T) {
			o := newOutboxRig(t, pool, fmt.Sprint(`Hidden "it's" `, i), 1, "route")
			role := o.useOtherRole(strconv.Itoa(i))
			run := func(statements ...string) {
				t.Helper()
				o.inOneTransaction(strings.ReplaceAll(strings.Join(statements, "; "), "{role}", role))
			}
			run(h.before)
			load := o.startLoad(3)
			_, stop := o.startRelay(func(r *relay.Route) { r.Publisher = load })
			o.awaitLong("messages flow", func() bool { return load.arrived() > 30 })
			run(h.on...)
			if h.relay != "" {
				o.awaitComplaint(h.relay)
			}
			if h.status != "" {
				o.awaitLong("status says it", func() bool { return strings.Contains(o.status(), h.status) })
			}
			load.awaitMore(30)
			if h.off == nil {
				o.runAdvice()
			}
			run(h.off...)
			load.awaitMore(30)
			load.stop()
			o.awaitLong("everything arrives", func() bool { return load.missing() == 0 })
			load.checkOrder()
			if err := stop(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Unsent messages are in a table that is not the message table. They arrive after the printed repair.
func TestRepairsKeepTheMessagesOfOtherTables(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const (
		renamed = `ALTER TABLE {s}.log_0 RENAME TO "Old one"; `
		parted  = renamed + `CREATE TABLE {s}.log_0 (LIKE {s}."Old one" INCLUDING DEFAULTS) PARTITION BY RANGE (seq); CREATE TABLE {s}.rest PARTITION OF {s}.log_0 DEFAULT; `
	)
	pool := openPool(t)
	for name, c := range map[string]struct{ before, after string }{
		"child": {`CREATE TABLE {s}."It's  a child" (extra int) INHERITS ({s}.log_0)`,
			`WITH m AS (DELETE FROM {s}.log_0 WHERE seq > 3 RETURNING *) INSERT INTO {s}."It's  a child" SELECT * FROM m`},
		"partitions":        {before: parted},
		"old partition":     {before: parted + `ALTER TABLE {s}.log_0 ATTACH PARTITION {s}."Old one" FOR VALUES FROM (1) TO (5)`},
		"view":              {before: renamed + `CREATE TABLE {s}.new (LIKE {s}."Old one" INCLUDING DEFAULTS); CREATE VIEW {s}.log_0 AS TABLE {s}.new`},
		"materialized view": {after: renamed + `CREATE MATERIALIZED VIEW {s}.log_0 AS TABLE {s}."Old one"`},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutboxRig(t, pool, `It's a "`+name+`"`, 1, "route")
			o.enqueue(3, "t")
			o.inOneTransaction(c.before)
			o.enqueue(3, "t")
			o.inOneTransaction(c.after)
			o.mend("so relays can miss messages")
			if n := o.count(`SELECT count(*) FROM {s}.log_0`); n != 6 {
				t.Fatalf("the message table has %d of 6 messages", n)
			}
			o.enqueue(3, "t")
			o.startRelay()
			o.await("everything arrives", func() bool { return o.missing("route") == 0 })
		})
	}
}

// runAdvice runs the SQL of each finding of status.
func (o *outboxRig) runAdvice() {
	o.t.Helper()
	for _, f := range o.findings() {
		o.inOneTransaction(f.Mend)
	}
}

// awaitComplaint waits until the relay of useOtherRole says what is wrong. Its reads must notice that,
// long before the inspection that comes every 10 s. A step needs both time and statements of the
// relay, so a busy machine makes fewer steps, never more.
func (o *outboxRig) awaitComplaint(text string) {
	o.t.Helper()
	const stepTime, stepStatements, mostSteps = 100 * time.Millisecond, 3, 30
	statements := o.relayPool.Config().ConnConfig.Tracer.(*statementCounter)
	steps, began, before := 0, time.Now(), statements.Load()
	o.awaitLong("the relay says what is wrong", func() bool {
		if time.Since(began) >= stepTime && statements.Load()-before >= stepStatements {
			steps, began, before = steps+1, time.Now(), statements.Load()
		}
		return strings.Contains(o.log.String(), text)
	})
	o.t.Logf("the relay said so after %d steps", steps)
	if steps > mostSteps {
		o.t.Errorf("that is more than %d", mostSteps)
	}
}

// inOneTransaction runs statements in one transaction, as changeLog does.
func (o *outboxRig) inOneTransaction(sql string) {
	o.t.Helper()
	o.changeLog(logChange{sql: sql})
}

// useOtherRole gives the relay sessions of a role that does not own the tables.
func (o *outboxRig) useOtherRole(suffix string) string {
	o.t.Helper()
	config := o.pool.Config()
	name := config.ConnConfig.Database + "_" + suffix
	o.exec(`CREATE ROLE ` + name + ` LOGIN PASSWORD 'relay'`)
	o.t.Cleanup(func() {
		for _, sql := range []string{`DROP OWNED BY ` + name, `DROP ROLE ` + name} {
			if _, err := o.pool.Exec(context.WithoutCancel(o.t.Context()), sql); err != nil {
				o.t.Error(err)
			}
		}
	})
	for _, sql := range []string{`GRANT USAGE ON SCHEMA {s} TO `, `GRANT ALL ON ALL TABLES IN SCHEMA {s} TO `, `GRANT ALL ON ALL SEQUENCES IN SCHEMA {s} TO `,
		`GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA {s} TO `} {
		o.exec(sql + name)
	}
	config.ConnConfig.User, config.ConnConfig.Password = name, "relay"
	config.ConnConfig.Tracer = new(statementCounter)
	pool, err := pgxpool.NewWithConfig(o.t.Context(), config)
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(pool.Close)
	o.relayPool = pool
	return name
}

func (o *outboxRig) findings() []admin.Finding {
	o.t.Helper()
	status, err := postgres.NewAdmin(o.pool, o.schema).Status(o.t.Context(), admin.StatusOptions{})
	if err != nil {
		o.t.Fatal(err)
	}
	return status.Findings(0)
}

// status is what status says is wrong.
func (o *outboxRig) status() (text string) {
	o.t.Helper()
	for _, f := range o.findings() {
		text += f.Text + "; " + f.Mend + "\n"
	}
	return text
}

// load enqueues under a key for each session, with topics that take turns, until
// it is told to stop. It is also the publisher that all of it goes to.
type load struct {
	office *outboxRig
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu        sync.Mutex
	committed map[string][]uuid.UUID // by key, in order
	published map[string][]uuid.UUID // the first time of each
	seen      map[uuid.UUID]bool
}

func (o *outboxRig) startLoad(sessions int) *load {
	ctx, cancel := context.WithCancel(o.t.Context())
	l := &load{office: o, cancel: cancel, committed: map[string][]uuid.UUID{}, published: map[string][]uuid.UUID{}, seen: map[uuid.UUID]bool{}}
	for i := range sessions {
		l.done.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				l.enqueue(fmt.Sprint("k", i), n)
			}
		})
	}
	o.t.Cleanup(l.stop)
	return l
}

// enqueue commits one message. Every fifth transaction is rolled back, so that
// numbers are missing.
func (l *load) enqueue(key string, n int) {
	ctx := context.WithoutCancel(l.office.t.Context())
	id, topic := uuid.New(), "open"
	if n%2 == 0 {
		topic = "secret"
	}
	tx, err := l.office.pool.Begin(ctx)
	if err != nil {
		l.office.t.Error(err)
		return
	}
	defer tx.Rollback(ctx)
	_, err = tx.Exec(ctx, l.office.sql(`SELECT {s}.enqueue($1, '', key => $2, id => $3)`), topic, key, id)
	time.Sleep(2 * time.Millisecond) // a transaction takes its time
	if err != nil || n%5 == 4 {
		return // what is changed meanwhile may end it
	}
	l.mu.Lock() // so that no publisher is sooner
	defer l.mu.Unlock()
	if tx.Commit(ctx) == nil {
		l.committed[key] = append(l.committed[key], id)
	}
}

// expect takes note of a message that somebody else has enqueued.
func (l *load) expect(key string, id uuid.UUID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.committed[key] = append(l.committed[key], id)
}

// Publish implements outbox.Publisher.
func (l *load) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range msgs {
		if m := &msgs[i]; !l.seen[m.ID] {
			l.seen[m.ID] = true
			l.published[m.Key] = append(l.published[m.Key], m.ID)
		}
	}
	return make([]outbox.Result, len(msgs))
}

func (l *load) stop() {
	l.cancel()
	l.done.Wait()
}

func (l *load) arrived() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.seen)
}

func (l *load) enqueued() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ids := range l.committed {
		n += len(ids)
	}
	return n
}

// awaitMore waits until n more messages have committed.
func (l *load) awaitMore(n int) {
	l.office.t.Helper()
	n += l.enqueued()
	l.office.awaitLong("messages are enqueued", func() bool { return l.enqueued() >= n })
}

func (l *load) missing() (n int) { return l.enqueued() - l.arrived() }

// checkOrder compares what came first with the order of the commits.
func (l *load) checkOrder() {
	l.office.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(l.committed)) {
		if !slices.Equal(l.committed[key], l.published[key]) {
			l.office.t.Errorf("the messages of key %s came in another order than they were enqueued in", key)
		}
	}
}
