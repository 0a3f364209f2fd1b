-- postrider:compatible_from 17
--
-- A deferred trigger on each message table orders a key's messages by their commits, and wakes sleeping relays.
-- This migration locks no table, and can run again. It only defines the functions: commit_install adds the triggers.

-- Until now, a check of this domain woke relays. Its owner may be another role, if it never had the check.
DO $check$
BEGIN
	IF EXISTS (SELECT FROM pg_catalog.pg_constraint
		WHERE contypid = '{{.SchemaLiteral}}.message_topic'::pg_catalog.regtype AND conname = 'wake_relays')
	THEN
		ALTER DOMAIN {{.Schema}}.message_topic DROP CONSTRAINT wake_relays;
	END IF;
END
$check$;

-- Looks at this transaction's messages in one table, from the number mine on. If another transaction has committed
-- one of their keys with a higher number, they get new numbers. To a relay, the old ones look like a rollback.
-- It returns true if it has checked more than the first message, which has the key first_key.
--
-- Each setting prevents a plan that is made for an empty table, is made again for each call, or is slow to start.
-- The queries have no join, so that no plan can be quadratic.
CREATE OR REPLACE FUNCTION {{.Schema}}.commit_order(log name, mine bigint, first_key text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
SET plan_cache_mode = force_generic_plan SET max_parallel_workers_per_gather = 0 AS $order$
DECLARE
	own    xid8;
	stale  bigint[];
	fresh  bigint[];
	before bigint;
BEGIN
	-- A restore inserts rows with the xid of another server. Their xmin shows that they are no commits of others.
	CASE log
{{- range .Shards}}
	WHEN 'log_{{.}}' THEN
		SELECT xid INTO own FROM {{$.Schema}}.log_{{.}} WHERE seq > mine AND (xid = pg_current_xact_id() OR key = first_key) LIMIT 1;
		IF NOT FOUND THEN
			RETURN false;
		END IF;
		own := pg_current_xact_id();
		IF EXISTS (SELECT FROM {{$.Schema}}.log_{{.}} WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM {{$.Schema}}.log_{{.}}
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
{{- end}}
	END CASE;
	IF stale <> '{}' THEN
		BEGIN
			before := lastval(); -- capture and adopt promise to keep it
		EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
			NULL;
		END;
		fresh := ARRAY(SELECT nextval(concat('{{.SchemaLiteral}}.', log, '_seq')) FROM unnest(stale));
		PERFORM {{.Schema}}.capture_lastval(before);
		-- A stream has the rows with their old numbers. This notice precedes the commit, and makes relays poll until
		-- they have all numbers that were drawn before it.
		IF current_setting('wal_level') = 'logical' OR current_setting('server_version_num')::int >= 190000 THEN
			PERFORM pg_logical_emit_message(false, 'postrider topics', {{.SchemaText}}::text);
		END IF;
		-- enqueued() relies on created_at growing with the number.
		EXECUTE concat('UPDATE {{.SchemaLiteral}}.', log, ' SET seq = $2[width_bucket(seq, $1)], created_at = clock_timestamp() WHERE seq = ANY ($1)')
			USING stale, fresh;
	END IF;
	RETURN true;
END
$order$;

-- This runs for each message when its transaction commits, and never fails. It runs as its owner, because a producer
-- may not read messages. Each name has its schema, because setting a search_path would slow every commit.
CREATE OR REPLACE FUNCTION {{.Schema}}.commit_trigger() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $commit$
DECLARE
	tail    pg_catalog.int8;
	checked pg_catalog.text;
BEGIN
	-- The numbers that an earlier call has checked. So a transaction's work is linear in its messages.
	checked := pg_catalog.current_setting(pg_catalog.concat('postrider.checked_', TG_RELID), true);
	IF checked OPERATOR(pg_catalog.<>) '' THEN
		IF NEW.seq OPERATOR(pg_catalog.<@) checked::pg_catalog.int8range THEN
			RETURN NULL;
		END IF;
	END IF;

	-- A sleeping relay has set the budget. One commit uses it up, so the next ones do not wait for the lock that
	-- notifying commits share. A transaction that has notified cannot be prepared, and cannot commit if the queue is
	-- full (PostgreSQL documentation, "NOTIFY"). It would also keep that lock while it waits for a synchronous standby.
	BEGIN
		IF pg_catalog.pg_sequence_last_value('{{.SchemaLiteral}}.wake_budget') OPERATOR(pg_catalog.>) 0 THEN
			PERFORM pg_catalog.setval('{{.SchemaLiteral}}.wake_budget', 0);
			PERFORM pg_catalog.pg_notify('postrider_wake', {{.SchemaText}}), pg_catalog.set_config('lock_timeout', '0', true)
			WHERE pg_catalog.current_setting('max_prepared_transactions') OPERATOR(pg_catalog.=) '0'
				AND pg_catalog.current_setting('synchronous_standby_names') OPERATOR(pg_catalog.=) ''
				AND pg_catalog.pg_notification_queue_usage() OPERATOR(pg_catalog.<=) 0.5;
		END IF;
	EXCEPTION WHEN OTHERS THEN
		NULL; -- relays also poll
	END;

	BEGIN
		tail := pg_catalog.pg_sequence_last_value(pg_catalog.concat('{{.SchemaLiteral}}.', TG_TABLE_NAME, '_seq')::pg_catalog.regclass);
		IF NEW.seq OPERATOR(pg_catalog.>=) tail THEN
			RETURN NULL;
		END IF;
		-- A transaction with one snapshot can see nothing that was committed after its messages got their numbers.
		IF NEW.key OPERATOR(pg_catalog.=) '' OR NEW.xid OPERATOR(pg_catalog.<>) pg_catalog.pg_current_xact_id()
			OR NOT pg_catalog.starts_with(pg_catalog.current_setting('transaction_isolation'), 'read')
		THEN
			RETURN NULL;
		END IF;
		IF NOT {{.Schema}}.commit_order(TG_TABLE_NAME, NEW.seq, NEW.key::pg_catalog.text) THEN
			RETURN NULL;
		END IF;
	EXCEPTION WHEN OTHERS THEN
		RAISE WARNING 'messages keep the order of their enqueue calls: %', SQLERRM USING HINT = 'Run "postrider doctor".';
	END;
	checked := pg_catalog.set_config(pg_catalog.concat('postrider.checked_', TG_RELID), pg_catalog.int8range(NEW.seq, tail, '[]')::pg_catalog.text, true);
	RETURN NULL;
END
$commit$;
REVOKE ALL ON FUNCTION {{.Schema}}.commit_order(name, bigint, text), {{.Schema}}.commit_trigger() FROM PUBLIC;

-- Adds one missing trigger, and returns false if nothing was missing. Call it until then, each time in a new
-- transaction: under load, nobody gets the locks of all message tables at once. Each state in between is safe.
--
-- The transaction of a migration keeps its locks, so there one call does everything.
CREATE OR REPLACE FUNCTION {{.Schema}}.commit_install(patience interval DEFAULT '30 seconds') RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = 0 AS $install$
DECLARE
	budget  CONSTANT regclass := '{{.SchemaLiteral}}.wake_budget';
	at_once CONSTANT boolean := coalesce(current_setting('postrider.migrating', true) = 'on', false);
	caller  CONSTANT text := current_setting('role');
	began   CONSTANT timestamptz := clock_timestamp();
	tables  regclass[];
	retry   boolean := false;
	steps   text[];
	step    text;
	wait    interval;
	until   timestamptz;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('postrider migrate ' || {{.SchemaText}}, 0));
	tables := ARRAY(SELECT log FROM generate_series(0, {{len .Shards}} - 1) AS shard, to_regclass('{{.SchemaLiteral}}.log_' || shard) AS log
		WHERE log IS NOT NULL AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = log AND tgname = 'commit_order')
		ORDER BY shard LIMIT CASE WHEN NOT at_once THEN 1 END);
	-- No WHEN: the server would parse it for each INSERT, which costs as much as the call.
	steps := ARRAY(SELECT concat('CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON ', log,
		' DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION {{.SchemaLiteral}}.commit_trigger()') FROM unnest(tables) AS log);
	-- Monitors take a sequence near its maximum for exhausted. A producer that waits for this lock has that of a
	-- table, so it comes last.
	IF (at_once OR steps = '{}') AND (SELECT seqmax = 16 FROM pg_sequence WHERE seqrelid = budget) THEN
		steps := steps || concat('ALTER SEQUENCE ', budget, ' NO MAXVALUE');
	END IF;
	IF steps = '{}' THEN
		RETURN false;
	END IF;

	PERFORM set_config('role', pg_get_userbyid(relowner), true) FROM pg_class
	WHERE oid = coalesce(tables[1], budget) AND NOT pg_has_role(relowner, 'USAGE') AND pg_has_role(session_user, relowner, 'MEMBER');
	LOOP
		-- Producers queue behind an attempt. It gives way before the server looks for a deadlock, which would end one of
		-- them. With several tables most attempts meet such a deadlock, so most are short.
		wait := interval '500 ms' * CASE WHEN at_once AND retry THEN power(random(), 4) ELSE 1 END;
		BEGIN
			-- This lock blocks no producer, so it can wait for as long as it takes to cancel an autovacuum.
			SET LOCAL lock_timeout = '3s';
			IF tables <> '{}' THEN
				EXECUTE concat('LOCK TABLE ', array_to_string(tables, ', '), ' IN SHARE UPDATE EXCLUSIVE MODE');
			END IF;
			until := clock_timestamp() + wait;
			FOREACH step IN ARRAY steps LOOP
				PERFORM set_config('lock_timeout', greatest(1, ceil(1000 * extract(epoch FROM until - clock_timestamp())))::text, true);
				EXECUTE step;
			END LOOP;
			EXIT;
		EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
			IF clock_timestamp() >= began + patience THEN
				RAISE lock_not_available USING MESSAGE = 'lock timeout: open transactions use the message tables',
					HINT = 'Run "postrider migrate up", which locks one table at a time. Then run this migration again.';
			END IF;
		END;
		PERFORM pg_sleep_for(wait);
		retry := true;
	END LOOP;
	PERFORM set_config('role', caller, true);
	RETURN true;
END
$install$;

-- Everybody may call it, so that earlier grants still suffice. It changes only what its caller owns.
GRANT EXECUTE ON FUNCTION {{.Schema}}.commit_install(interval) TO PUBLIC;
