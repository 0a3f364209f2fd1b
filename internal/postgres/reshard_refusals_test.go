package postgres_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestReshardRefusesAndChangesNothing(t *testing.T) {
	t.Parallel()
	const call = insertParked + `VALUES ('route', 0, 'k', gen_random_uuid(), 't', now(), '', '', '', 1, 'pending', true, now() + '1 hour', 0); UPDATE postrider.parked SET error = `
	for name, c := range map[string]struct {
		shards      int
		setup, want string
	}{
		"no multiple":         {shards: 5, want: "larger multiple"},
		"fewer":               {shards: 1, want: "larger multiple"},
		"too many":            {shards: 66, want: "up to 64"},
		"a relay":             {setup: `INSERT INTO postrider.member (owner, routes, expires) VALUES ('web-1', '{}', now() + '1 hour')`, want: "running: web-1"},
		"a killed relay":      {setup: `UPDATE postrider.cursor SET lease_until = now() + '1 hour'`, want: "running: a"},
		"a left call":         {setup: call + `'its shard was released during its call, which continued in relay "a" (handover 1 after 0 crashes)'`, want: "a call of route route"},
		"a missing migration": {setup: `UPDATE postrider.meta SET value = '16' WHERE name = 'version'`, want: "0017_wake"},
		"a later version":     {setup: `UPDATE postrider.meta SET value = '99' WHERE name = 'version'`, want: "later version"},
		"an edited function":  {setup: `CREATE OR REPLACE FUNCTION postrider.shard_of(key text) RETURNS integer RETURN 0`, want: "edited: shard_of"},
		"a foreign key":       {setup: `CREATE TABLE mine (seq bigint REFERENCES postrider.log_1 ON DELETE CASCADE)`, want: "mine_seq_fkey"},
		"a column":            {setup: `ALTER TABLE postrider.log_1 ADD tenant text`, want: "column tenant"},
		"a policy":            {setup: `ALTER TABLE postrider.log_1 ENABLE ROW LEVEL SECURITY`, want: "row-level security"},
		"a taken name":        {setup: `CREATE TABLE postrider.log_3 ()`, want: "log_3"},
		"a taken function":    {setup: `CREATE FUNCTION postrider.forward_message() RETURNS int RETURN 1`, want: "forward_message"},
		"a sequence":          {setup: `UPDATE postrider.cursor SET pos = 100`, want: "sequence"},
		"an adoption":         {setup: `INSERT INTO postrider.meta VALUES ('adopted_outbox', '{"route": "outbox", "stage": "overlap"}')`, want: "not finished"},
		"a powerless owner":   {setup: `ALTER TABLE postrider.log_1 OWNER TO pg_monitor`, want: "lacks privileges"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, postgres.Options{Shards: 2})
			wantError(t, mustAnswer[*postgres.Cursor](t)(postgres.Acquire(t.Context(), pool, "", claimOf("a"), nil)).Close(t.Context()), "")
			exec(t, pool, c.setup)
			wantRefusal(t, pool, pool, splitOptions(cmp.Or(c.shards, 4)), c.want)
		})
	}
}

func wantRefusal(t *testing.T, owner, caller *pgxpool.Pool, o postgres.ReshardOptions, want string) {
	t.Helper()
	const objectsSQL = `SELECT concat((SELECT count(*) FROM pg_trigger), ' ', (SELECT sum(hashtext(prosrc)) FROM pg_proc), ' ', (SELECT count(*) FROM postrider.audit))`
	before := shape(t, owner) + textOf(t, owner, objectsSQL)
	_, err := postgres.NewAdmin(caller, "").Resharder().Run(t.Context(), o)
	wantError(t, err, want)
	if after := shape(t, owner) + textOf(t, owner, objectsSQL); after != before {
		t.Errorf("before: %s\nafter: %s", before, after)
	}
}

func TestReshardRefusesARoleThatOwnsNothing(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	operator := asNewRole(t, pool, "operator", `GRANT ALL ON ALL TABLES IN SCHEMA postrider TO {role}`)
	config := operator.Config()
	role := textOf(t, operator, `SELECT quote_ident(current_user)`)
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, `SET SESSION AUTHORIZATION `+role)
		return err
	}
	session := mustAnswer[*pgxpool.Pool](t)(pgxpool.NewWithConfig(t.Context(), config))
	defer session.Close()
	wantRefusal(t, pool, session, splitOptions(2), "does not own")
}

func TestReshardRefusesBesideASlotThatMayCopyTheOutbox(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, "wal_level=logical"), 4)
	exec(t, pool, `SELECT pg_create_logical_replication_slot('move', 'pgoutput')`)
	exec(t, pool, `CREATE PUBLICATION stream FOR TABLE postrider.log_0`)
	splitTo(t, pool, "", 8)
	exec(t, pool, `CREATE PUBLICATION move FOR ALL TABLES`)
	o := splitOptions(16)
	wantRefusal(t, pool, pool, o, "slots: move")
	o.IgnoreSlots = true
	mustAnswer[postgres.ReshardResult](t)(postgres.NewAdmin(pool, "").Resharder().Run(t.Context(), o))
}

func TestReshardNamesTheTransactionInItsWay(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	holder := connectAndRun(t, pool, `BEGIN; INSERT INTO postrider.log_1 (id, topic, payload) VALUES (gen_random_uuid(), 't', '')`)
	o := splitOptions(4)
	o.MaxPause, o.Timeout = time.Millisecond, 0
	wantRefusal(t, pool, pool, o, fmt.Sprintf("pid %d,", holder.PgConn().PID()))
}

// beforeSecondLock runs a function between the first two transactions in which a reshard changes something.
type beforeSecondLock struct {
	locks *int
	run   func()
}

func (b beforeSecondLock) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if strings.Contains(q.SQL, "pg_advisory_xact_lock("+postgres.ReshardLockKeySQL) {
		if *b.locks++; *b.locks == 2 {
			b.run()
		}
	}
	return ctx
}

func (beforeSecondLock) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestReshardRefusesIfAnotherHasChangedItsPreparations(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, other := range map[string]func(*testing.T, *pgxpool.Pool){
		"it prepares for fewer shards": func(t *testing.T, pool *pgxpool.Pool) {
			wantError(t, postgres.PrepareSplit(t.Context(), pool, splitOptions(4)), "")
		},
		"it cleans up": func(t *testing.T, pool *pgxpool.Pool) {
			postgres.UndoSplit(t.Context(), pool, splitOptions(8))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, postgres.Options{Shards: 1})
			splitTo(t, pool, "", 2)
			config := pool.Config().Copy()
			config.ConnConfig.Tracer = beforeSecondLock{new(int), func() { other(t, pool) }}
			caller := mustAnswer[*pgxpool.Pool](t)(pgxpool.NewWithConfig(t.Context(), config))
			defer caller.Close()
			wantRefusal(t, pool, caller, splitOptions(8), "changed meanwhile")

			splitTo(t, pool, "", 8)
			exec(t, pool, `INSERT INTO postrider.parked (route, shard, seq, state, due_at, key, id, created_at, topic, type, content_type)
				VALUES ('route', 7, 1, 'scheduled', now(), '', gen_random_uuid(), now(), 't', '', '')`)
		})
	}
}
