package postgres_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// A relay's slot for which the server keeps much of its log is found, with what drops it.
func TestStatusFindsALargeSlot(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	server := pgtest.Server(t, "wal_init_zero=off")
	pool, err := pgxpool.New(t.Context(), server.URL("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	if _, err := postgres.Migrate(t.Context(), pool, postgres.Options{Shards: 1}); err != nil {
		t.Fatal(err)
	}
	find := func(options admin.StatusOptions) (slots []admin.Finding) {
		t.Helper()
		status, err := postgres.NewAdmin(pool, "").Status(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range status.Findings(0) {
			if f.Kind == postgres.KindSlot {
				slots = append(slots, f)
			}
		}
		return slots
	}
	usual := admin.StatusOptions{}
	exec(t, pool, `SELECT pg_create_logical_replication_slot('postrider_postgres', 'pgoutput')`)
	exec(t, pool, `SELECT pg_create_logical_replication_slot('orders', 'pgoutput')`)
	if got := find(usual); got != nil {
		t.Errorf("a new slot: %+v", got)
	}
	for range 7 {
		exec(t, pool, `SELECT pg_logical_emit_message(false, '', '')`)
		exec(t, pool, `SELECT pg_switch_wal()`)
	}
	if got := find(admin.StatusOptions{Slot: "orders", MaxRetained: 200 << 20}); len(got) != 2 {
		t.Errorf("slots that may keep 200 MiB, and keep more than half: %+v", got)
	}
	if got := find(admin.StatusOptions{Slot: "orders", MaxRetained: 400 << 20}); got != nil {
		t.Errorf("slots that may keep 400 MiB: %+v", got)
	}
	for range 26 { // a segment of the log has 16 MiB
		exec(t, pool, `SELECT pg_logical_emit_message(false, '', '')`)
		exec(t, pool, `SELECT pg_switch_wal()`)
	}
	got := find(usual)
	if len(got) != 1 || !got[0].Bad || !strings.Contains(got[0].Text, "no program reads it") {
		t.Fatalf("%+v", got)
	}
	exec(t, pool, got[0].Mend)
	if got := find(usual); got != nil {
		t.Errorf("afterwards: %+v", got)
	}
}
