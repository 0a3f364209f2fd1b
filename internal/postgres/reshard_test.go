package postgres_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

func splitOptions(shards int) postgres.ReshardOptions {
	return postgres.ReshardOptions{Shards: shards, MaxPause: time.Minute, Timeout: 5 * time.Minute, By: "anna", Progress: func(int64) {}, Waiting: func(string) {}}
}

func splitTo(t *testing.T, db postgres.DB, schema postgres.Schema, shards int) {
	t.Helper()
	mustAnswer[postgres.ReshardResult](t)(postgres.NewAdmin(db, schema).Resharder().Run(t.Context(), splitOptions(shards)))
}

func enqueueKeys(t *testing.T, db postgres.DB, schema postgres.Schema, count int) {
	t.Helper()
	exec(t, db, `SELECT `+schema.Table("enqueue")+`('t', '', key::text) FROM generate_series(1, `+strconv.Itoa(count)+`) AS key`)
}

func TestReshardLeavesTheSchemaOfANewOutbox(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const schema = postgres.Schema(`It's "ä" \ ? %s :a $1`)
	pool := migrated(t, postgres.Options{Schema: schema, Shards: 3})
	enqueueKeys(t, pool, schema, 200)
	splitTo(t, pool, schema, 6)
	splitTo(t, pool, schema, 18)
	enqueueKeys(t, pool, schema, 200)
	wantPlaced(t, pool, schema, 18, 400)

	const definitionsSQL = `SELECT string_agg(line, E'\n' ORDER BY line) FROM (
		SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = $1) AND proname <> 'forward_message'
		UNION ALL SELECT concat(relname, reloptions, pg_get_viewdef(oid), pg_get_indexdef(oid)) FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = $1)
		UNION ALL SELECT concat(table_name, column_name, column_default) FROM information_schema.columns WHERE table_schema = $1) AS lines (line)`
	fresh := migrated(t, postgres.Options{Schema: schema, Shards: 18})
	want := strings.ReplaceAll(textOf(t, fresh, definitionsSQL, schema.Name()), "key_of_18", "key_of_3")
	if textOf(t, pool, definitionsSQL, schema.Name()) != want {
		t.Error("the definitions differ from those of a new outbox")
	}
	status := mustAnswer[admin.Status](t)(postgres.NewAdmin(pool, schema).Status(t.Context(), admin.StatusOptions{}))
	if status.Shards != 18 || len(status.Log)+len(status.Found) > 0 {
		t.Errorf("%+v", status)
	}
}

func TestReshardSpreadsMessagesWithoutAKeyInEachSplit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `SELECT postrider.enqueue('t', '') FROM generate_series(1, 21000)`) // several pages
	splitTo(t, pool, "", 2)
	splitTo(t, pool, "", 4)
	for shard := range 4 {
		if textOf(t, pool, `SELECT (count(*) BETWEEN 5000 AND 5500)::text FROM `+postgres.Schema("").Log(shard)) != "true" {
			t.Errorf("shard %d has not got a quarter", shard)
		}
	}
}

func TestReshardMovesWhatRefersToAMessage(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `SELECT postrider.enqueue('t', '', CASE WHEN n % 3 > 0 THEN n::text ELSE '' END) FROM generate_series(1, 60) AS n`)
	cursor := mustAnswer[*postgres.Cursor](t)(postgres.Acquire(t.Context(), pool, "", claimOf("a"), nil))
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
	if _, err := cursor.DB().Exec(t.Context(), `SELECT 1`); !errors.Is(err, storage.ErrFenced) {
		t.Errorf("a frozen relay's statement: %v", err)
	}
}

// A restored row has the transaction id of another cluster. With a newer xmin, it would look like one that was never read.
func TestReshardDoesNotMakeRestoredRowsLookUnread(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	enqueueKeys(t, pool, "", 20)
	exec(t, pool, `UPDATE postrider.log_0 SET xid = (pg_current_xact_id()::text::bigint + 1)::text::xid8`)
	splitTo(t, pool, "", 2)
	if got := textOf(t, pool, `SELECT string_agg(DISTINCT xid::text, ' ') FROM postrider.log_1`); got != "0" {
		t.Errorf("the moved rows have the ids %s", got)
	}
}

func TestReshardCopiesOwnersPrivilegesAndOptions(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	exec(t, pool, `GRANT USAGE, CREATE ON SCHEMA postrider TO pg_monitor; GRANT EXECUTE ON FUNCTION postrider.shard_of, `+enqueueBytes+` TO pg_monitor;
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

// A sequence has no last value between RESTART and its next number.
func TestReshardContinuesTheNumbersOfEachKindOfSequence(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		messages int
		change   string
		next     string
	}{
		"unused":                {0, `SELECT`, "1"},
		"used":                  {40, `SELECT`, "41"},
		"restarted":             {40, `ALTER SEQUENCE postrider.log_0_seq RESTART WITH 5000`, "5000"},
		"restarted while empty": {0, `ALTER SEQUENCE postrider.log_0_seq RESTART WITH 2`, "2"},
		"set, and not called":   {40, `SELECT setval('postrider.log_0_seq', 41, false)`, "41"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := migrated(t, postgres.Options{Shards: 1})
			enqueueKeys(t, pool, "", c.messages)
			exec(t, pool, c.change)
			splitTo(t, pool, "", 4)
			for shard := range 4 {
				if next := textOf(t, pool, `SELECT nextval($1::text::regclass)::text`, postgres.Schema("").LogSequence(shard)); next != c.next {
					t.Errorf("shard %d continues with %s, want %s", shard, next, c.next)
				}
			}
		})
	}
}
