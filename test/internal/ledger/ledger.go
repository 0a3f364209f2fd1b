// Package ledger checks on PostgreSQL that a key's messages follow their commits.
//
// Each transaction enqueues first. Then it appends the numbers of its messages to the key's row in the table ledger.
// The row's lock orders the commits, so the row says in which order the messages must arrive.
package ledger

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// Topic is the topic of all messages.
const Topic = "ledger"

// Way enqueues one message.
type Way func(ctx context.Context, tx pgx.Tx, key string, payload []byte) error

// Function enqueues with the SQL function.
func Function(ctx context.Context, tx pgx.Tx, key string, payload []byte) error {
	_, err := tx.Exec(ctx, `SELECT postrider.enqueue($1::text, $2::bytea, $3::text)`, Topic, payload, key)
	return err
}

// Writer enqueues with outbox.Writer.
func Writer(ctx context.Context, tx pgx.Tx, key string, payload []byte) error {
	return outbox.NewWriter(pgstore.Pgx{}).Enqueue(ctx, tx, outbox.Message{Topic: Topic, Key: key, Payload: payload})
}

// Ledger is an application and its webhook, for an outbox in the schema postrider. Only the test's goroutine may use it.
type Ledger struct {
	// To is the webhook, for a relay's flag --to. Its route must have the name default.
	To string
	// Ways take turns. By default they are Function and Writer. Do not change them while a load runs.
	Ways []Way
	// Admin is a superuser's pool, and App is the application's. After a failover, replace both.
	Admin, App *pgxpool.Pool

	t       *testing.T
	numbers atomic.Int64 // the last one that a message has got
	seed    int64        // drawn by the first load
	loads   int

	mu       sync.Mutex
	arrived  map[string][]int64 // by key
	streamed map[int64]bool     // the probes that came by the stream; see AwaitStream
	refusing bool
}

// payload is the content of a message.
type payload struct {
	N       int64  `json:"n,omitempty"`
	Probe   int64  `json:"probe,omitempty"`
	Padding string `json:"padding,omitempty"`
}

// New creates the table, and starts the webhook. The URLs are those of Admin and App.
func New(t *testing.T, admin, app string) *Ledger {
	t.Helper()
	l := &Ledger{Ways: []Way{Function, Writer}, t: t, arrived: map[string][]int64{}, streamed: map[int64]bool{}}
	l.Connect(admin, app)
	_, err := l.Admin.Exec(t.Context(), `CREATE TABLE public.ledger (key text PRIMARY KEY, history bigint[] NOT NULL);
		GRANT SELECT, INSERT, UPDATE ON public.ledger TO PUBLIC`)
	l.must(err)
	server := httptest.NewServer(http.HandlerFunc(l.receive))
	t.Cleanup(server.Close)
	l.To = server.URL + "/hook#signed=false&timeout=2m&allow=127.0.0.1"
	return l
}

// Connect sets Admin and App. A load that runs keeps its pool.
func (l *Ledger) Connect(admin, app string) {
	l.t.Helper()
	connect := func(url string) *pgxpool.Pool {
		config, err := pgxpool.ParseConfig(url)
		l.must(err)
		config.MaxConns = writers + 2 // Cross needs two
		pool, err := pgxpool.NewWithConfig(l.t.Context(), config)
		l.must(err)
		l.t.Cleanup(pool.Close)
		return pool
	}
	l.Admin, l.App = connect(admin), connect(app)
}

func (l *Ledger) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *Ledger) receive(w http.ResponseWriter, request *http.Request) {
	var p payload
	_ = json.NewDecoder(request.Body).Decode(&p) // a check of the destination has no payload
	l.mu.Lock()
	defer l.mu.Unlock()
	switch key := request.Header.Get("postrider-key"); {
	case l.refusing:
		w.WriteHeader(http.StatusServiceUnavailable)
	case p.Probe != 0:
		l.streamed[p.Probe] = true
	case p.N != 0:
		l.arrived[key] = append(l.arrived[key], p.N)
	}
}

// Refuse makes the webhook take nothing, or everything again.
func (l *Ledger) Refuse(refusing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusing = refusing
}

func (l *Ledger) arrivals(key string) []int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.arrived[key])
}

// Keys returns a key for each shard, in the order of the shards.
func (l *Ledger) Keys(prefix string) (keys []string) {
	l.t.Helper()
	var shards int
	l.must(l.Admin.QueryRow(l.t.Context(), `SELECT value::int FROM postrider.meta WHERE name = 'shards'`).Scan(&shards))
	for i := 0; len(keys) < shards; i++ {
		if key := fmt.Sprint(prefix, "-", i); stored.Shard(key, shards) == len(keys) {
			keys = append(keys, key)
		}
	}
	return keys
}

// row is a row of the table.
type row struct {
	Key     string
	History []int64
}

func (l *Ledger) rows() []row {
	l.t.Helper()
	rows, _ := l.Admin.Query(l.t.Context(), `SELECT key, history FROM public.ledger ORDER BY key`) // CollectRows returns the error
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row])
	l.must(err)
	return all
}

// AwaitArrival waits for all messages that are committed now.
func (l *Ledger) AwaitArrival() {
	l.t.Helper()
	for _, r := range l.rows() {
		programs.Eventually(l.t, "the messages arrive", nil, func() error {
			missing := without(r.History, l.arrivals(r.Key))
			return programs.Unless(len(missing) == 0, "the key %s lacks %v", r.Key, missing)
		})
	}
}

// without returns the numbers that are not among the others.
func without(numbers, others []int64) []int64 {
	sorted := slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(slices.Clone(numbers), func(n int64) bool {
		_, found := slices.BinarySearch(sorted, n)
		return found
	})
}

// AwaitStream waits until the relay has joined the stream on each shard. Its probes lose their payload before their
// commit. The publication has only inserts, so only the stream brings that payload.
func (l *Ledger) AwaitStream() {
	l.t.Helper()
	for shard, key := range l.Keys("probe") {
		probe := l.numbers.Add(1)
		programs.Eventually(l.t, "the relay streams", nil, func() error {
			l.mu.Lock()
			streamed := l.streamed[probe]
			l.mu.Unlock()
			if streamed {
				return nil
			}
			_, err := l.Admin.Exec(l.t.Context(), fmt.Sprintf(`SELECT postrider.enqueue_text('%s', '{"probe":%d}', '%s');
				UPDATE postrider.log_%d SET payload = '{}' WHERE xid = pg_current_xact_id()`, Topic, probe, key, shard))
			l.must(err)
			return fmt.Errorf("not shard %d", shard)
		})
	}
}

// Finish lets the relay send everything, and stops it. Each key must have got exactly the messages of its row, in
// that order. No load may run.
func (l *Ledger) Finish(relay *programs.Process) {
	l.t.Helper()
	l.finish(relay, func(arrived, _ []int64) []int64 { return arrived })
}

// FinishAfterFailover is Finish, but it ignores repeats, and the messages of commits that the failover has lost.
func (l *Ledger) FinishAfterFailover(relay *programs.Process) {
	l.t.Helper()
	l.finish(relay, func(arrived, history []int64) (first []int64) {
		for _, n := range without(arrived, without(arrived, history)) {
			if !slices.Contains(first, n) {
				first = append(first, n)
			}
		}
		return first
	})
}

func (l *Ledger) finish(relay *programs.Process, counted func(arrived, history []int64) []int64) {
	l.t.Helper()
	l.AwaitArrival()
	programs.Eventually(l.t, "the relay has nothing left to send", nil, func() error {
		var left []string
		l.must(l.Admin.QueryRow(l.t.Context(), `SELECT ARRAY(SELECT format('%s/%s is %s', shard, seq, state) FROM postrider.messages
			WHERE route = 'default' AND state <> 'sent' LIMIT 5)`).Scan(&left))
		return programs.Unless(len(left) == 0, "%q", left)
	})
	relay.Stop()
	for _, r := range l.rows() {
		got := counted(l.arrivals(r.Key), r.History)
		if slices.Equal(got, r.History) {
			continue
		}
		at := 0
		for at < len(r.History) && got[at] == r.History[at] {
			at++
		}
		from := func(numbers []int64) []int64 { return numbers[at:min(at+8, len(numbers))] }
		l.t.Errorf("the key %s got %d messages, and its row has %d. After the first %d it got %v, want %v",
			r.Key, len(got), len(r.History), at, from(got), from(r.History))
	}
}
