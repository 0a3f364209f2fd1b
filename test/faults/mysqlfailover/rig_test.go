// Package mysqlfailover crashes and replaces MySQL and MariaDB under running relays, and freezes
// relays. Most relays run in the test's process.
package mysqlfailover

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "8") // the tests mostly wait for leases
	_ = mysql.SetLogger(&mysql.NopLogger{})
	os.Exit(programs.Main(m, programs.Postrider))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	programs.Eventually(t, what, nil, func() error { return programs.Unless(done(), "not yet") })
}

// database is the application's way to one server.
type database struct {
	t     *testing.T
	login *mysql.Config
	db    *sql.DB
}

func connect(t *testing.T, login *mysql.Config) database {
	return database{t, login, mysqltest.Open(t, login)}
}

// migrated also creates the table written, which has a row for each message of write.
func migrated(t *testing.T, login *mysql.Config, shards int) database {
	d := connect(t, login)
	must(t, mysqlstore.Migrate(t.Context(), d.db, mysqlstore.Options{Shards: shards}))
	d.exec(`CREATE TABLE written (n BIGINT PRIMARY KEY)`)
	return d
}

func (d database) exec(statement string) {
	d.t.Helper()
	_, err := d.db.ExecContext(d.t.Context(), statement)
	must(d.t, err)
}

func (d database) number(query string, args ...any) (n int) {
	d.t.Helper()
	must(d.t, d.db.QueryRowContext(d.t.Context(), query, args...).Scan(&n))
	return n
}

// serial gives each message a payload that no server has seen.
var serial atomic.Int64

const keys = 16

// keyOf returns the key of a serial number. Key 0 has more than half of the messages.
func keyOf(n int) int {
	if n/keys%2 == 0 {
		return 0
	}
	return n % keys
}

// write commits n messages.
func (d database) write(n int) {
	d.t.Helper()
	tx, err := d.db.BeginTx(d.t.Context(), nil)
	must(d.t, err)
	defer tx.Rollback()
	msgs, rows := make([]outbox.Message, n), make([]string, n)
	for i := range n {
		id := serial.Add(1)
		rows[i] = fmt.Sprint(id)
		key := keyOf(int(id))
		headers := map[string]string{"tenant": fmt.Sprint(key / (keys - 2))} // the second tenant has two keys
		msgs[i] = outbox.Message{Topic: "t", Key: fmt.Sprint(key), Headers: headers, Payload: []byte(rows[i])}
	}
	_, err = tx.Exec(`INSERT INTO written VALUES (` + strings.Join(rows, "), (") + `)`)
	must(d.t, err)
	must(d.t, outbox.NewWriter(mysqlstore.SQL{}).Enqueue(d.t.Context(), tx, msgs...))
	must(d.t, tx.Commit())
}

// written returns the serial numbers of the messages in this database.
func (d database) written() []int {
	d.t.Helper()
	rows, err := d.db.QueryContext(d.t.Context(), `SELECT n FROM written ORDER BY n`)
	must(d.t, err)
	defer rows.Close()
	var written []int
	for rows.Next() {
		var n int
		must(d.t, rows.Scan(&n))
		written = append(written, n)
	}
	must(d.t, rows.Err())
	return written
}

// arrived waits until the destination has every message that exists in this database, and checks
// the order of their first arrivals.
func (d database) arrived(at *destination) {
	d.t.Helper()
	written := d.written()
	var missing, overtaken int
	programs.Eventually(d.t, "every message arrives", nil, func() error {
		missing, overtaken = at.count(written)
		return programs.Unless(missing == 0, "%d of %d are missing", missing, len(written))
	})
	if overtaken > 0 {
		d.t.Errorf("%d of %d messages came before an earlier one of their key", overtaken, len(written))
	}
}

// destination notes when each payload first arrives. It refuses the payload "refuse" for good.
type destination struct {
	blocked atomic.Bool
	slow    atomic.Bool // delays the hot key
	taken   atomic.Int64
	places  sync.Map // by payload
}

func (d *destination) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results, blocked := make([]outbox.Result, len(msgs)), d.blocked.Load()
	for i, m := range msgs {
		switch payload := string(m.Payload); {
		case blocked:
			results[i].Err = outbox.Unavailable(errors.New("blocked on purpose"))
		case payload == "refuse":
			results[i].Err = outbox.Permanent(errors.New("refused on purpose"))
		default:
			if m.Key == "0" && d.slow.Load() {
				backoff.Pause(ctx, 100*time.Millisecond)
			}
			d.places.LoadOrStore(payload, d.taken.Add(1))
		}
	}
	return results
}

func (d *destination) count(written []int) (missing, overtaken int) {
	var last [keys]int64
	for _, n := range written {
		place, ok := d.places.Load(fmt.Sprint(n))
		if !ok {
			missing++
			continue
		}
		if place.(int64) < last[keyOf(n)] {
			overtaken++
		}
		last[keyOf(n)] = place.(int64)
	}
	return missing, overtaken
}

// hasOtherKeys reports whether all messages have arrived but those of the hot key.
func (d *destination) hasOtherKeys(written []int) bool {
	missing, _ := d.count(slices.DeleteFunc(written, func(n int) bool { return keyOf(n) == 0 }))
	return missing == 0
}

func (d *destination) route(name string) relay.Route {
	return relay.Route{Name: name, Topics: []string{"**"}, Publisher: d, OnFailure: relay.Hold, Receipts: true, TenantHeader: "tenant"}
}

// running is a relay that ends with the test, or after stop.
type running struct {
	*relay.Relay
	stop  func() // does not wait
	ended atomic.Bool
}

func open(t *testing.T, login *mysql.Config) *mysqlstore.Store {
	t.Helper()
	store, err := mysqlstore.Open(t.Context(), login)
	must(t, err)
	t.Cleanup(func() { _ = store.Close() }) // its server may be gone
	return store
}

func start(t *testing.T, config relay.Config) *running {
	t.Helper()
	config.Logger = slog.New(slog.NewTextHandler(t.Output(), nil)).With("relay", config.Owner)
	made, err := relay.New(config)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{Relay: made, stop: cancel}
	var work sync.WaitGroup
	work.Go(func() {
		defer r.ended.Store(true)
		if err := r.Run(ctx); ctx.Err() == nil {
			t.Errorf("the relay has ended by itself: %v", err)
		}
	})
	t.Cleanup(work.Wait)
	return r
}
