-- postrider:compatible_from 1
--
-- This migration adds a table and functions. It locks no existing table.

-- Messages that can be replaced or cancelled until they are due. not_before is the due time, which
-- latest has already limited. A timer that could not fire has an error, and is tried again at retry_at.
CREATE TABLE {{.Schema}}.timer (
	id           uuid        NOT NULL,
	created_at   timestamptz NOT NULL DEFAULT pg_catalog.clock_timestamp(), -- when it was last scheduled
	not_before   {{.Schema}}.message_time NOT NULL,
	latest       {{.Schema}}.message_time,
	expires      {{.Schema}}.message_time,
	retry_at     timestamptz,
	key          {{.Schema}}.key_of_{{len .Shards}}_shards COLLATE "C" NOT NULL,
	topic        {{.Schema}}.message_topic COLLATE "C" NOT NULL,
	type         {{.Schema}}.message_type  COLLATE "C" NOT NULL DEFAULT '',
	content_type {{.Schema}}.message_type NOT NULL DEFAULT 'application/json',
	error        text,
	headers      {{.Schema}}.message_headers,
	payload      {{.Schema}}.message_payload NOT NULL,
	PRIMARY KEY (key, topic, type)
) WITH (vacuum_truncate = off, toast.vacuum_truncate = off, autovacuum_vacuum_scale_factor = 0.05);
CREATE INDEX timer_due ON {{.Schema}}.timer ((coalesce(retry_at, not_before::timestamptz)), created_at);
CREATE INDEX timer_broken ON {{.Schema}}.timer (retry_at) WHERE error IS NOT NULL;

-- Creates a timer in the caller's transaction, or replaces the waiting one, and returns its id. A
-- writer may not read the table, so this runs as its owner. It refuses what enqueue refuses.
CREATE FUNCTION {{.Schema}}.schedule_bytes(
	topic        text,
	payload      bytea,
	key          text,
	type         text        DEFAULT '',
	headers      json        DEFAULT NULL,
	content_type text        DEFAULT 'application/json',
	not_before   timestamptz DEFAULT NULL,
	expires      timestamptz DEFAULT NULL,
	id           uuid        DEFAULT pg_catalog.gen_random_uuid(),
	latest       timestamptz DEFAULT NULL
) RETURNS uuid LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $schedule$
#variable_conflict use_variable
DECLARE
	given text;
	size  bigint;
BEGIN
	IF coalesce(octet_length(key), 0) = 0 THEN
		RAISE 'a timer needs a key' USING ERRCODE = 'check_violation', COLUMN = 'key',
			HINT = 'Give one, such as the order''s id. The timer is replaced and cancelled by it.';
	ELSIF not_before IS NULL THEN
		RAISE 'a timer needs not_before' USING ERRCODE = 'not_null_violation', COLUMN = 'not_before',
			HINT = 'Give the time at which it is due.';
	END IF;
	-- These are the checks of enqueue, which explains them. A shared function would slow enqueue down.
	IF headers IS NULL THEN
		NULL;
	ELSIF (CASE
		WHEN json_typeof(headers) <> 'object' THEN false
		WHEN octet_length(headers::text) > 2048 OR strpos(headers::text, 'u00') > 0 THEN true
		ELSE cardinality(string_to_array(headers::text, '"')) <> cardinality(string_to_array(headers::jsonb::text, '"'))
	END) THEN
		given := replace(headers::text, E'\\u0000', E'\\u0001');
		IF octet_length(given) > 1048576 THEN
			size := (SELECT sum(octet_length(h.key) + octet_length(coalesce(h.value, 'null'))) FROM json_each_text(given::json) AS h);
			IF size > 1048576 THEN
				RAISE 'headers have % bytes, at most 1048576 are allowed', size USING ERRCODE = 'check_violation', COLUMN = 'headers';
			END IF;
		END IF;
		IF cardinality(ARRAY(SELECT jsonb_object_keys(given::jsonb))) <> cardinality(ARRAY(SELECT json_object_keys(given::json))) THEN
			RAISE 'headers have a name more than once' USING ERRCODE = 'check_violation', COLUMN = 'headers';
		END IF;
	END IF;
	INSERT INTO {{.Schema}}.timer AS t (id, not_before, latest, expires, key, topic, type, content_type, headers, payload)
	VALUES (id, CASE WHEN isfinite(not_before) THEN least(not_before, latest) ELSE not_before END, latest, expires, key, topic, type, content_type, headers, payload)
	ON CONFLICT ON CONSTRAINT timer_pkey DO UPDATE SET
		not_before = least(excluded.not_before, t.latest), latest = least(excluded.latest, t.latest),
		id = excluded.id, created_at = excluded.created_at, expires = excluded.expires, content_type = excluded.content_type,
		headers = excluded.headers, payload = excluded.payload, retry_at = NULL, error = NULL;
	RETURN id;
END
$schedule$;

-- Deletes a timer in the caller's transaction, and returns whether one was waiting.
--
-- DELETE misses a timer that is newer than its snapshot. An INSERT does not: it waits for the
-- transaction that schedules one, and above READ COMMITTED it fails with a serialization error.
CREATE FUNCTION {{.Schema}}.cancel(topic text, key text, type text DEFAULT '') RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET row_security = off SET enable_seqscan = off AS $cancel$
#variable_conflict use_variable
DECLARE
	probe tid;
BEGIN
	IF coalesce(octet_length(key), 0) = 0 THEN
		RAISE 'a timer needs a key' USING ERRCODE = 'check_violation', COLUMN = 'key',
			HINT = 'Give the key with which it was scheduled.';
	END IF;
	type := coalesce(type, '');
	LOOP
		DELETE FROM {{.Schema}}.timer AS t WHERE t.key = key COLLATE "C" AND t.topic = topic COLLATE "C" AND t.type = type COLLATE "C";
		IF FOUND THEN
			RETURN true;
		END IF;
		-- retry_at keeps the dead row out of the range of timer_due that relays read.
		INSERT INTO {{.Schema}}.timer AS t (id, not_before, retry_at, key, topic, type, payload)
		VALUES (gen_random_uuid(), now(), 'infinity', key, topic, type, '')
		ON CONFLICT ON CONSTRAINT timer_pkey DO NOTHING RETURNING t.ctid INTO probe;
		IF FOUND THEN
			DELETE FROM {{.Schema}}.timer AS t WHERE t.ctid = probe;
			RETURN false;
		END IF;
	END LOOP;
END
$cancel$;

-- schedule and cancel for the types that drivers send, like enqueue_message. They run as the caller,
-- because the cast of a caller's own type can run any code. So everybody may call them: they do
-- nothing without the privilege on the two functions above.
{{- range $payload := words "text json jsonb bytea"}}{{range $key := words "text anyelement"}}
{{- $type := "'application/json'"}}{{if eq $payload "bytea"}}{{$type = "'application/octet-stream'"}}{{end}}
CREATE FUNCTION {{$.Schema}}.schedule(
	topic        text,
	payload      {{$payload}},
	key          {{$key}}{{if eq $key "text"}} DEFAULT NULL{{end}},
	type         text          DEFAULT NULL,
	not_before   timestamptz   DEFAULT NULL,
	latest       timestamptz   DEFAULT NULL,
	headers      anycompatible DEFAULT NULL::text,
	content_type text          DEFAULT NULL,
	expires      timestamptz   DEFAULT NULL,
	id           uuid          DEFAULT NULL
) RETURNS uuid LANGUAGE plpgsql VOLATILE AS $schedule$
BEGIN
	content_type := coalesce(content_type, {{$type}});
	RETURN {{$.Schema}}.schedule_bytes(topic,
		{{$.Schema}}.checked_payload({{if eq $payload "bytea"}}payload{{else}}pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'){{end}}, content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$schedule$;
GRANT EXECUTE ON FUNCTION {{$.Schema}}.schedule(text, {{$payload}}, {{$key}}, text, timestamptz, timestamptz, anycompatible, text, timestamptz, uuid) TO PUBLIC;
{{- end}}{{end}}
CREATE FUNCTION {{.Schema}}.cancel(topic text, key anyelement, type text DEFAULT '') RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $cancel$
BEGIN
	RETURN {{.Schema}}.cancel(topic, key::pg_catalog.text, type);
END
$cancel$;
GRANT EXECUTE ON FUNCTION {{.Schema}}.cancel(text, anyelement, text) TO PUBLIC;

-- For tests: the waiting timers that the caller's transaction has scheduled, oldest first. A row that
-- is visible although its transaction is in progress is the caller's own, perhaps from a savepoint.
CREATE FUNCTION {{.Schema}}.scheduled() RETURNS TABLE (
	id uuid, topic text, key text, type text, payload bytea, content_type text, headers json, not_before timestamptz, expires timestamptz, latest timestamptz
) LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $scheduled$
DECLARE
	caller text   := coalesce(nullif(current_setting('role'), 'none'), session_user);
	own    bigint := pg_current_xact_id_if_assigned()::text;
BEGIN
	IF NOT has_function_privilege(caller, format('%I.schedule_bytes', {{.SchemaText}})::regproc, 'EXECUTE') THEN
		RAISE 'permission denied for function scheduled: role % may not schedule', caller
			USING ERRCODE = 'insufficient_privilege', HINT = 'Grant it the writer''s role of "postrider migrate print --roles".';
	END IF;
	IF own IS NULL THEN
		RETURN;
	END IF;
	RETURN QUERY
	SELECT t.id, t.topic::text, t.key::text, t.type::text, t.payload::bytea, t.content_type::text, t.headers::json,
		t.not_before::timestamptz, t.expires::timestamptz, t.latest::timestamptz
	-- xmin has only the low 32 bits of a transaction id.
	FROM {{.Schema}}.timer AS t, LATERAL (SELECT (t.xmin::text::bigint - own) & 4294967295) AS x (after_own)
	WHERE CASE WHEN t.created_at >= transaction_timestamp() AND x.after_own < 2147483648
		THEN pg_xact_status((own + x.after_own)::text::xid8) = 'in progress' END
	ORDER BY t.created_at;
END
$scheduled$;
GRANT EXECUTE ON FUNCTION {{.Schema}}.scheduled TO PUBLIC;

-- For relays: when the first timer from a position in timer_due on is due, and how many pages it took
-- to find that out. They are many while an old snapshot keeps the rows of fired timers.
CREATE FUNCTION {{.Schema}}.next_timer(from_due timestamptz, from_created timestamptz) RETURNS TABLE (due timestamptz, pages bigint)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET row_security = off
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off SET plan_cache_mode = force_generic_plan AS $next$
DECLARE
	heap   regclass := format('%I.timer', {{.SchemaText}});
	btree  regclass := format('%I.timer_due', {{.SchemaText}});
	before bigint   := pg_stat_get_xact_blocks_fetched(heap) + pg_stat_get_xact_blocks_fetched(btree);
BEGIN
	SELECT coalesce(t.retry_at, t.not_before) INTO due FROM {{.Schema}}.timer AS t
	WHERE (coalesce(t.retry_at, t.not_before), t.created_at) >= (from_due, from_created) AND coalesce(t.retry_at, t.not_before) < 'infinity'
	ORDER BY coalesce(t.retry_at, t.not_before), t.created_at LIMIT 1;
	pages := pg_stat_get_xact_blocks_fetched(heap) + pg_stat_get_xact_blocks_fetched(btree) - before;
	RETURN NEXT;
END
$next$;

-- For relays: waits briefly for one timer that is due by a time, and returns whether it has locked it.
-- Otherwise a timer that one transaction after another replaces would never fire. The caller holds no
-- other timer, so it cannot be part of a deadlock.
--
-- It takes the timer with the youngest lock, because a long transaction will not end soon.
CREATE FUNCTION {{.Schema}}.await_timer(from_due timestamptz, from_created timestamptz, due_by timestamptz) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET lock_timeout = '200ms'
SET search_path = pg_catalog, pg_temp SET row_security = off
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off SET plan_cache_mode = force_generic_plan AS $await$
DECLARE
	one record;
BEGIN
	SELECT t.key, t.topic, t.type INTO one FROM {{.Schema}}.timer AS t
	WHERE (coalesce(t.retry_at, t.not_before), t.created_at) >= (from_due, from_created) AND coalesce(t.retry_at, t.not_before) <= due_by
	ORDER BY t.xmax <> '0'::xid, age(t.xmax) LIMIT 1;
	PERFORM FROM {{.Schema}}.timer AS t WHERE t.key = one.key AND t.topic = one.topic AND t.type = one.type FOR UPDATE;
	RETURN FOUND;
EXCEPTION WHEN lock_not_available THEN
	RETURN false;
END
$await$;

-- For relays: enqueues due timers from a position in timer_due on, and deletes them. It passes over
-- locked ones. If it has reached a limit, it returns the position of its last timer. It needs READ
-- COMMITTED, and only one transaction at a time may call it.
CREATE FUNCTION {{.Schema}}.fire_timers(
	from_due     timestamptz,
	from_created timestamptz,
	max_rows     integer,
	max_bytes    bigint,
	retry_after  interval
) RETURNS TABLE (fired integer, broken integer, last_due timestamptz, last_created timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET row_security = off
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off SET plan_cache_mode = force_generic_plan AS $fire$
DECLARE
	due_by  timestamptz := clock_timestamp();
	locked  tid[];
	batch   tid[];
	part    tid[];
	shard   integer;
	done    integer := 0;
	size    integer;
BEGIN
	locked := ARRAY(SELECT t.ctid FROM {{.Schema}}.timer AS t
		WHERE (coalesce(t.retry_at, t.not_before), t.created_at) >= (from_due, from_created) AND coalesce(t.retry_at, t.not_before) <= due_by
		ORDER BY coalesce(t.retry_at, t.not_before), t.created_at LIMIT max_rows FOR UPDATE SKIP LOCKED);
	-- Their keys may have earlier timers: before the position, or committed a moment ago. IS TRUE and
	-- IS NULL keep the server from looking for them in timer_due.
	locked := ARRAY(SELECT unnest(locked) UNION (
		SELECT earlier.ctid
		FROM (SELECT t.key, max(coalesce(t.retry_at, t.not_before)) AS due FROM {{.Schema}}.timer AS t WHERE t.ctid = ANY (locked) GROUP BY t.key) AS k,
		LATERAL (SELECT t.ctid, coalesce(t.retry_at, t.not_before) AS due, t.created_at FROM {{.Schema}}.timer AS t
			WHERE t.key = k.key AND (coalesce(t.retry_at, t.not_before) <= k.due) IS TRUE
			ORDER BY coalesce(t.retry_at, t.not_before) IS NULL, 2, 3 LIMIT max_rows FOR UPDATE SKIP LOCKED) AS earlier));

	SELECT array_agg(s.ctid ORDER BY s.number), max(s.due), (array_agg(s.created_at ORDER BY s.number DESC))[1] INTO batch, last_due, last_created
	FROM (
		SELECT t.ctid, coalesce(t.retry_at, t.not_before) AS due, t.created_at, row_number() OVER earlier AS number,
			sum(octet_length(t.payload) + coalesce(octet_length(t.headers::text), 0)) OVER earlier AS bytes_before
		FROM {{.Schema}}.timer AS t WHERE t.ctid = ANY (locked)
		WINDOW earlier AS (ORDER BY coalesce(t.retry_at, t.not_before), t.created_at ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
	) AS s WHERE s.number <= max_rows AND coalesce(s.bytes_before, 0) < max_bytes;
	fired := coalesce(cardinality(batch), 0);
	broken := 0;
	IF fired < max_rows AND fired = cardinality(locked) THEN
		last_due := NULL;
		last_created := NULL;
	END IF;

	-- After an error, smaller parts of the batch find the timer that causes it. The shard is that of
	-- shard_of, which may have another owner, like enqueue.
	size := fired;
	WHILE done < cardinality(batch) LOOP
		BEGIN
			FOR shard, part IN
				SELECT (('x' || left(encode(sha256(convert_to(t.key, 'UTF8')), 'hex'), 8))::bit(32)::integer & 2147483647) % {{len .Shards}}, array_agg(t.ctid)
				FROM {{.Schema}}.timer AS t WHERE t.ctid = ANY (batch[done + 1 : done + size]) GROUP BY 1
			LOOP
				CASE shard
{{- range .Shards}}
				WHEN {{.}} THEN
					INSERT INTO {{$.Schema}}.log_{{.}} (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM {{$.Schema}}.timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
{{- end}}
				END CASE;
			END LOOP;
			done := done + size;
			size := size * 2;
		EXCEPTION
			WHEN transaction_rollback OR insufficient_resources OR object_not_in_prerequisite_state OR operator_intervention OR system_error THEN
				RAISE; -- not a timer's fault
			WHEN OTHERS THEN
				IF size > 1 THEN
					size := size / 2;
				ELSE
					done := done + 1;
					UPDATE {{.Schema}}.timer AS t SET error = left(SQLERRM, 1000), retry_at = now() + retry_after WHERE t.ctid = batch[done];
					fired := fired - 1;
					broken := broken + 1;
				END IF;
		END;
	END LOOP;
	DELETE FROM {{.Schema}}.timer AS t WHERE t.ctid = ANY (batch); -- the UPDATE has moved the broken ones
	RETURN NEXT;
END
$fire$;

REVOKE ALL ON FUNCTION {{.Schema}}.schedule_bytes, {{.Schema}}.cancel(text, text, text),
	{{.Schema}}.next_timer, {{.Schema}}.await_timer, {{.Schema}}.fire_timers FROM PUBLIC;

-- Existing roles may do with timers what they may do with messages.
DO $timers$
DECLARE
	one record;
BEGIN
	FOR one IN
		WITH held (object, privilege, grantee) AS (
			SELECT c.relname::text, a.privilege_type, a.grantee FROM pg_class AS c, aclexplode(c.relacl) AS a
			WHERE c.relnamespace = '{{.SchemaLiteral}}'::regnamespace
			UNION SELECT c.relname::text, a.privilege_type, a.grantee FROM pg_class AS c JOIN pg_attribute AS col ON col.attrelid = c.oid, aclexplode(col.attacl) AS a
			WHERE c.relnamespace = '{{.SchemaLiteral}}'::regnamespace AND (c.relname, col.attname) IN (('log_0', 'payload'), ('audit', 'action'))
			-- If enqueue runs as its owner, writers need no privilege on the message tables.
			UNION SELECT p.proname::text, a.privilege_type, a.grantee FROM pg_proc AS p, aclexplode(p.proacl) AS a
			WHERE p.pronamespace = '{{.SchemaLiteral}}'::regnamespace AND p.prosecdef
		)
		SELECT DISTINCT held.grantee::regrole::text AS role, gets.what FROM held JOIN (VALUES
			('log_0', 'INSERT', 'EXECUTE ON FUNCTION %1$s.schedule_bytes, %1$s.cancel(text, text, text)'),
			('enqueue', 'EXECUTE', 'EXECUTE ON FUNCTION %1$s.schedule_bytes, %1$s.cancel(text, text, text)'),
			('log_0', 'SELECT', 'SELECT ON %1$s.timer'),
			('cursor', 'INSERT', 'EXECUTE ON FUNCTION %1$s.next_timer, %1$s.await_timer, %1$s.fire_timers'),
			('audit', 'INSERT', 'DELETE ON %1$s.timer')
		) AS gets (object, privilege, what) USING (object, privilege)
		WHERE held.grantee <> 0
	LOOP
		EXECUTE format('GRANT ' || one.what || ' TO %2$s', '{{.SchemaLiteral}}', one.role);
	END LOOP;
END
$timers$;
