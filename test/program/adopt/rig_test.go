// Package adopt_test takes over outbox tables with `postrider adopt`, and gives them back.
package adopt_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// plainTable has all that most tests need.
const plainTable = `CREATE TABLE outbox (id bigserial PRIMARY KEY, key text DEFAULT 'k', payload text, status text DEFAULT 'pending');`

const tableWithoutStatus = `CREATE TABLE outbox (id bigserial PRIMARY KEY, key text DEFAULT 'k', payload text);`

// rig is a database with the application's tables.
type rig struct {
	*testing.T
	url  string
	pool *pgxpool.Pool
	env  []string
}

// newRig also has Postrider's tables.
func newRig(t *testing.T, tables string) *rig {
	t.Helper()
	return rigOn(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 2}), tables)
}

func rigOn(t *testing.T, url, tables string) *rig {
	t.Helper()
	r := &rig{t, url, must(pgxpool.New(t.Context(), url))(t), programs.Environment(t, "POSTRIDER_DB="+url, "POSTRIDER_HTTP=off")}
	t.Cleanup(r.pool.Close)
	r.exec(tables)
	return r
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func (r *rig) exec(sql string, args ...any) {
	r.Helper()
	if _, err := r.pool.Exec(context.WithoutCancel(r.Context()), sql, args...); err != nil {
		r.Fatalf("%.300s: %v", sql, err)
	}
}

// query returns the values of one column, with blanks between them.
func (r *rig) query(sql string) (text string) {
	r.Helper()
	if err := r.pool.QueryRow(context.WithoutCancel(r.Context()), "SELECT array_to_string(ARRAY("+sql+"), ' ')").Scan(&text); err != nil {
		r.Fatalf("%s: %v", sql, err)
	}
	return text
}

func (r *rig) await(sql, want string) {
	r.Helper()
	programs.Eventually(r, sql, nil, func() error {
		got := r.query(sql)
		return programs.Unless(got == want, "%.300q, want %q", got, want)
	})
}

// run runs postrider, which must end with the code and say the text.
func (r *rig) run(code int, says string, args ...string) (out string) {
	r.Helper()
	got, stdout, stderr := programs.Run(r, r.env, programs.Postrider, args...)
	if out = stdout + stderr; got != code || !strings.Contains(out, says) {
		r.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, got, code, says, out)
	}
	return out
}

func adoptArgs(flags ...string) []string {
	return append([]string{"adopt", "--table", "outbox", "--yes"}, flags...)
}

func (r *rig) adopt(flags ...string) string {
	r.Helper()
	return r.run(0, "", adoptArgs(flags...)...)
}

func (r *rig) refuses(says string, flags ...string) {
	r.Helper()
	r.run(2, says, adoptArgs(flags...)...)
}

// broker keeps what a relay publishes. It refuses the payload "bad".
type broker struct {
	*rig
	stop func()
	mu   sync.Mutex
	got  []outbox.Message
}

// relay runs the route outbox in this process.
func (r *rig) relay() *broker { return r.relayAs("outbox", "") }

// relayAs starts a relay whose route has this name, and continues from.
func (r *rig) relayAs(name, from string) *broker {
	b := &broker{rig: r}
	rl := must(relay.New(relay.Config{
		Store: must(poll.New(poll.Config{Pool: r.pool}))(r), Logger: slog.New(slog.NewTextHandler(r.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
		Routes: []relay.Route{{Name: name, Continue: from, Topics: []string{"**"}, Publisher: b}},
	}))(r)
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := rl.Run(ctx); err != nil {
			r.Error(err)
		}
	})
	b.stop = func() { cancel(); running.Wait() }
	r.Cleanup(b.stop)
	return b
}

func (b *broker) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	b.mu.Lock()
	defer b.mu.Unlock()
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		if string(m.Payload) == "bad" {
			results[i].Err = outbox.Permanent(errors.New("it is bad"))
		} else {
			b.got = append(b.got, m)
		}
	}
	return results
}

// all waits until nothing is pending, and returns what was published.
func (b *broker) all() []outbox.Message {
	b.Helper()
	b.await(`SELECT count(*) FROM postrider.messages WHERE route = 'outbox' AND state = 'pending'`, "0")
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.got)
}

// gets checks the payloads and their order.
func (b *broker) gets(want string) {
	b.Helper()
	var payloads []string
	for _, m := range b.all() {
		payloads = append(payloads, string(m.Payload))
	}
	if got := strings.Join(payloads, " "); got != want {
		b.Fatalf("published %.300q (%d), want %.300q", got, len(payloads), want)
	}
}

// in returns the same database for a subtest.
func (r *rig) in(t *testing.T) *rig { return &rig{t, r.url, r.pool, r.env} }
