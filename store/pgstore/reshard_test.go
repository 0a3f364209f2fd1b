package pgstore_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/outdated"
	"github.com/postrider/postrider/internal/db/reshard"
	"github.com/postrider/postrider/internal/db/stored"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/source/poll"
	"github.com/postrider/postrider/store/pgstore"
)

func splitOptions(shards int) reshard.Options {
	return reshard.Options{Shards: shards, MaxPause: time.Minute, Timeout: 5 * time.Minute, By: "anna", Progress: func(int64) {}, Waiting: func(string) {}}
}

func splitTo(t *testing.T, db pgstore.DB, schema pgstore.Schema, shards int) {
	t.Helper()
	mustAnswer[reshard.Result](t)(pgstore.NewAdmin(db, schema).Resharder().Run(t.Context(), splitOptions(shards)))
}

// placement returns how many messages there are, and how many of them are in another shard than their key.
func placement(t *testing.T, db pgstore.DB, schema pgstore.Schema, shards int) (all, misplaced int) {
	t.Helper()
	for shard := range shards {
		rows, _ := db.Query(t.Context(), `SELECT key::text FROM `+schema.Log(shard), pgx.QueryExecModeExec)
		for _, key := range mustAnswer[[]string](t)(pgx.CollectRows(rows, pgx.RowTo[string])) {
			all++
			if key != "" && stored.Shard(key, shards) != shard {
				misplaced++
			}
		}
	}
	return all, misplaced
}

func wantPlaced(t *testing.T, db pgstore.DB, schema pgstore.Schema, shards, messages int) {
	t.Helper()
	if all, misplaced := placement(t, db, schema, shards); all != messages || misplaced > 0 {
		t.Errorf("%d messages, of which %d are in the wrong shard; want %d", all, misplaced, messages)
	}
}

func enqueueKeys(t *testing.T, db pgstore.DB, schema pgstore.Schema, count int) {
	t.Helper()
	exec(t, db, `SELECT `+schema.Table("enqueue")+`('t', '', key::text) FROM generate_series(1, `+strconv.Itoa(count)+`) AS key`)
}

func TestReshardLeavesTheSchemaOfANewOutbox(t *testing.T) {
	t.Parallel()
	const schema = pgstore.Schema(`It's "ä" \ ? %s :a $1`)
	pool := migrated(t, pgstore.Options{Schema: schema, Shards: 3})
	enqueueKeys(t, pool, schema, 200)
	splitTo(t, pool, schema, 6)
	splitTo(t, pool, schema, 18)
	enqueueKeys(t, pool, schema, 200)
	wantPlaced(t, pool, schema, 18, 400)

	const definitionsSQL = `SELECT string_agg(line, E'\n' ORDER BY line) FROM (
		SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = $1) AND proname NOT IN ('forward_message', 'keep_shards')
		UNION ALL SELECT concat(relname, reloptions, pg_get_viewdef(oid), pg_get_indexdef(oid)) FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = $1)
		UNION ALL SELECT concat(table_name, column_name, column_default) FROM information_schema.columns WHERE table_schema = $1) AS lines (line)`
	fresh := migrated(t, pgstore.Options{Schema: schema, Shards: 18})
	want := strings.ReplaceAll(textOf(t, fresh, definitionsSQL, schema.Name()), "key_of_18", "key_of_3")
	if textOf(t, pool, definitionsSQL, schema.Name()) != want {
		t.Error("the definitions differ from those of a new outbox")
	}
	status := mustAnswer[admin.Status](t)(pgstore.NewAdmin(pool, schema).Status(t.Context(), admin.StatusOptions{}))
	if status.Shards != 18 || len(status.Log)+len(status.Found) > 0 {
		t.Errorf("%+v", status)
	}
}

func TestReshardSpreadsMessagesWithoutAKeyInEachSplit(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	exec(t, pool, `SELECT postrider.enqueue('t', '') FROM generate_series(1, 21000)`) // several pages
	splitTo(t, pool, "", 2)
	splitTo(t, pool, "", 4)
	for shard := range 4 {
		if textOf(t, pool, `SELECT (count(*) BETWEEN 5000 AND 5500)::text FROM `+pgstore.Schema("").Log(shard)) != "true" {
			t.Errorf("shard %d has not got a quarter", shard)
		}
	}
}

func TestReshardMovesWhatRefersToAMessage(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	exec(t, pool, `SELECT postrider.enqueue('t', '', CASE WHEN n % 3 > 0 THEN n::text ELSE '' END) FROM generate_series(1, 60) AS n`)
	cursor := mustAnswer[*pgstore.Cursor](t)(pgstore.Acquire(t.Context(), pool, "", claimOf("a"), nil))
	exec(t, pool, `UPDATE postrider.cursor SET pos = 60, unsettled = '{[50,56)}', lease_until = now(), seen = pg_current_xact_id();
		INSERT INTO postrider.gap VALUES ('route', 0, 1, '{[56,61)}');
		INSERT INTO postrider.parked (route, shard, seq, state, key, id, created_at, topic, type, content_type, payload)
			SELECT 'route', 0, seq, 'failed', key, id, created_at, topic, type, content_type, payload FROM postrider.log_0 WHERE seq <= 30;
		INSERT INTO postrider.receipt SELECT 0, seq, 'route', seq, id, now(), 'queue', '' FROM postrider.log_0 WHERE seq BETWEEN 31 AND 49;
		INSERT INTO postrider.audit_part VALUES (7, 'route', 0, 1, 20, ARRAY(SELECT generate_series(1, 20))), (7, 'route', 0, 21, 30, ARRAY(SELECT generate_series(21, 30)));
		DELETE FROM postrider.log_0 WHERE seq <= 10`)
	const statesSQL = `SELECT string_agg(concat_ws(' ', seq, id, state, (SELECT destination FROM postrider.receipt WHERE shard = m.shard AND seq = m.seq),
		(SELECT audit_id FROM postrider.audit_part WHERE shard = m.shard AND m.seq = ANY (seqs) AND m.seq BETWEEN first_seq AND last_seq)), ', ' ORDER BY seq)
		FROM postrider.messages AS m`
	before := textOf(t, pool, statesSQL)
	splitTo(t, pool, "", 4)
	if after := textOf(t, pool, statesSQL); after != before {
		t.Errorf("before: %s\nafter: %s", before, after)
	}
	if got := textOf(t, pool, `SELECT concat(count(DISTINCT shard), ' ', sum(cardinality(seqs))) FROM postrider.audit_part`); got != "4 30" {
		t.Errorf("shards and messages of the audit entry: %s", got)
	}
	if _, err := cursor.DB().Exec(t.Context(), `SELECT 1`); !errors.Is(err, relay.ErrFenced) {
		t.Errorf("a frozen relay's statement: %v", err)
	}
}

// A restored row has the transaction id of another cluster. With a newer xmin, it would look like one that was never read.
func TestReshardDoesNotMakeRestoredRowsLookUnread(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	enqueueKeys(t, pool, "", 20)
	exec(t, pool, `UPDATE postrider.log_0 SET xid = (pg_current_xact_id()::text::bigint + 1)::text::xid8`)
	splitTo(t, pool, "", 2)
	if got := textOf(t, pool, `SELECT string_agg(DISTINCT xid::text, ' ') FROM postrider.log_1`); got != "0" {
		t.Errorf("the moved rows have the ids %s", got)
	}
}

func TestReshardCopiesOwnersPrivilegesAndOptions(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	exec(t, pool, `GRANT USAGE, CREATE ON SCHEMA postrider TO pg_monitor; GRANT EXECUTE ON FUNCTION postrider.shard_of, postrider.enqueue TO pg_monitor;
		ALTER TABLE postrider.log_0 OWNER TO pg_monitor; ALTER TABLE postrider.log_0 SET (fillfactor = 90, toast.autovacuum_enabled = off);
		GRANT SELECT (topic), DELETE ON postrider.log_0 TO pg_signal_backend WITH GRANT OPTION; GRANT USAGE ON postrider.log_0_seq TO PUBLIC;
		ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC; ALTER VIEW postrider.messages SET (security_barrier = true);
		CREATE PUBLICATION stream FOR TABLE postrider.log_0`)
	splitTo(t, pool, "", 2)
	const describeSQL = `SELECT concat(c.relowner, c.relacl, c.reloptions, toast.reloptions, s.relowner, s.relacl,
			ARRAY(SELECT attacl::text FROM pg_attribute WHERE attrelid = c.oid ORDER BY attnum), ARRAY(SELECT prpubid FROM pg_publication_rel WHERE prrelid = c.oid))
		FROM pg_class AS c JOIN pg_class AS toast ON toast.oid = c.reltoastrelid, pg_class AS s WHERE c.oid = $1::text::regclass AND s.oid = ($1 || '_seq')::regclass`
	if parent, child := textOf(t, pool, describeSQL, "postrider.log_0"), textOf(t, pool, describeSQL, "postrider.log_1"); parent != child {
		t.Errorf("the old table: %s\nthe new table: %s", parent, child)
	}
	if got := textOf(t, pool, `SELECT reloptions::text FROM pg_class WHERE oid = 'postrider.messages'::regclass`); got != "{security_barrier=true}" {
		t.Errorf("the view's options: %s", got)
	}
}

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
		"a left call":         {setup: call + `'` + stored.CallMarker("a", "1", 0) + `'`, want: "a call of route route"},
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
			pool := migrated(t, pgstore.Options{Shards: 2})
			wantError(t, mustAnswer[*pgstore.Cursor](t)(pgstore.Acquire(t.Context(), pool, "", claimOf("a"), nil)).Close(t.Context()), "")
			exec(t, pool, c.setup)
			wantRefusal(t, pool, pool, splitOptions(cmp.Or(c.shards, 4)), c.want)
		})
	}
}

func wantRefusal(t *testing.T, owner, caller *pgxpool.Pool, o reshard.Options, want string) {
	t.Helper()
	const objectsSQL = `SELECT concat((SELECT count(*) FROM pg_trigger), ' ', (SELECT sum(hashtext(prosrc)) FROM pg_proc), ' ', (SELECT count(*) FROM postrider.audit))`
	before := shape(t, owner) + textOf(t, owner, objectsSQL)
	_, err := pgstore.NewAdmin(caller, "").Resharder().Run(t.Context(), o)
	wantError(t, err, want)
	if after := shape(t, owner) + textOf(t, owner, objectsSQL); after != before {
		t.Errorf("before: %s\nafter: %s", before, after)
	}
}

func TestReshardRefusesARoleThatOwnsNothing(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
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
	t.Parallel()
	pool := migratedOn(t, pgtest.Server(t, "wal_level=logical"))
	exec(t, pool, `SELECT pg_create_logical_replication_slot('move', 'pgoutput')`)
	exec(t, pool, `CREATE PUBLICATION stream FOR TABLE postrider.log_0`)
	splitTo(t, pool, "", 8)
	exec(t, pool, `CREATE PUBLICATION move FOR ALL TABLES`)
	o := splitOptions(16)
	wantRefusal(t, pool, pool, o, "slots: move")
	o.IgnoreSlots = true
	mustAnswer[reshard.Result](t)(pgstore.NewAdmin(pool, "").Resharder().Run(t.Context(), o))
}

func TestReshardNamesTheTransactionInItsWay(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 2})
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
	if strings.Contains(q.SQL, "pg_advisory_xact_lock("+reshard.LockKeySQL) {
		if *b.locks++; *b.locks == 2 {
			b.run()
		}
	}
	return ctx
}

func (beforeSecondLock) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestReshardRefusesIfAnotherHasChangedItsPreparations(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]func(*testing.T, *pgxpool.Pool){
		"it prepares for fewer shards": func(t *testing.T, pool *pgxpool.Pool) {
			wantError(t, pgstore.PrepareSplit(t.Context(), pool, splitOptions(4)), "")
		},
		"it cleans up": func(t *testing.T, pool *pgxpool.Pool) {
			pgstore.UndoSplit(t.Context(), pool, splitOptions(8))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, pgstore.Options{Shards: 1})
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

func TestMigratorsAcceptTheNumberFromBeforeAReshard(t *testing.T) {
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate func(pgstore.DB, pgstore.Options) error) {
		pool := migrated(t, pgstore.Options{Shards: 2})
		splitTo(t, pool, "", 4)
		splitTo(t, pool, "", 8)
		before := shape(t, pool)
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, nil))
		for _, shards := range []int{0, 2, 4, 8} {
			wantError(t, migrate(pool, pgstore.Options{Shards: shards, Logger: logger}), "")
		}
		if strings.HasSuffix(t.Name(), "Migrate") && strings.Count(log.String(), "set it to 8") != 2 {
			t.Errorf("the warnings: %s", &log)
		}
		wantError(t, migrate(pool, pgstore.Options{Shards: 16}), "shards")
		exec(t, pool, `TRUNCATE postrider.meta, postrider.audit`) // as in a schema-only dump
		wantError(t, migrate(pool, pgstore.Options{Shards: 2, Logger: logger}), "")
		if after := shape(t, pool); after != before {
			t.Errorf("before: %s\nafter: %s", before, after)
		}
	})
}

func TestAReleasedMigratorCannotStoreTheFirstNumberAfterAReshard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 2})
	splitTo(t, pool, "", 4)
	exec(t, pool, `TRUNCATE postrider.meta; INSERT INTO postrider.meta VALUES ('version', 14), ('shards', 2), ('compatible_from', 1)`)
	if status := mustAnswer[pgstore.Status](t)(pgstore.ReadStatus(t.Context(), pool, "")); status.Shards != 4 {
		t.Errorf("%+v", status)
	}
	mustAnswer[[]string](t)(pgstore.Migrate(t.Context(), pool, pgstore.Options{}))
	enqueueKeys(t, pool, "", 20)
	wantPlaced(t, pool, "", 4, 20)
}

// After a reshard, the name of the key's type no longer has the number of shards.
func TestNoLaterMigrationNamesTheKeysType(t *testing.T) {
	t.Parallel()
	for _, path := range mustAnswer[[]string](t)(fs.Glob(pgstore.Migrations, "migrations/*.sql"))[12:] {
		if text := mustAnswer[[]byte](t)(fs.ReadFile(pgstore.Migrations, path)); strings.Contains(string(text), "key_of_{{") {
			t.Errorf("%s derives it from the number of shards", path)
		}
	}
}

func findingsOf(t *testing.T, pool *pgxpool.Pool) []admin.Finding {
	t.Helper()
	return mustAnswer[admin.Status](t)(pgstore.NewAdmin(pool, "").Status(t.Context(), admin.StatusOptions{})).Found
}

func TestStatusNamesTheShardsThatAnOlderRelayDoesNotServe(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	take := func(shard int) {
		claim := claimOf("old")
		claim.Shard = shard
		mustAnswer[*pgstore.Cursor](t)(pgstore.Acquire(t.Context(), pool, "", claim, nil))
	}
	take(0)
	exec(t, pool, `UPDATE postrider.cursor SET lease_until = '-infinity'`)
	splitTo(t, pool, "", 4)
	mustAnswer[relay.Roster](t)(pgstore.Look(t.Context(), pool, "", relay.Member{Owner: "old", Routes: []string{"route"}}, time.Hour))
	take(0)
	exec(t, pool, `UPDATE postrider.member SET joined_at = now() + '1 hour'`)
	if found := findingsOf(t, pool); len(found) > 0 {
		t.Errorf("before the relay has had time: %v", found)
	}
	exec(t, pool, `UPDATE postrider.member SET joined_at = now() - '1 minute'::interval`)
	for _, late := range []bool{false, true} {
		found := findingsOf(t, pool)
		if len(found) != 1 || found[0].Bad != late || !strings.Contains(found[0].Title, "shards 1 to 3") || !strings.Contains(found[0].Next, "restart") {
			t.Errorf("%v", found)
		}
		exec(t, pool, `INSERT INTO postrider.log_2 (id, topic, payload, created_at) VALUES (gen_random_uuid(), 't', '', now() - '1 minute'::interval)`)
	}
	for shard := range 4 {
		take(shard)
	}
	if found := findingsOf(t, pool); len(found) > 0 {
		t.Errorf("after a restart: %v", found)
	}
}

func TestStatusRepairsTheTriggerOfAReshard(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 2})
	splitTo(t, pool, "", 4)
	exec(t, pool, `DROP TRIGGER forward_message ON postrider.log_0; ALTER TABLE postrider.log_1 DISABLE TRIGGER ALL`)
	found := findingsOf(t, pool)
	if len(found) != 1 || !found[0].Bad {
		t.Fatalf("%v", found)
	}
	exec(t, pool, found[0].Mend)
	if found := findingsOf(t, pool); len(found) > 0 {
		t.Errorf("after the repair: %v", found)
	}
}

type acceptAll struct{ sent chan uuid.UUID }

func (p acceptAll) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	for i := range msgs {
		p.sent <- msgs[i].ID
	}
	return make([]outbox.Result, len(msgs))
}

// staleStore lets a reshard happen just after a relay has read the number of shards.
type staleStore struct {
	*poll.Store
	then func()
}

func (s staleStore) Shards(ctx context.Context) (int, error) {
	defer s.then()
	return s.Store.Shards(ctx)
}

func TestARelayWithTheOldNumberStopsAndItsSuccessorServesAllShards(t *testing.T) {
	t.Parallel()
	pool := migrated(t, pgstore.Options{Shards: 1})
	store := mustAnswer[*poll.Store](t)(poll.New(poll.Config{Pool: pool}))
	publisher := acceptAll{make(chan uuid.UUID, 50)}
	newRelay := func(store relay.Store) *relay.Relay {
		routes := []relay.Route{{Name: "route", Topics: []string{"**"}, Publisher: publisher}}
		return mustAnswer[*relay.Relay](t)(relay.New(relay.Config{Store: store, Routes: routes, Logger: slog.New(slog.DiscardHandler)}))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := newRelay(staleStore{store, func() { splitTo(t, pool, "", 4) }}).Run(ctx)
	if !errors.Is(err, outdated.Resharded{From: 1, To: 4}) {
		t.Fatalf("Run has returned %v", err)
	}
	enqueueKeys(t, pool, "", 50)
	if result := mustAnswer[relay.Result](t)(newRelay(store).RunOnce(ctx)); result.Sent != 50 {
		t.Errorf("%+v", result)
	}
}
