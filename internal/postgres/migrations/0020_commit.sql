-- postrider:compatible_from 17
--
-- A deferred trigger on each message table orders a key's messages by their commits, and wakes sleeping relays.
-- One on the table of timers wakes them for a timer that is due soon.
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
--
-- Each setting prevents a plan that is made for an empty table, is made again for each call, or is slow to start.
-- The queries have no join, so that no plan can be quadratic.
CREATE OR REPLACE FUNCTION {{.Schema}}.commit_order(log name, mine bigint, own xid8) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
SET plan_cache_mode = force_generic_plan SET max_parallel_workers_per_gather = 0 AS $order$
DECLARE
	stale  bigint[];
	fresh  bigint[];
	before bigint;
BEGIN
	-- A restore inserts rows with the xid of another server. Their xmin shows that they are no commits of others.
	CASE log
{{- range .Shards}}
	WHEN 'log_{{.}}' THEN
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
END
$order$;

-- This runs for each message and timer when its transaction commits, and never fails. It runs as its owner, because a producer
-- may not read messages. Each name has its schema, because setting a search_path would slow every commit.
--
-- The server prepares each expression anew in each transaction. So the first block finds out with few of them that
-- there is nothing to do, which is true of nearly every commit.
CREATE OR REPLACE FUNCTION {{.Schema}}.commit_trigger() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET enable_seqscan = off AS $commit$
DECLARE
	checked pg_catalog.text;
	tail    pg_catalog.int8;
BEGIN
	-- An earlier call may have checked this number. So a transaction's work is linear in its messages.
	IF pg_catalog.current_setting('postrider.checked', true) OPERATOR(pg_catalog.=) 'on' THEN
		checked := pg_catalog.current_setting(pg_catalog.concat('postrider.checked_', TG_RELID), true);
		IF checked OPERATOR(pg_catalog.<>) '' THEN -- never for a timer, which has no number
			IF NEW.seq OPERATOR(pg_catalog.<@) checked::pg_catalog.int8range THEN
				RETURN NULL;
			END IF;
		END IF;
	END IF;

	BEGIN
		-- A TRUNCATE that includes a captured table enqueues first. At commit, the server would look for those rows in vain.
		IF TG_OP OPERATOR(pg_catalog.=) 'TRUNCATE' THEN
			SET CONSTRAINTS {{.Schema}}.commit_order IMMEDIATE;
			RETURN NULL;
		END IF;
		-- Look for a later message of this transaction, or with this key. With OR, the planner would expect a long scan,
		-- and plan each call again. A restored row has the xid of another server. A serializable transaction must take no
		-- predicate lock.
		CASE
{{- range .Shards}}
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_{{.}}' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('{{$.SchemaLiteral}}.log_{{.}}_seq') THEN
				PERFORM FROM {{$.Schema}}.log_{{.}} WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
{{- end}}
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'timer' THEN
			-- The polls of a sleeping relay find a later one in time; see idle_state.
			IF NEW.not_before OPERATOR(pg_catalog.>) (pg_catalog.clock_timestamp() OPERATOR(pg_catalog.+) interval '2 s') THEN
				RETURN NULL;
			END IF;
		END CASE;
		IF NOT FOUND AND (pg_catalog.pg_sequence_last_value('{{.SchemaLiteral}}.wake_budget') OPERATOR(pg_catalog.>) 0) IS NOT TRUE THEN
			RETURN NULL;
		END IF;
	EXCEPTION WHEN OTHERS THEN
		NULL; -- one of the next blocks meets the error again, and the other still works
	END;

	-- A sleeping relay has set the budget. One commit uses it up, so the next ones do not wait for the lock that
	-- notifying commits share. A transaction that has notified cannot be prepared, and cannot commit if the queue is
	-- full (PostgreSQL documentation, "NOTIFY"). It would also keep that lock while it waits for a synchronous standby.
	BEGIN
		IF pg_catalog.pg_sequence_last_value('{{.SchemaLiteral}}.wake_budget') OPERATOR(pg_catalog.>) 0 THEN
			PERFORM pg_catalog.setval('{{.SchemaLiteral}}.wake_budget', 0);
			PERFORM pg_catalog.pg_notify('postrider_wake', {{.SchemaText}})
			WHERE pg_catalog.current_setting('max_prepared_transactions') OPERATOR(pg_catalog.=) '0'
				AND pg_catalog.current_setting('synchronous_standby_names') OPERATOR(pg_catalog.=) ''
				AND pg_catalog.pg_notification_queue_usage() OPERATOR(pg_catalog.<=) 0.5;
			-- The commit may wait for the flush of another one that notifies. A short limit must not fail it.
			PERFORM pg_catalog.set_config('lock_timeout', '1s', true)
			FROM pg_catalog.date_part('epoch', pg_catalog.current_setting('lock_timeout')::pg_catalog.interval) AS seconds
			WHERE FOUND AND seconds OPERATOR(pg_catalog.>) 0 AND seconds OPERATOR(pg_catalog.<) 1;
		END IF;
	EXCEPTION WHEN OTHERS THEN
		NULL; -- relays also poll
	END;
	IF TG_TABLE_NAME OPERATOR(pg_catalog.=) 'timer' THEN
		RETURN NULL;
	END IF;

	BEGIN
		tail := pg_catalog.pg_sequence_last_value(pg_catalog.concat('{{.SchemaLiteral}}.', TG_TABLE_NAME, '_seq')::pg_catalog.regclass);
		-- A transaction with one snapshot can see nothing that was committed after its messages got their numbers.
		IF NEW.seq OPERATOR(pg_catalog.<) tail AND pg_catalog.starts_with(pg_catalog.current_setting('transaction_isolation'), 'read') THEN
			PERFORM {{.Schema}}.commit_order(TG_TABLE_NAME, NEW.seq, pg_catalog.pg_current_xact_id());
		END IF;
	EXCEPTION WHEN OTHERS THEN
		RAISE WARNING 'messages keep the order of their enqueue calls: %', SQLERRM USING HINT = 'Run "postrider doctor".';
	END;
	IF NEW.seq OPERATOR(pg_catalog.>) tail THEN -- a restore has chosen the number
		RETURN NULL;
	END IF;
	PERFORM pg_catalog.set_config('postrider.checked', 'on', true),
		pg_catalog.set_config(pg_catalog.concat('postrider.checked_', TG_RELID), pg_catalog.int8range(NEW.seq, tail, '[]')::pg_catalog.text, true);
	RETURN NULL;
END
$commit$;
REVOKE ALL ON FUNCTION {{.Schema}}.commit_order(name, bigint, xid8), {{.Schema}}.commit_trigger() FROM PUBLIC;

-- Adds one missing trigger, and returns false if nothing was missing. Call it until then, each time in a new
-- transaction: under load, nobody gets the locks of all message tables at once. Each state in between is safe.
--
-- The transaction of a migration keeps its locks, so there one call does everything. It keeps trying for as long as
-- patience, and each attempt holds producers up for at most max_pause.
CREATE OR REPLACE FUNCTION {{.Schema}}.commit_install(patience interval DEFAULT '30 s', max_pause interval DEFAULT '500 ms') RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = 0 AS $install$
DECLARE
	budget  CONSTANT regclass := '{{.SchemaLiteral}}.wake_budget';
	timers  CONSTANT regclass := '{{.SchemaLiteral}}.timer';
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
	-- The timers come first, so that all is done once the message tables have their triggers.
	tables := ARRAY(SELECT relation FROM (
			SELECT -1, timers UNION ALL SELECT shard, to_regclass('{{.SchemaLiteral}}.log_' || shard) FROM generate_series(0, {{len .Shards}} - 1) AS shard
		) AS wanted (place, relation)
		WHERE relation IS NOT NULL AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relation AND tgname IN ('commit_order', 'commit_wake'))
		ORDER BY place LIMIT CASE WHEN NOT at_once THEN 1 END);
	-- No WHEN: the server would parse it for each INSERT, which costs as much as the call.
	steps := ARRAY(SELECT concat('LOCK TABLE ', relation, ' IN SHARE ROW EXCLUSIVE MODE', CASE WHEN relation <> tables[1] THEN ' NOWAIT' END,
		CASE WHEN relation = timers THEN '; CREATE CONSTRAINT TRIGGER commit_wake AFTER INSERT OR UPDATE ON '
		ELSE concat('; CREATE OR REPLACE TRIGGER commit_truncate BEFORE TRUNCATE ON ', relation, ' EXECUTE FUNCTION {{.SchemaLiteral}}.commit_trigger()',
			'; CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON ') END,
		relation, ' DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION {{.SchemaLiteral}}.commit_trigger()') FROM unnest(tables) AS relation);
	-- Monitors take a sequence near its maximum for exhausted. A producer that waits for this lock has that of a
	-- table, so it comes last.
	IF (at_once OR steps = '{}') AND (SELECT seqmax = 16 FROM pg_sequence WHERE seqrelid = budget) THEN
		steps := steps || concat('ALTER SEQUENCE ', budget, ' NO MAXVALUE');
	END IF;
	IF steps = '{}' THEN
		RETURN false;
	END IF;

	-- A producer that has waited for the previous table must not wait for this one, too.
	IF NOT at_once AND EXISTS (SELECT FROM pg_locks WHERE relation = tables[1] AND mode = 'RowExclusiveLock'
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
	THEN
		PERFORM pg_sleep(0.5);
	END IF;
	PERFORM set_config('role', pg_get_userbyid(relowner), true) FROM pg_class
	WHERE oid = coalesce(tables[1], budget) AND NOT pg_has_role(relowner, 'USAGE') AND pg_has_role(session_user, relowner, 'MEMBER');
	LOOP
		-- A producer that waits for one table may keep another. With several tables most attempts meet one, so most are short.
		wait := max_pause * CASE WHEN at_once AND retry THEN power(random(), 4) ELSE 1 END;
		BEGIN
			-- This lock blocks no producer, so it can wait for as long as it takes to cancel an autovacuum.
			SET LOCAL lock_timeout = '3s';
			IF tables <> '{}' THEN
				EXECUTE concat('LOCK TABLE ', array_to_string(tables, ', '), ' IN SHARE UPDATE EXCLUSIVE MODE');
			END IF;
			until := clock_timestamp() + wait;
			PERFORM set_config('lock_timeout', ceil(1000 * extract(epoch FROM wait) + 1)::text, true);
			-- Only the first step queues for its lock. A later one would risk a deadlock, for which the server may end a producer.
			FOREACH step IN ARRAY steps LOOP
				LOOP
					BEGIN
						EXECUTE step;
						EXIT;
					EXCEPTION WHEN lock_not_available THEN
						IF clock_timestamp() >= until THEN
							RAISE;
						END IF;
						PERFORM pg_sleep(0.002);
					END;
				END LOOP;
				SET LOCAL lock_timeout = 1;
			END LOOP;
			EXIT;
		EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
			IF clock_timestamp() >= began + patience THEN
				RAISE lock_not_available USING MESSAGE = 'lock timeout: open transactions use the message tables',
					HINT = 'Run "postrider migrate up", which locks one table at a time, and then this migration again. '
						|| 'If long transactions always overlap, first repeat this until it returns false: '
						|| 'SELECT {{.SchemaLiteral}}.commit_install(max_pause => ''10 s'')';
			END IF;
		END;
		PERFORM pg_sleep_for(2 * wait);
		retry := true;
	END LOOP;
	PERFORM set_config('role', caller, true);
	RETURN true;
END
$install$;

-- Everybody may call it, so that earlier grants still suffice. It changes only what its caller owns.
GRANT EXECUTE ON FUNCTION {{.Schema}}.commit_install(interval, interval) TO PUBLIC;
