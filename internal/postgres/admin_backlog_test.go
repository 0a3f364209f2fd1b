package postgres_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// Two routes have read past an open transaction. Its first ten numbers are in their cursors, and the
// others in the table gap.
func TestLateCommitsArePending(t *testing.T) {
	t.Parallel()
	ctx, pool, n := t.Context(), open(t), int64(testsize.Pick(500, 50_000))
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(postgres.Migrate(ctx, pool, postgres.Options{Shards: 2}))
	late, err := pool.Begin(ctx)
	must(late, err)
	defer func() { _ = late.Rollback(context.WithoutCancel(ctx)) }()
	must(late.Exec(ctx, `INSERT INTO postrider.log_1 (id, topic, payload, created_at)
		SELECT gen_random_uuid(), CASE WHEN i = $1 THEN 'rare' ELSE 'orders' END, '', now() - interval '1 hour' FROM generate_series(1, $1::bigint) AS i`, n))
	must(pool.Exec(ctx, `INSERT INTO postrider.cursor (route, shard, pos, unsettled, token, owner, lease_until, topics, topics_from, started)
		SELECT r, 1, $1, '{[1,11)}', gen_random_uuid(), '', '-infinity', ARRAY[r], 0, 0 FROM unnest(ARRAY['orders', 'rare']) AS r`, n))
	must(pool.Exec(ctx, `INSERT INTO postrider.gap SELECT route, shard, 1, int8multirange(int8range(11, pos + 1)) FROM postrider.cursor`))

	a := admin.New(postgres.NewAdmin(pool, ""))
	check := func(pending map[string]int64) {
		t.Helper()
		began := time.Now()
		s, err := a.Status(ctx, admin.StatusOptions{CountUpTo: 100})
		must(s, err)
		t.Logf("Status took %v with %d numbers", time.Since(began), n)
		for name, want := range pending {
			r := s.Route(name)
			bad := slices.ContainsFunc(s.Findings(0), func(f admin.Finding) bool { return f.Bad && f.Route == name && f.Kind == admin.KindOrphaned })
			old := admin.Age(r.OldestPending, s.At) >= time.Hour
			if r.Pending != want || r.PendingEstimated != 0 || r.Shards[0].Unsettled != n || bad != (want > 0) || old != (want > 0) {
				t.Errorf("want %d pending: %+v", want, r)
			}
		}
	}
	check(map[string]int64{"orders": 0, "rare": 0})
	must(nil, late.Commit(ctx))
	check(map[string]int64{"orders": n - 1, "rare": 1})
	if removed, err := a.RemoveRoute(ctx, "orders", false, "anna", ""); err != nil || removed.Pending != n-1 {
		t.Errorf("removed %+v, %v", removed, err)
	}
}
