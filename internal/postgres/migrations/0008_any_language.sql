-- postrider:compatible_from 1
--
-- This migration adds functions and replaces one. It locks no table.
--
-- Everybody who may use the schema may call the new functions, so they need no new grants. They read
-- and write nothing for a role that lacks the privileges of a writer or a consumer.

-- MigrateInbox runs this block alone. So the functions may exist already, with another owner.
{{block "inbox functions" .}}
DO $inbox$ BEGIN IF pg_catalog.to_regproc('{{.SchemaLiteral}}.inbox_record') IS NULL THEN

-- Records in the caller's transaction that the consumer has handled the message. It returns false
-- if that was recorded already. It waits for a transaction that is recording the same, but not for
-- ever: that one may be frozen, and each duplicate would block one more worker. The limit is below
-- the time after which a relay repeats a webhook.
CREATE FUNCTION {{.Schema}}.inbox_record(consumer text, id uuid) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $record$
#variable_conflict use_variable
DECLARE
	wait text := current_setting('lock_timeout');
	is_new boolean;
BEGIN
	PERFORM set_config('lock_timeout', CASE wait WHEN '0' THEN '10s' ELSE wait END, true);
	INSERT INTO {{.Schema}}.inbox (consumer, id) VALUES (consumer, id) ON CONFLICT DO NOTHING;
	is_new := FOUND;
	PERFORM set_config('lock_timeout', wait, true);
	RETURN is_new;
END
$record$;

-- Deletes up to 1000 old records of the consumer, and returns how many it deleted.
CREATE FUNCTION {{.Schema}}.inbox_forget(consumer text, older_than interval) RETURNS bigint
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $forget$
#variable_conflict use_variable
DECLARE
	deleted bigint;
BEGIN
	IF older_than < interval '0' THEN
		RAISE 'older_than is negative' USING ERRCODE = 'invalid_parameter_value';
	END IF;
	DELETE FROM {{.Schema}}.inbox WHERE ctid = ANY (ARRAY(SELECT i.ctid FROM {{.Schema}}.inbox AS i
		WHERE i.consumer = consumer AND i.handled_at <= statement_timestamp() - older_than ORDER BY i.handled_at LIMIT 1000));
	GET DIAGNOSTICS deleted = ROW_COUNT;
	RETURN deleted;
END
$forget$;

GRANT EXECUTE ON FUNCTION {{.Schema}}.inbox_record, {{.Schema}}.inbox_forget TO PUBLIC;

END IF; END $inbox$;
{{end}}

-- Refuses a payload that its content type calls JSON, if it is no JSON or is encoded twice. Drivers
-- make both of a list or an object, without an error.
CREATE FUNCTION {{.Schema}}.checked_payload(payload bytea, content_type text) RETURNS bytea
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $checked$
DECLARE
	document json;
BEGIN
	IF content_type !~* '^[^;/]+/([^;]*[+])?json[[:space:]]*(;|$)' THEN
		RETURN payload;
	END IF;
	BEGIN
		document := convert_from(payload, 'UTF8')::json;
	EXCEPTION WHEN data_exception THEN
		RAISE 'the payload is not JSON, but its content type is %', content_type USING ERRCODE = 'check_violation', COLUMN = 'payload',
			HINT = 'Encode it as JSON and pass that text, or give another content_type.';
	END;
	IF json_typeof(document) IS DISTINCT FROM 'string' THEN
		RETURN payload;
	END IF;
	BEGIN
		IF json_typeof((document #>> '{}')::json) NOT IN ('object', 'array') THEN
			RETURN payload;
		END IF;
	EXCEPTION WHEN data_exception THEN
		RETURN payload; -- an ordinary string
	END;
	RAISE 'the payload is JSON that was encoded twice' USING ERRCODE = 'check_violation', COLUMN = 'payload',
		HINT = 'Pass JSON text as text, not as json or jsonb. If a JSON string is what you mean, call enqueue_text.';
END
$checked$;
GRANT EXECUTE ON FUNCTION {{.Schema}}.checked_payload TO PUBLIC;

-- enqueue for the types that drivers send. NULL means the default. An argument without a type
-- becomes text: that is why the key has an overload with text, and why headers are anycompatible.
{{- range $payload := words "text json jsonb bytea"}}{{range $key := words "text anyelement"}}
{{- $type := "'application/json'"}}{{if eq $payload "bytea"}}{{$type = "'application/octet-stream'"}}{{end}}
CREATE FUNCTION {{$.Schema}}.enqueue_message(
	topic        text,
	payload      {{$payload}},
	key          {{$key}}{{if eq $key "text"}} DEFAULT NULL{{end}},
	type         text          DEFAULT NULL,
	headers      anycompatible DEFAULT NULL::text,
	content_type text          DEFAULT NULL,
	not_before   timestamptz   DEFAULT NULL,
	expires      timestamptz   DEFAULT NULL,
	id           uuid          DEFAULT NULL
) RETURNS uuid LANGUAGE plpgsql VOLATILE AS $message$
BEGIN
	content_type := coalesce(content_type, {{$type}});
	RETURN {{$.Schema}}.enqueue(topic,
		{{$.Schema}}.checked_payload({{if eq $payload "bytea"}}payload{{else}}pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'){{end}}, content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$message$;
GRANT EXECUTE ON FUNCTION {{$.Schema}}.enqueue_message(text, {{$payload}}, {{$key}}, text, anycompatible, text, timestamptz, timestamptz, uuid) TO PUBLIC;
{{- end}}{{end}}

-- The messages that the caller's transaction has enqueued, oldest first. A writer may not read the
-- message tables, so this runs as their owner.
--
-- No index has xid. So it reads each table backwards, as far as a row that is older than the
-- transaction. A restored row can have the same xid from another cluster, but its xmin is older.
CREATE FUNCTION {{.Schema}}.enqueued() RETURNS TABLE (
	id uuid, topic text, key text, type text, payload bytea, content_type text, headers json, not_before timestamptz, expires timestamptz
) LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $enqueued$
DECLARE
	caller text := coalesce(nullif(current_setting('role'), 'none'), session_user);
	own    xid8 := pg_current_xact_id_if_assigned();
BEGIN
	IF NOT has_any_column_privilege(caller, format('%I.log_0', {{.SchemaText}}), 'INSERT') THEN
		RAISE 'permission denied for function enqueued: role % may not enqueue', caller
			USING ERRCODE = 'insufficient_privilege', HINT = 'Grant it the writer''s role of "postrider migrate print --roles".';
	END IF;
	IF own IS NULL THEN
		RETURN;
	END IF;
	RETURN QUERY
	SELECT m.id, m.topic::text, m.key::text, m.type::text, m.payload::bytea, m.content_type::text, m.headers::json, m.not_before::timestamptz, m.expires::timestamptz
	FROM (
{{- range $i, $shard := .Shards}}{{if $i}}
		UNION ALL{{end}}
		SELECT l.* FROM {{$.Schema}}.log_{{$shard}} AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM {{$.Schema}}.log_{{$shard}} AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
{{- end}}
	) AS m ORDER BY m.created_at, m.seq;
END
$enqueued$;
GRANT EXECUTE ON FUNCTION {{.Schema}}.enqueued TO PUBLIC;

-- Serialises the transactions that enqueue under the same keys, until they end. Everybody takes
-- the locks in one order, so they cannot deadlock among themselves.
--
-- Drivers send a list for one parameter as one text, such as {a,b}. Such a text is locked, and so
-- are its elements. A text like a,b or ["a","b"] is only one key: keys of several parts look like
-- that, and all keys with a common part would wait for each other.
CREATE OR REPLACE FUNCTION {{.Schema}}.lock_keys(VARIADIC keys text[]) RETURNS void
LANGUAGE plpgsql VOLATILE AS $lock$
DECLARE
	lock     pg_catalog.int8;
	given    pg_catalog.text;
	elements pg_catalog.text[];
BEGIN
	FOREACH given IN ARRAY coalesce(keys, '{}') LOOP
		CONTINUE WHEN pg_catalog.starts_with(given, '{') IS NOT TRUE;
		BEGIN
			elements := pg_catalog.array_cat(elements, ARRAY(SELECT e FROM pg_catalog.unnest(given::pg_catalog.text[]) AS e WHERE e IS NOT NULL));
		EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
			NULL; -- it only looks like an array
		END;
	END LOOP;
	FOR lock IN
		SELECT DISTINCT pg_catalog.concat('x', pg_catalog.substr(pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to(
			pg_catalog.concat({{.SchemaText}}, '/', k), 'UTF8')), 'hex'), 1, 16))::bit(64)::pg_catalog.int8 AS h
		FROM (SELECT pg_catalog.unnest(keys) UNION ALL SELECT pg_catalog.unnest(elements)) AS all_keys (k) ORDER BY h
	LOOP
		PERFORM pg_catalog.pg_advisory_xact_lock(lock);
	END LOOP;
END
$lock$;
