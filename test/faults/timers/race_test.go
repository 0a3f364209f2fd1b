// Package timers races applications that schedule and cancel timers against relay processes that are killed.
package timers

import (
	"database/sql"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/deployment"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func TestTimersRaceKilledRelays(t *testing.T) {
	testsize.Slow(t)
	run := func(t *testing.T, name string, url func(*testing.T) string, inserter outbox.Inserter[*sql.Tx], level sql.IsolationLevel) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			race(deployment.New(t, url(t)), outbox.NewWriter(inserter), level)
		})
	}
	postgres := func(t *testing.T) string { return pgtest.Database(t) }
	pooled := func(t *testing.T) string {
		return pgbouncer.New(t, pgtest.Database(t)).URL("default_query_exec_mode=cache_describe")
	}
	sqlite := func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "outbox.db") }
	run(t, "postgres", postgres, pgstore.SQL{}, sql.LevelReadCommitted)
	run(t, "postgres at repeatable read", postgres, pgstore.SQL{}, sql.LevelRepeatableRead)
	run(t, "pgbouncer", pooled, pgstore.SQL{}, sql.LevelReadCommitted)
	run(t, "sqlite", sqlite, sqlitestore.SQL{}, sql.LevelDefault)
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		mysql := func(t *testing.T) string { return mysqltest.URL(mysqltest.Database(t, f)) }
		run(t, "repeatable read", mysql, mysqlstore.SQL{}, sql.LevelRepeatableRead)
		if testsize.Wide() {
			run(t, "read committed", mysql, mysqlstore.SQL{}, sql.LevelReadCommitted)
		}
	})
}

func race(d *deployment.Deployment, writer *outbox.Writer[*sql.Tx], level sql.IsolationLevel) {
	t, seed := d.T, testsize.Seed(d.T)
	d.Run(0, "migrate up --shards 2")
	to := &receiver{first: map[string]arrival{}}
	flags := to.start(t)
	relays := []*programs.Process{d.Start(flags), d.Start(flags)}

	apps := make([]*application, testsize.Pick(4, 8))
	actions := testsize.Pick(400, 10_000)
	var working sync.WaitGroup
	defer working.Wait()
	for i := range apps {
		apps[i] = &application{d: d, writer: writer, level: level, number: i, random: testsize.Rand(seed, fmt.Sprint("application ", i))}
		working.Go(func() { apps[i].run(actions / len(apps)) })
	}
	done := make(chan struct{})
	go func() { working.Wait(); close(done) }()

	random, kills := testsize.Rand(seed, "kills"), 0
	for finished := false; !finished; kills++ {
		select {
		case <-done:
			finished = true
		case <-time.After(time.Duration(500+random.IntN(1500)) * time.Millisecond):
		}
		victim := random.IntN(len(relays))
		relays[victim].Kill()
		relays[victim] = d.Start(flags)
	}
	if t.Failed() {
		return
	}

	var history []*action
	for _, app := range apps {
		history = append(history, app.history...)
	}
	waiting := expect(t, history)
	d.Await("all due timers have fired", func() bool { return count(d, `SELECT count(*) FROM @timer`) <= waiting })
	awaitDelivery(d, writer, history, to)
	if left := count(d, `SELECT count(*) FROM @timer`); left != waiting {
		t.Errorf("%d timers are left, want %d", left, waiting)
	}
	if twice := count(d, `SELECT count(*) - count(DISTINCT id) FROM (SELECT id FROM @log_0 UNION ALL SELECT id FROM @log_1) AS m`); twice > 0 {
		t.Errorf("%d timers have fired twice", twice)
	}
	t.Logf("%d actions, %d kills: %+v", len(history), kills, check(t, history, to))
}

func count(d *deployment.Deployment, query string) (n int) {
	if err := d.SQL.QueryRowContext(d.T.Context(), strings.ReplaceAll(query, "@", d.Tables)).Scan(&n); err != nil {
		d.T.Fatal(err)
	}
	return n
}

// awaitDelivery enqueues a last message for each key. Once that has arrived, all earlier ones have.
func awaitDelivery(d *deployment.Deployment, writer *outbox.Writer[*sql.Tx], history []*action, to *receiver) {
	var last []outbox.Message
	seen := map[string]bool{}
	for _, a := range history {
		if !seen[a.key] {
			seen[a.key] = true
			last = append(last, outbox.Message{Topic: topic, Key: a.key, Payload: newPayload()})
		}
	}
	ctx := d.T.Context()
	if err := sqltx.InTx(ctx, d.SQL, func(tx *sql.Tx) error { return writer.Enqueue(ctx, tx, last...) }); err != nil {
		d.T.Fatal(err)
	}
	for _, m := range last {
		d.Await("the last message of key "+m.Key+" has arrived", func() bool {
			_, arrived := to.arrival(m.Payload)
			return arrived
		})
	}
}

func newPayload() []byte { return []byte(`"` + uuid.NewString() + `"`) }

// receiver notes the first arrival of each payload.
type receiver struct {
	mu    sync.Mutex
	first map[string]arrival
}

type arrival struct {
	number int
	at     time.Time
}

// start returns the flags of a relay that sends to r.
func (r *receiver) start(t *testing.T) string {
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+base64.StdEncoding.EncodeToString(newPayload())), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("--lease 2s --route all --to %s/#secret_file=%s&timeout=2m&allow=127.0.0.1", server.URL, secret)
}

func (r *receiver) ServeHTTP(_ http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, again := r.first[string(body)]; err == nil && !again {
		r.first[string(body)] = arrival{number: len(r.first), at: time.Now()}
	}
}

func (r *receiver) arrival(payload []byte) (arrival, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.first[string(payload)]
	return a, ok
}
