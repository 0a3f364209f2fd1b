-- postrider:compatible_from 1
--
-- This migration adds functions and replaces one. It locks no table, so nobody
-- waits for it. Calls that run meanwhile end as they began.

-- Enqueues one message in the caller's transaction and returns its id. It refuses
-- headers that would not arrive as they were written: too many bytes, a name that
-- comes twice, half of a surrogate pair. A check of the table would do that for old
-- dumps, too, and they could not be restored.
CREATE OR REPLACE FUNCTION {{.Schema}}.enqueue(
	topic        text,
	payload      bytea,
	key          text        DEFAULT '',
	type         text        DEFAULT '',
	headers      json        DEFAULT NULL,
	content_type text        DEFAULT 'application/json',
	not_before   timestamptz DEFAULT NULL,
	expires      timestamptz DEFAULT NULL,
	id           uuid        DEFAULT pg_catalog.gen_random_uuid()
) RETURNS uuid LANGUAGE plpgsql VOLATILE AS $enqueue$
#variable_conflict use_variable
DECLARE
	shard pg_catalog.int4 := {{.Schema}}.shard_of(coalesce(key, ''));
	given pg_catalog.text;
	size  pg_catalog.int8;
BEGIN
	IF pg_catalog.json_typeof(headers) OPERATOR(pg_catalog.=) 'object' THEN
		-- Headers may have \u0000, which the functions below refuse. \u0001 has as many bytes.
		given := pg_catalog.replace(headers::pg_catalog.text, E'\\u0000', E'\\u0001');
		IF pg_catalog.octet_length(given) OPERATOR(pg_catalog.>) 65536 THEN -- with quotes and escapes
			size := (SELECT pg_catalog.sum(pg_catalog.octet_length(h.key) OPERATOR(pg_catalog.+) pg_catalog.octet_length(coalesce(h.value, 'null')))
				FROM pg_catalog.json_each_text(given::pg_catalog.json) AS h);
			IF size OPERATOR(pg_catalog.>) 65536 THEN
				RAISE 'headers have % bytes, at most 65536 are allowed', size USING ERRCODE = 'check_violation', COLUMN = 'headers';
			END IF;
		END IF;
		-- jsonb keeps each name once. It takes no half of a surrogate pair.
		IF pg_catalog.cardinality(ARRAY(SELECT pg_catalog.jsonb_object_keys(given::pg_catalog.jsonb))) OPERATOR(pg_catalog.<>)
			pg_catalog.cardinality(ARRAY(SELECT pg_catalog.json_object_keys(given::pg_catalog.json))) THEN
			RAISE 'headers have a name more than once' USING ERRCODE = 'check_violation', COLUMN = 'headers';
		END IF;
	END IF;
	CASE
{{- range .Shards}}
	WHEN shard OPERATOR(pg_catalog.=) {{.}} THEN
		INSERT INTO {{$.Schema}}.log_{{.}} (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
{{- end}}
	END CASE;
	RETURN id;
END
$enqueue$;

-- The same for a payload that is text or JSON, which arrives in UTF-8 exactly as
-- it is. (enqueue takes bytes: PostgreSQL reads a text there by the rules of bytea,
-- in which a backslash begins an escape.)
CREATE FUNCTION {{.Schema}}.enqueue_text(
	topic        text,
	payload      text,
	key          text        DEFAULT '',
	type         text        DEFAULT '',
	headers      json        DEFAULT NULL,
	content_type text        DEFAULT 'application/json',
	not_before   timestamptz DEFAULT NULL,
	expires      timestamptz DEFAULT NULL,
	id           uuid        DEFAULT pg_catalog.gen_random_uuid()
) RETURNS uuid LANGUAGE sql VOLATILE
RETURN {{.Schema}}.enqueue(topic, pg_catalog.convert_to(payload, 'UTF8'), key, type, headers, content_type, not_before, expires, id);
CREATE FUNCTION {{.Schema}}.enqueue_text(
	topic        text,
	payload      json,
	key          text        DEFAULT '',
	type         text        DEFAULT '',
	headers      json        DEFAULT NULL,
	content_type text        DEFAULT 'application/json',
	not_before   timestamptz DEFAULT NULL,
	expires      timestamptz DEFAULT NULL,
	id           uuid        DEFAULT pg_catalog.gen_random_uuid()
) RETURNS uuid LANGUAGE sql VOLATILE
RETURN {{.Schema}}.enqueue(topic, pg_catalog.convert_to(payload::text, 'UTF8'), key, type, headers, content_type, not_before, expires, id);
CREATE FUNCTION {{.Schema}}.enqueue_text(
	topic        text,
	payload      jsonb,
	key          text        DEFAULT '',
	type         text        DEFAULT '',
	headers      json        DEFAULT NULL,
	content_type text        DEFAULT 'application/json',
	not_before   timestamptz DEFAULT NULL,
	expires      timestamptz DEFAULT NULL,
	id           uuid        DEFAULT pg_catalog.gen_random_uuid()
) RETURNS uuid LANGUAGE sql VOLATILE
RETURN {{.Schema}}.enqueue(topic, pg_catalog.convert_to(payload::text, 'UTF8'), key, type, headers, content_type, not_before, expires, id);

-- Functions are for everybody unless it is said otherwise.
REVOKE ALL ON FUNCTION
	{{.Schema}}.enqueue_text(text, text, text, text, json, text, timestamptz, timestamptz, uuid),
	{{.Schema}}.enqueue_text(text, json, text, text, json, text, timestamptz, timestamptz, uuid),
	{{.Schema}}.enqueue_text(text, jsonb, text, text, json, text, timestamptz, timestamptz, uuid) FROM PUBLIC;
