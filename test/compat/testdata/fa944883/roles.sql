-- Roles for the schema "postrider". What others have in it stays as it is. Nobody logs
-- in with them: grant them to the roles that do, such as GRANT "postrider_writer" TO shop.
--
-- For a superuser, or who may create roles and owns the schema. Safe to run again,
-- and to be run again after every migration: it takes away what is not needed.
BEGIN;
SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL standard_conforming_strings = on;
SELECT set_config('idle_in_transaction_session_timeout', '5s', true) WHERE current_setting('idle_in_transaction_session_timeout')::interval NOT BETWEEN '1ms' AND '5s';
SET LOCAL lock_timeout = '500ms'; -- changing an owner must keep nobody waiting: if it fails, run it again

DO $roles$
DECLARE
	role       text;
	one        record;
	schema_oid oid;
	relations  name[] := ARRAY['cursor', 'gap', 'mark', 'parked', 'parked_arrival_seq', 'retention', 'member', 'fleet', 'route', 'audit', 'audit_part', 'receipt', 'inbox', 'messages', 'timer', 'backfill', 'capture_last', 'wake_budget', 'cron', 'log_0', 'log_0_seq', 'log_1', 'log_1_seq', 'meta', 'audit_id_seq'];
	functions  oid[];
	counts     int[]; -- of shards, after each postrider reshard
BEGIN
	schema_oid := to_regnamespace('"postrider"');
	counts := ARRAY(SELECT split_part(typname, '_', 3)::int FROM pg_type WHERE typnamespace = schema_oid AND typname ~ '^split_into_[0-9]+_shards$' ORDER BY 1);
	IF to_regtype('"postrider".key_of_2_shards') IS NULL AND 2 <> ALL (counts) THEN
		RAISE 'schema % has no tables, or not 2 shards: print this with --shards', '"postrider"';
	END IF;
	IF coalesce((SELECT value::int FROM "postrider".meta WHERE name = 'version'), 0) < 21 THEN
		RAISE 'schema % lacks migrations: run "postrider migrate up", and then this script', '"postrider"';
	END IF;
	-- An application's functions may have our names. Ours are those with our signatures.
	functions := ARRAY(SELECT ('"postrider".' || signature)::regprocedure FROM unnest(ARRAY[
		'await_timer(timestamptz, timestamptz, timestamptz)',
		'cancel(text, anyelement, text)',
		'cancel(text, text, text)',
		'capture(regclass, text, text[])',
		'capture_check(regclass, text, text[])',
		'capture_drop(text, text)',
		'capture_functions(regclass, text, jsonb)',
		'capture_lastval(bigint)',
		'capture_list()',
		'capture_name(text)',
		'capture_trigger(text, jsonb)',
		'capture_upgrade()',
		'capture_watch(text, jsonb)',
		'checked_payload(bytea, text)',
		'commit_install(interval, interval)',
		'commit_order(name, bigint, xid8)',
		'commit_trigger()',
		'cron_enqueue(text, text, timestamptz, uuid)',
		'enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, bytea, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, bytea, text, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, json, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, json, text, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, jsonb, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, jsonb, text, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, text, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_message(text, text, text, text, anycompatible, text, timestamptz, timestamptz, uuid)',
		'enqueue_text(text, json, text, text, json, text, timestamptz, timestamptz, uuid)',
		'enqueue_text(text, jsonb, text, text, json, text, timestamptz, timestamptz, uuid)',
		'enqueue_text(text, text, text, text, json, text, timestamptz, timestamptz, uuid)',
		'enqueued()',
		'fire_timers(timestamptz, timestamptz, integer, bigint, interval)',
		'hide_erased_errors()',
		'idle_state(boolean)',
		'inbox_claim(text, uuid[])',
		'inbox_forget(text, interval)',
		'inbox_record(text, uuid)',
		'keep_erased()',
		'lock_keys(text[])',
		'next_timer(timestamptz, timestamptz)',
		'schedule(text, bytea, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, bytea, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, json, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, json, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, jsonb, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, jsonb, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, text, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule(text, text, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid)',
		'schedule_bytes(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid, timestamptz)',
		'scheduled()',
		'shard_of(text)',
		'takes_topic(text[], text)',
		'uncapture(regclass)',
		'uncapture(text)']) AS signature);
	-- So is what postrider reshard has added.
	relations := relations || ARRAY(SELECT format(name, shard)::name
		FROM generate_series(2, counts[cardinality(counts)] - 1) AS shard, unnest('{log_%s,log_%s_seq}'::text[]) AS name);
	functions := functions || ARRAY(SELECT oid FROM pg_proc WHERE pronamespace = schema_oid AND (proname = 'forward_message' AND strpos(prosrc, 'wake_budget') > 0 OR (proname = 'keep_shards' AND strpos(prosrc, 'NEW.value := TG_ARGV[0]') > 0)));
	FOREACH role IN ARRAY ARRAY['postrider_owner', 'postrider_writer', 'postrider_relay', 'postrider_viewer', 'postrider_operator', 'postrider_consumer'] LOOP
		IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = role) THEN
			EXECUTE format('CREATE ROLE %I NOLOGIN', role);
		END IF;
	END LOOP;
	-- The trigger of a captured table enqueues as the table's owner. One that may do so now still may afterwards.
	FOR one IN
		SELECT DISTINCT r.oid::regrole AS owner FROM "postrider".capture_list() AS l JOIN pg_roles AS r ON r.oid = l.owner
			WHERE l.source IS NOT NULL AND NOT r.rolsuper AND r.rolname::text <> ALL (ARRAY['postrider_owner', 'postrider_writer', 'postrider_relay', 'postrider_viewer', 'postrider_operator', 'postrider_consumer'])
				AND NOT pg_has_role(r.oid, 'postrider_writer', 'USAGE') AND has_column_privilege(r.oid, '"postrider".log_0', 'payload', 'INSERT')
	LOOP
		EXECUTE format('GRANT %I TO %s', 'postrider_writer', one.owner);
	END LOOP;
	-- Everything is the owner's, so that its default privileges hold for all. From
	-- PostgreSQL 16 on, whoever created a role may not act as it without this GRANT.
	role := 'postrider_owner';
	IF NOT pg_has_role(role, CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 'SET' ELSE 'MEMBER' END) THEN
		EXECUTE format('GRANT %I TO %I', role, current_user);
	END IF;
	-- A schema with other tables or functions keeps its owner, and loses no privilege.
	IF EXISTS (SELECT FROM pg_class WHERE relnamespace = schema_oid AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND relname <> ALL (relations) AND relname !~ '^adopted_')
		OR EXISTS (SELECT FROM pg_proc WHERE pronamespace = schema_oid AND oid <> ALL (functions) AND proname !~ '^adopted_')
	THEN
		GRANT USAGE, CREATE ON SCHEMA "postrider" TO "postrider_owner";
	ELSE
		IF (SELECT nspowner FROM pg_namespace WHERE oid = schema_oid) <> quote_ident(role)::regrole THEN
			ALTER SCHEMA "postrider" OWNER TO "postrider_owner";
		END IF;
		REVOKE ALL ON SCHEMA "postrider" FROM PUBLIC, "postrider_writer", "postrider_relay", "postrider_viewer", "postrider_operator", "postrider_consumer";
	END IF;
	FOR one IN
		SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END AS kind, oid::regclass::text AS name, relowner AS owner FROM pg_class
			WHERE relnamespace = schema_oid AND relkind IN ('r', 'p', 'v', 'S') AND relname = ANY (relations)
		UNION ALL SELECT 'ROUTINE', oid::regprocedure::text, proowner FROM pg_proc WHERE oid = ANY (functions)
		UNION ALL SELECT 'DOMAIN', oid::regtype::text, typowner FROM pg_type
			WHERE typnamespace = schema_oid AND typtype = 'd' AND (typname::text ~ '^(message_(time|topic|type|headers|payload)|split_into_[0-9]+_shards)$'
				OR oid IN (SELECT atttypid FROM pg_attribute WHERE attrelid = '"postrider".log_0'::regclass AND attname = 'key'))
		ORDER BY kind DESC -- a column's sequence changes its owner with the table
	LOOP
		IF one.owner <> quote_ident(role)::regrole AND (one.kind <> 'SEQUENCE' OR one.name ~ '(capture_last|wake_budget)"*$') THEN
			EXECUTE format('ALTER %s %s OWNER TO %I', one.kind, one.name, role);
		END IF;
		IF one.kind <> 'DOMAIN' THEN
			EXECUTE format('REVOKE ALL ON %s %s FROM PUBLIC, %s', one.kind, one.name, '"postrider_writer", "postrider_relay", "postrider_viewer", "postrider_operator", "postrider_consumer"');
		END IF;
	END LOOP;
END
$roles$;

GRANT USAGE ON SCHEMA "postrider" TO "postrider_writer", "postrider_relay", "postrider_viewer", "postrider_operator", "postrider_consumer";

-- These need no grant of their own: they read and write nothing without the privileges of a writer or a consumer.
GRANT EXECUTE ON FUNCTION "postrider".checked_payload(bytea, text),
	"postrider".enqueue_message(text, bytea, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, bytea, text, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, json, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, json, text, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, jsonb, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, jsonb, text, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, text, anyelement, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_message(text, text, text, text, anycompatible, text, timestamptz, timestamptz, uuid),
	"postrider".enqueued(),
	"postrider".inbox_forget(text, interval),
	"postrider".inbox_record(text, uuid) TO PUBLIC;

-- An application enqueues. It reads no message and chooses no number.
GRANT EXECUTE ON FUNCTION "postrider".enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_text(text, json, text, text, json, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_text(text, jsonb, text, text, json, text, timestamptz, timestamptz, uuid),
	"postrider".enqueue_text(text, text, text, text, json, text, timestamptz, timestamptz, uuid),
	"postrider".lock_keys(text[]),
	"postrider".shard_of(text) TO "postrider_writer";
GRANT INSERT (id, topic, key, type, payload, content_type, headers, not_before, expires) ON "postrider".log_0, "postrider".log_1 TO "postrider_writer";
GRANT USAGE ON SEQUENCE "postrider".log_0_seq, "postrider".log_1_seq TO "postrider_writer";

-- An application schedules and cancels timers, and reads none. The functions for PUBLIC need the writer's.
GRANT EXECUTE ON FUNCTION "postrider".schedule_bytes(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid, timestamptz), "postrider".cancel(text, text, text) TO "postrider_writer";
GRANT EXECUTE ON FUNCTION "postrider".schedule(text, bytea, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, bytea, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, json, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, json, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, jsonb, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, jsonb, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, text, anyelement, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".schedule(text, text, text, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid),
	"postrider".scheduled(), "postrider".cancel(text, anyelement, text) TO PUBLIC;
-- A relay fires due timers, and enqueues the runs of schedules. It can enqueue nothing else.
GRANT EXECUTE ON FUNCTION "postrider".await_timer(timestamptz, timestamptz, timestamptz),
	"postrider".cron_enqueue(text, text, timestamptz, uuid),
	"postrider".fire_timers(timestamptz, timestamptz, integer, bigint, interval),
	"postrider".next_timer(timestamptz, timestamptz) TO "postrider_relay";
GRANT SELECT ON "postrider".timer TO "postrider_relay";
GRANT SELECT, INSERT, UPDATE ON "postrider".cron TO "postrider_relay";
GRANT DELETE ON "postrider".timer TO "postrider_operator";

-- An application may capture the tables that it owns. An operator backfills them.
GRANT EXECUTE ON FUNCTION "postrider".capture(regclass, text, text[]),
	"postrider".capture_check(regclass, text, text[]),
	"postrider".capture_drop(text, text),
	"postrider".capture_functions(regclass, text, jsonb),
	"postrider".capture_name(text),
	"postrider".capture_watch(text, jsonb),
	"postrider".uncapture(regclass),
	"postrider".uncapture(text) TO "postrider_writer";
GRANT EXECUTE ON FUNCTION "postrider".capture_list() TO PUBLIC;
GRANT INSERT, UPDATE, DELETE ON "postrider".backfill TO "postrider_operator";

-- These change only what their caller owns, and its own lastval().
GRANT EXECUTE ON FUNCTION "postrider".capture_lastval(bigint),
	"postrider".capture_trigger(text, jsonb),
	"postrider".capture_upgrade() TO PUBLIC;
GRANT SELECT ON SEQUENCE "postrider".capture_last TO PUBLIC;

-- This writes nothing without the privileges of a consumer.
GRANT EXECUTE ON FUNCTION "postrider".inbox_claim(text, uuid[]) TO PUBLIC;
-- For relays that sleep until a commit wakes them. These allow no more than NOTIFY, and show nothing without a relay's privileges.
GRANT SELECT, UPDATE ON SEQUENCE "postrider".wake_budget TO PUBLIC;
GRANT EXECUTE ON FUNCTION "postrider".idle_state(boolean) TO PUBLIC;
-- This changes only what its caller owns. The trigger that it adds runs as the owner, and needs no grant.
GRANT EXECUTE ON FUNCTION "postrider".commit_install(interval, interval) TO PUBLIC;

-- A relay reads the log, keeps its own state, and deletes what is old. To hear of
-- messages by the write-ahead log as well, which is up to you, it needs the attribute
-- REPLICATION, which no role hands on and which this does not give, since whoever has
-- it may copy the whole server where pg_hba.conf lets it; and a publication. Both by
-- a superuser; or the publication by a member of the owner, if that may CREATE in the database:
--   ALTER ROLE relay REPLICATION; -- the one that logs in
--   CREATE PUBLICATION "postrider" FOR TABLE "postrider".log_0, "postrider".log_1 WITH (publish = 'insert');
GRANT SELECT, DELETE ON "postrider".log_0, "postrider".log_1 TO "postrider_relay";
GRANT SELECT, INSERT, UPDATE ON "postrider".cursor, "postrider".retention, "postrider".receipt TO "postrider_relay";
GRANT SELECT, INSERT, UPDATE, DELETE ON "postrider".gap, "postrider".mark, "postrider".parked, "postrider".member, "postrider".fleet TO "postrider_relay";
GRANT SELECT ON "postrider".meta, "postrider".route TO "postrider_relay";
GRANT SELECT ON SEQUENCE "postrider".log_0_seq, "postrider".log_1_seq TO "postrider_relay";
GRANT USAGE ON SEQUENCE "postrider".parked_arrival_seq TO "postrider_relay";
GRANT EXECUTE ON FUNCTION "postrider".takes_topic(text[], text) TO "postrider_relay";

-- A viewer looks at everything: status, list, show, audit, and the tables.
GRANT SELECT ON "postrider".cursor, "postrider".gap, "postrider".mark, "postrider".parked, "postrider".retention, "postrider".member, "postrider".fleet, "postrider".route, "postrider".audit, "postrider".audit_part, "postrider".receipt, "postrider".inbox, "postrider".messages, "postrider".timer, "postrider".backfill, "postrider".cron, "postrider".log_0, "postrider".log_1, "postrider".meta TO "postrider_viewer", "postrider_operator";
GRANT SELECT ON SEQUENCE "postrider".log_0_seq, "postrider".log_1_seq, "postrider".parked_arrival_seq, "postrider".audit_id_seq TO "postrider_viewer", "postrider_operator";
GRANT EXECUTE ON FUNCTION "postrider".shard_of(text),
	"postrider".takes_topic(text[], text) TO "postrider_viewer", "postrider_operator";

-- An operator also acts on messages and routes, each time with a record of it.
GRANT INSERT, UPDATE (state, due_at, attempts, expires, changed_at, headers, payload), DELETE ON "postrider".parked TO "postrider_operator";
GRANT USAGE ON SEQUENCE "postrider".parked_arrival_seq TO "postrider_operator";
GRANT INSERT, UPDATE, DELETE ON "postrider".route TO "postrider_operator";
GRANT UPDATE (pos, unsettled, token, lease_until, seen, coverage), DELETE ON "postrider".cursor TO "postrider_operator";
GRANT INSERT, UPDATE (coverage) ON "postrider".retention TO "postrider_operator";
GRANT DELETE ON "postrider".gap, "postrider".mark TO "postrider_operator";
GRANT INSERT (who, action, route, filter, count, note), UPDATE (count) ON "postrider".audit TO "postrider_operator";
GRANT INSERT ON "postrider".audit_part TO "postrider_operator";

-- An operator erases messages, with their errors and the audit's filters about them.
GRANT UPDATE (xid, not_before, expires, key, content_type, headers, payload) ON "postrider".log_0, "postrider".log_1 TO "postrider_operator";
GRANT UPDATE (closes, error, key, content_type, error_class, history) ON "postrider".parked TO "postrider_operator";
GRANT UPDATE (filter, note) ON "postrider".audit TO "postrider_operator";
GRANT UPDATE (erased_at) ON "postrider".member TO "postrider_operator";
GRANT DELETE ON "postrider".receipt TO "postrider_operator";

-- Shards that postrider reshard has added get the privileges of the first one.
DO $roles$
DECLARE
	schema_oid oid   := '"postrider"'::regnamespace;
	counts     int[] := ARRAY(SELECT split_part(typname, '_', 3)::int FROM pg_type WHERE typnamespace = schema_oid AND typname ~ '^split_into_[0-9]+_shards$' ORDER BY 1);
	statement  text;
BEGIN
	FOR statement IN
		SELECT format('GRANT %s %s ON %s.%s TO %s', a.privilege_type, granted.columns, '"postrider"', replace(c.relname, '0', shard::text), a.grantee::regrole)
		FROM generate_series(2, counts[cardinality(counts)] - 1) AS shard, pg_class AS c,
			LATERAL (SELECT '', relacl UNION ALL SELECT format('(%I)', attname), attacl FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) AS granted (columns, acl),
			aclexplode(granted.acl) AS a
		WHERE c.relnamespace = schema_oid AND c.relname IN ('log_0', 'log_0_seq')
			AND pg_get_userbyid(a.grantee)::text IN ('postrider_writer', 'postrider_relay', 'postrider_viewer', 'postrider_operator', 'postrider_consumer')
	LOOP
		EXECUTE statement;
	END LOOP;
END
$roles$;

-- A consumer that keeps its inbox here.
GRANT SELECT, INSERT, DELETE ON "postrider".inbox TO "postrider_consumer";

-- The trigger of an adopted table enqueues with the rights of the role that created it.
-- Relays write the table's status column, and status and doctor look at it.
DO $roles$
DECLARE
	one record;
BEGIN
	FOR one IN
		SELECT format('%s.%s', pronamespace::regnamespace, left(proname, -length('trigger'))) AS prefix, proowner::regrole AS owner FROM pg_proc
			WHERE pronamespace = '"postrider"'::regnamespace AND proname::text ~ '^adopted_[a-z0-9_]+_trigger$'
	LOOP
		CONTINUE WHEN to_regclass(one.prefix || 'refused') IS NULL; -- an application's function
		IF NOT has_function_privilege(one.owner, '"postrider".enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)', 'EXECUTE') THEN
			EXECUTE format('GRANT %I TO %s', 'postrider_writer', one.owner);
		END IF;
		IF to_regproc(one.prefix || 'mark') IS NOT NULL THEN
			EXECUTE format('GRANT EXECUTE ON FUNCTION %smark TO %I', one.prefix, 'postrider_relay');
		END IF;
		EXECUTE format('GRANT SELECT ON %1$srefused TO %2$I, %3$I, %4$I; GRANT EXECUTE ON FUNCTION %1$sattached TO %2$I, %3$I, %4$I',
			one.prefix, 'postrider_relay', 'postrider_viewer', 'postrider_operator');
	END LOOP;
END
$roles$;

-- What a later migration adds can be read until this is run again.
ALTER DEFAULT PRIVILEGES FOR ROLE "postrider_owner" IN SCHEMA "postrider" GRANT SELECT ON TABLES TO "postrider_relay", "postrider_viewer", "postrider_operator";
ALTER DEFAULT PRIVILEGES FOR ROLE "postrider_owner" IN SCHEMA "postrider" GRANT SELECT ON SEQUENCES TO "postrider_relay", "postrider_viewer", "postrider_operator";
ALTER DEFAULT PRIVILEGES FOR ROLE "postrider_owner" REVOKE ALL ON ROUTINES FROM PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE "postrider_owner" REVOKE ALL ON TYPES FROM PUBLIC;
COMMIT;
