package mysqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
)

// numberRig is a migrated database with a sequencer. Nothing runs in the background.
type numberRig struct {
	*sequencer
	t      *testing.T
	ctx    context.Context
	config *mysql.Config
	app    *sql.DB // the application's pool
}

func newNumberRig(t *testing.T, config *mysql.Config, shards int) *numberRig {
	t.Helper()
	r := &numberRig{t: t, ctx: t.Context(), config: config, app: mysqltest.Open(t, config)}
	r.must(Migrate(r.ctx, r.app, Options{Shards: shards}))
	r.sequencer = r.another()
	return r
}

// onEachServer runs a test with one shard.
func onEachServer(t *testing.T, test func(*testing.T, *numberRig)) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) { test(t, newNumberRig(t, mysqltest.Database(t, f), 1)) })
}

// another returns the sequencer of another relay.
func (r *numberRig) another() *sequencer { return r.open(r.config).sequencer }

func (r *numberRig) open(config *mysql.Config) *engine {
	s, err := Open(r.ctx, config)
	r.must(err)
	r.t.Cleanup(func() { r.must(s.Close()) })
	s.engine.connector.patience.Store(600) // a busy machine is no frozen client
	return s.engine
}

func (r *numberRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// session returns a function that runs statements on one connection of the application.
func (r *numberRig) session() (run func(statements ...string), disconnect func() error) {
	db := mysqltest.Open(r.t, r.config)
	db.SetMaxOpenConns(1)
	run = func(statements ...string) {
		r.t.Helper()
		for _, statement := range statements {
			if _, err := db.ExecContext(r.ctx, statement); err != nil {
				r.t.Fatalf("%.100s: %v", statement, err)
			}
		}
	}
	run("SET innodb_lock_wait_timeout = 1") // a producer that has to wait fails
	return run, db.Close
}

// put returns an INSERT of one message for each payload.
func put(payloads ...string) string {
	statement := []byte("INSERT INTO postrider_outbox (topic, payload) VALUES ")
	for _, payload := range payloads {
		statement = fmt.Appendf(statement, "('t', '%s'),", payload)
	}
	return string(statement[:len(statement)-1])
}

// column returns the only column of a query's result.
func (r *numberRig) column(query string) (values []string) {
	r.t.Helper()
	r.must(sqltx.EachRow(r.ctx, r.app, query, nil, func(scan func(...any) error) error {
		values = append(values, "")
		return scan(&values[len(values)-1])
	}))
	return values
}

// moves makes one pass, and checks its results for shard 0.
func (r *numberRig) moves(want int, wantLast int64) {
	r.t.Helper()
	last, moved, err := r.pass(r.ctx)
	if err != nil || moved != want || last[0] != wantLast {
		r.t.Fatalf("the pass moved %d messages up to number %v (error: %v), want %d up to %d", moved, last, err, want, wantLast)
	}
}

// numbered catches up, and returns the payloads of a shard. Their numbers must be 1, 2, 3 and so on.
func (r *numberRig) numbered(shard int) []string {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, time.Minute)
	defer cancel()
	r.must(r.catchUp(ctx))
	from := fmt.Sprintf(" FROM postrider_log_%d ORDER BY seq", shard)
	for i, seq := range r.column("SELECT seq" + from) {
		if seq != fmt.Sprint(i+1) {
			r.t.Fatalf("message %d of shard %d has the number %s", i+1, shard, seq)
		}
	}
	return r.column("SELECT payload" + from)
}

func (r *numberRig) equal(got []string, want ...string) {
	r.t.Helper()
	if !slices.Equal(got, want) {
		r.t.Fatalf("got %d values: %.500s\nwant %d: %.500s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}
