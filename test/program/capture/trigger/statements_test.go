package trigger_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
)

type statementCounter struct{ atomic.Int64 }

func (c *statementCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	c.Add(1)
	return ctx
}

func (*statementCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// Doctor takes the captured tables from the status.
func TestMoreTablesTakeNoMoreStatements(t *testing.T) {
	t.Parallel()
	f := connect(t, pgtest.Database(t))
	f.install()
	var counter statementCounter
	config := must(pgxpool.ParseConfig(f.url))(f)
	config.ConnConfig.Tracer = &counter
	pool := must(pgxpool.NewWithConfig(f.Context(), config))(f)
	defer pool.Close()
	store := must(poll.New(poll.Config{Pool: pool}))(f)

	// Each table has a route. The odd ones are broken.
	f.exec(`INSERT INTO postrider.cursor (route, shard, pos, started, topics_from, topics, token, owner, lease_until)
		SELECT 'r' || n, 0, 0, 0, 0, ARRAY['t' || n], gen_random_uuid(), '', now() FROM generate_series(1, 5) AS n`)
	add := func(n int) {
		f.exec(fmt.Sprintf(`CREATE TABLE t%[1]d (id int PRIMARY KEY, name text); SELECT postrider.capture('t%[1]d', 't%[1]d', '{name}')`, n))
		if n%2 == 1 {
			f.exec(fmt.Sprintf(`ALTER TABLE t%d DISABLE TRIGGER USER`, n))
		}
	}
	count := func(tables int) (ofStatus, ofRelay int64) {
		status := must(admin.New(pgstore.NewAdmin(pool, "")).Status(f.Context(), admin.StatusOptions{}))(f)
		ofStatus = counter.Swap(0)
		broken := must(store.BrokenSources(f.Context()))(f)
		if len(status.Captured) != tables {
			f.Fatalf("the status lists %v", status.Captured)
		}
		for i, table := range status.Captured {
			var want string
			if i%2 == 0 {
				want = "table " + table.Table + " has a disabled trigger"
			}
			if got := broken[fmt.Sprint("r", i+1)]; got != want || (table.Problem == "") != (want == "") {
				f.Errorf("%s has the problem %q, and its route %q", table.Table, table.Problem, got)
			}
		}
		return ofStatus, counter.Swap(0)
	}
	add(1)
	statusOfOne, relayOfOne := count(1)
	for n := 2; n <= 5; n++ {
		add(n)
	}
	f.exec(`BEGIN; LOCK TABLE t1, t2, t3, t4, t5`)
	statusOfFive, relayOfFive := count(5)
	if statusOfFive != statusOfOne || relayOfFive != relayOfOne {
		f.Errorf("status takes %d statements instead of %d, and a relay %d instead of %d", statusOfFive, statusOfOne, relayOfFive, relayOfOne)
	}
}
