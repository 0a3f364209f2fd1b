package postgres_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// failed makes a store of two shards with so many failed messages, and none of another
// state, which is what a broker leaves that refused everything for an hour.
func failed(t *testing.T, pool *pgxpool.Pool, messages int) {
	t.Helper()
	if _, err := postgres.Migrate(t.Context(), pool, postgres.Options{Shards: 2}); err != nil {
		t.Fatal(err)
	}
	for _, statement := range []string{
		`INSERT INTO postrider.cursor (route, shard, pos, token, owner, lease_until, topics, topics_from, started)
			SELECT r, s, 0, gen_random_uuid(), '', '-infinity', ARRAY['**'], 0, 0 FROM unnest(ARRAY['orders', 'other']) AS r, generate_series(0, 1) AS s`,
		`INSERT INTO postrider.parked (route, shard, seq, state, key, id, topic, created_at, type, content_type, error)
			SELECT 'orders', i % 2, i, 'failed', 'k' || i, gen_random_uuid(), 'orders', now(), '', '', 'refused' FROM generate_series(1, $1::int) AS i`,
		`ANALYZE postrider.parked`,
	} {
		var args []any
		if strings.Contains(statement, "$1") {
			args = append(args, messages)
		}
		if _, err := pool.Exec(t.Context(), statement, args...); err != nil {
			t.Fatal(err)
		}
	}
}

// What the status reads does not grow with the number of failed messages.
func TestStatusReadsFewOfManyFailedMessages(t *testing.T) {
	testsize.Slow(t)
	pool := open(t)
	failed(t, pool, testsize.Pick(50_000, 1_000_000))
	seen := &statements{}
	config := pool.Config().Copy()
	config.ConnConfig.Tracer = seen
	traced, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer traced.Close()
	status, err := postgres.NewAdmin(traced, "").Status(t.Context(), admin.StatusOptions{CountUpTo: 100})
	if err != nil {
		t.Fatal(err)
	}
	r := status.Routes[0]
	if n, more := r.Count(outbox.StateFailed); n != 200 || !more || r.LastError != "refused" || status.Unknown != nil {
		t.Errorf("%d failed, more %v, last error %q, unknown %v", n, more, r.LastError, status.Unknown)
	}
	checked := 0
	for _, s := range seen.all {
		if !strings.Contains(s.sql, "parked") {
			continue
		}
		checked++
		if plan, blocks := analyze(t, pool, s, "force_generic_plan"); blocks > 500 {
			t.Errorf("touches %d blocks:\n%s\n%s", blocks, s.sql, plan)
		}
	}
	if checked < 3 {
		t.Errorf("only %d statements were looked at", checked)
	}
}

func TestTheSizeOnDiskIncludesParkedRows(t *testing.T) {
	pool := open(t)
	failed(t, pool, 2000)
	var parked int64
	if err := pool.QueryRow(t.Context(), `SELECT pg_total_relation_size('postrider.parked')`).Scan(&parked); err != nil {
		t.Fatal(err)
	}
	status, err := postgres.NewAdmin(pool, "").Status(t.Context(), admin.StatusOptions{})
	if err != nil || status.Stored.Bytes < parked {
		t.Errorf("got %d bytes and %v, but the parked rows alone take %d", status.Stored.Bytes, err, parked)
	}
}

// A figure that takes too long is unknown. The others are there, and a check fails.
func TestASlowFigureIsUnknown(t *testing.T) {
	testsize.Slow(t)
	pool := open(t)
	failed(t, pool, 10)
	lock, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Rollback(context.WithoutCancel(t.Context())) }()
	if _, err := lock.Exec(t.Context(), `LOCK TABLE postrider.parked IN ACCESS EXCLUSIVE MODE`); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	status, err := postgres.NewAdmin(pool, "").Status(ctx, admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(status.Routes) != 2 || !slices.Contains(status.Unknown, admin.FigureParked) || !slices.Contains(status.Unknown, admin.FigureLastError) || slices.Contains(status.Unknown, admin.FigureOldestPending) {
		t.Errorf("unknown: %v, routes %+v", status.Unknown, status.Routes)
	}
	if !slices.ContainsFunc(status.Findings(0), func(f admin.Finding) bool { return f.Bad && f.Kind == admin.KindUnknown }) {
		t.Errorf("findings: %+v", status.Findings(0))
	}
}

// Looking for a key reads that key's shard alone, and looks up only that key's messages
// among what is parked.
func TestAKeyIsLookedForOnItsShard(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := open(t)
	rows := testsize.Pick(20_000, 2_000_000)
	large(t, pool, rows)
	if _, err := pool.Exec(t.Context(), `UPDATE postrider.cursor SET topics = '{**}'`); err != nil {
		t.Fatal(err)
	}
	key := ""
	if err := pool.QueryRow(t.Context(), `SELECT key FROM postrider.log_0 WHERE postrider.shard_of(key) = 0 LIMIT 1`).Scan(&key); err != nil {
		t.Fatal(err)
	}
	seen := &statements{}
	config := pool.Config().Copy()
	config.ConnConfig.Tracer = seen
	traced, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer traced.Close()
	page, err := admin.New(postgres.NewAdmin(traced, "")).List(t.Context(), admin.Query{Filter: admin.Filter{Route: "orders", Key: &key}, Limit: 10_000})
	if err != nil || len(page.Messages) != rows/1000 || page.Next != nil {
		t.Fatalf("%d messages, %v, %v", len(page.Messages), page.Next, err)
	}
	analyzed := 0
	for _, s := range seen.all {
		if strings.Contains(s.sql, "log_1") {
			t.Errorf("looks at the other shard: %s", s.sql)
		}
		if !strings.Contains(s.sql, "log_0") || !strings.Contains(s.sql, "parked") {
			continue
		}
		analyzed++
		if plan, blocks := analyze(t, pool, s, "force_custom_plan"); blocks > 5000 {
			t.Errorf("touches %d blocks:\n%s\n%s", blocks, s.sql, plan)
		}
	}
	if analyzed == 0 {
		t.Error("no statement reads both log_0 and parked")
	}
}
