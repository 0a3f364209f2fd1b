package postgres_test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
)

func TestAuditPageUnpacksFewParts(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	// The last part overlaps all others.
	exec(t, pool, `INSERT INTO postrider.audit_part (audit_id, route, shard, first_seq, last_seq, seqs)
		SELECT 1, 'r', 0, n, n, ARRAY[n] FROM generate_series(2, 400, 2) AS n UNION ALL SELECT 1, 'r', 0, 1, 401, ARRAY[1, 3, 401]`)
	seen, config := &statements{}, pool.Config()
	config.ConnConfig.Tracer = seen
	traced, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer traced.Close()
	for after, want := range map[int64][]int64{0: {1, 2, 3}, 1: {2, 3, 4}, 3: {4, 6, 8}, 398: {400, 401}} {
		got, err := postgres.NewAdmin(traced, "").Changed(t.Context(), 1, admin.Ref{Route: "r", Place: admin.Place{Seq: after}}, 3)
		if err != nil || !slices.EqualFunc(got, want, func(r admin.Ref, seq int64) bool { return r.Seq == seq }) {
			t.Fatalf("after %d: %v, %v", after, got, err)
		}
	}
	first := slices.IndexFunc(seen.all, func(s statement) bool {
		return slices.Contains(s.args, any("r")) && slices.Contains(s.args, any(int64(0)))
	})
	plan, _ := analyze(t, pool, seen.all[first], "auto")
	if loops := regexp.MustCompile(`"Actual Loops": \d{2,}`).FindString(plan); loops != "" {
		t.Errorf("%s in %s", loops, plan)
	}
}
