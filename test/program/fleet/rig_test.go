// Package fleet runs relays that divide many databases among them.
package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/load"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is a PostgreSQL server with databases, a folder with their URLs, Redis, and a consumer that
// counts. The first database is home.
type rig struct {
	t        *testing.T
	server   *pgserver.Server
	admin    *pgxpool.Pool
	folder   string
	settings string
	to       string // the destination
	names    []string
	counter  *load.Counter
}

func newRig(t *testing.T, databases int, lease time.Duration) *rig {
	return newRigOn(t, 500, databases, lease)
}

func newRigOn(t *testing.T, maxConnections, databases int, lease time.Duration) *rig {
	r := &rig{t: t, server: pgtest.Server(t, fmt.Sprint("max_connections=", maxConnections)), folder: t.TempDir(), settings: filepath.Join(t.TempDir(), "postrider.yaml"), counter: load.NewCounter(0)}
	r.admin = r.pool("postgres")
	for i := range databases {
		r.names = append(r.names, fmt.Sprintf("team%03d", i))
		r.create(r.names[i])
	}
	redis := redisserver.ForTest(t, redisserver.Options{})
	r.to = redis.URL() + "?stream=load"
	must(t, os.WriteFile(r.settings, fmt.Appendf(nil, "{databases_folder: %q, home_database: %s, lease: %s, http: '127.0.0.1:0', routes: [{name: all, topics: ['**'], to: %q}]}",
		r.folder, r.names[0], lease, r.to), 0o644))
	r.command(0, "migrate", "up")

	consumer, end, err := redisbroker.OpenConsumer(redis.URL()+"?stream=load&group=test", redisbroker.ConsumerConfig{Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	ended := make(chan error, 1)
	go func() {
		ended <- consumer.Consume(t.Context(), func(ctx context.Context, m outbox.Message) error {
			return r.counter.Publish(ctx, []outbox.Message{m})[0].Err
		})
	}()
	t.Cleanup(func() { must(t, errors.Join(<-ended, end())) })
	return r
}

func (r *rig) pool(database string) *pgxpool.Pool {
	pool, err := pgxpool.New(r.t.Context(), r.server.URL(database))
	must(r.t, err)
	r.t.Cleanup(pool.Close)
	return pool
}

func (r *rig) exec(format string, args ...any) {
	r.t.Helper()
	_, err := r.admin.Exec(r.t.Context(), fmt.Sprintf(format, args...))
	must(r.t, err)
}

// create creates a database without tables, and its file.
func (r *rig) create(name string) {
	r.exec("CREATE DATABASE %s", name)
	r.write(name, r.server.URL(name))
}

func (r *rig) write(name, text string) {
	temporary := filepath.Join(r.folder, ".new")
	must(r.t, errors.Join(os.WriteFile(temporary, []byte(text+"\n"), 0o600), os.Rename(temporary, filepath.Join(r.folder, name))))
}

// setAway closes a database to all clients, or opens it again.
func (r *rig) setAway(name string, away bool) {
	r.exec("ALTER DATABASE %s ALLOW_CONNECTIONS %t", name, !away)
	if away {
		r.exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '%s'", name)
	}
}

func (r *rig) command(want int, args ...string) string {
	r.t.Helper()
	code, out, said := programs.Run(r.t, programs.Environment(r.t), programs.Postrider, append(args, "--config", r.settings)...)
	if code != want {
		r.t.Fatalf("%v: exit code %d, want %d\n%s%s", args, code, want, out, said)
	}
	return out + said
}

// flows enqueues a message in each database, and waits for all of them. key must be new.
func (r *rig) flows(key string, names ...string) {
	r.t.Helper()
	for _, name := range names {
		conn, err := pgx.Connect(r.t.Context(), r.server.URL(name))
		must(r.t, err)
		must(r.t, errors.Join(pgx.BeginFunc(r.t.Context(), conn, func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Enqueue(r.t.Context(), tx, load.Message(key+name, 1, time.Time{}, 0))
		}), conn.Close(r.t.Context())))
	}
	programs.Eventually(r.t, "messages flow "+key, nil, func() error {
		missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return r.counter.Seen(key+name, 1) })
		return programs.Unless(len(missing) == 0, "none has come from %v", missing)
	})
}

// load enqueues in each database until finish is called. finish waits for all these messages.
func (r *rig) load(rate int, names ...string) (finish func()) {
	ctx, stop := context.WithCancel(r.t.Context())
	var loads []*load.Load
	var writers sync.WaitGroup
	for _, name := range names {
		l := &load.Load{Pool: r.pool(name), Name: name, Rate: rate, Writers: 1, Size: 200, Tolerant: true}
		loads = append(loads, l)
		writers.Go(func() { _ = l.Run(ctx) }) // a tolerant load has no errors
	}
	r.t.Cleanup(func() { stop(); writers.Wait() })
	return func() {
		stop()
		writers.Wait()
		programs.Eventually(r.t, "all messages arrive", nil, func() (err error) {
			for _, l := range loads {
				err = errors.Join(err, programs.Unless(l.Committed() > 0 && l.Lost(r.counter) == nil, "%s: %d of %d are missing", l.Name, len(l.Lost(r.counter)), l.Committed()))
			}
			return err
		})
	}
}

// connections counts the relays' connections by database.
func (r *rig) connections() map[string]int {
	rows, _ := r.admin.Query(r.t.Context(), `SELECT datname, count(*) FROM pg_stat_activity WHERE application_name = 'postrider' GROUP BY 1`)
	all, name, n := map[string]int{}, "", 0
	_, err := pgx.ForEachRow(rows, []any{&name, &n}, func() error { all[name] = n; return nil })
	must(r.t, err)
	return all
}

type relay struct {
	*programs.Process
	address string
}

func (r *rig) relay(args ...string) relay {
	p := programs.Start(r.t, programs.Environment(r.t), programs.Postrider, append([]string{"relay", "--config", r.settings}, args...)...)
	return relay{p, p.Said("http=")}
}

// get returns the body of a page, or the text of the error.
func (r relay) get(path string) string {
	answer, err := http.Get("http://" + r.address + path)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body) // callers look for text in it
	return string(body)
}

func (r relay) shows(t *testing.T, path, text string) {
	t.Helper()
	programs.Eventually(t, path+" shows "+text, nil, func() error {
		page := r.get(path)
		return programs.Unless(strings.Contains(page, text), "it shows %s", page)
	})
}

var holding = regexp.MustCompile(`(?m)^postrider_shards_held\{database="(\w+)",route="all"\} [1-9]`)

// served waits until each of the databases has shards at exactly n of the relays.
func (r *rig) served(n int, names []string, relays ...relay) {
	r.t.Helper()
	programs.Eventually(r.t, "each database has its relays", nil, func() (err error) {
		count := map[string]int{}
		for _, one := range relays {
			for _, m := range holding.FindAllStringSubmatch(one.get("/metrics"), -1) {
				count[m[1]]++
			}
		}
		for _, name := range names {
			err = errors.Join(err, programs.Unless(count[name] == n, "%s has %d", name, count[name]))
		}
		return err
	})
}
