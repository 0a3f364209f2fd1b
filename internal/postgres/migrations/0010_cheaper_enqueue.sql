-- postrider:compatible_from 1
--
-- This migration makes two functions cheaper. They take and refuse the same as before. It locks no
-- table. The functions keep their owner and their privileges.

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
{{- if eq (len .Shards) 1 2 4 8 16 32 64 128 256}}
	-- The number of shards divides 256, so shard_of depends on one byte of the hash.
	shard pg_catalog.int4 := CASE WHEN key OPERATOR(pg_catalog.<>) ''
		THEN pg_catalog.int4mod(pg_catalog.get_byte(pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8')), 3), {{len .Shards}})
		ELSE {{.Schema}}.shard_of('') END;
{{- else}}
	shard pg_catalog.int4 := {{.Schema}}.shard_of(coalesce(key, ''));
{{- end}}
	given pg_catalog.text;
	size  pg_catalog.int8;
BEGIN
	IF headers IS NULL THEN
		NULL; -- each transaction would set up the whole of the next condition
	ELSIF (CASE
		WHEN pg_catalog.json_typeof(headers) OPERATOR(pg_catalog.<>) 'object' THEN false -- the table refuses them
		-- Most headers need none of the queries below: if jsonb keeps all quotes, it has dropped no name.
		-- That does not work with an escaped NUL or quote, whose codes begin with u00.
		WHEN pg_catalog.octet_length(headers::pg_catalog.text) OPERATOR(pg_catalog.>) 2048
			OR pg_catalog.strpos(headers::pg_catalog.text, 'u00') OPERATOR(pg_catalog.>) 0 THEN true
		ELSE pg_catalog.cardinality(pg_catalog.string_to_array(headers::pg_catalog.text, '"')) OPERATOR(pg_catalog.<>)
			pg_catalog.cardinality(pg_catalog.string_to_array(headers::pg_catalog.jsonb::pg_catalog.text, '"'))
	END) THEN
		-- Headers may have \u0000, which the functions below refuse. \u0001 has as many bytes.
		given := pg_catalog.replace(headers::pg_catalog.text, E'\\u0000', E'\\u0001');
		IF pg_catalog.octet_length(given) OPERATOR(pg_catalog.>) 1048576 THEN -- with quotes and escapes
			size := (SELECT pg_catalog.sum(pg_catalog.octet_length(h.key) OPERATOR(pg_catalog.+) pg_catalog.octet_length(coalesce(h.value, 'null')))
				FROM pg_catalog.json_each_text(given::pg_catalog.json) AS h);
			IF size OPERATOR(pg_catalog.>) 1048576 THEN
				RAISE 'headers have % bytes, at most 1048576 are allowed', size USING ERRCODE = 'check_violation', COLUMN = 'headers';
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

-- Refuses a payload that its content type calls JSON, if it is no JSON or is encoded twice. Drivers
-- make both of a list or an object, without an error.
CREATE OR REPLACE FUNCTION {{.Schema}}.checked_payload(payload bytea, content_type text) RETURNS bytea
LANGUAGE plpgsql STABLE AS $checked$
BEGIN
	IF content_type OPERATOR(pg_catalog.<>) 'application/json' AND content_type OPERATOR(pg_catalog.!~*) '^[^;/]+/([^;]*[+])?json[[:space:]]*(;|$)' THEN
		RETURN payload;
	END IF;
	BEGIN
		IF (pg_catalog.json_typeof(pg_catalog.convert_from(payload, 'UTF8')::pg_catalog.json) OPERATOR(pg_catalog.=) 'string') IS NOT TRUE THEN
			RETURN payload;
		END IF;
	EXCEPTION WHEN data_exception THEN
		RAISE 'the payload is not JSON, but its content type is %', content_type USING ERRCODE = 'check_violation', COLUMN = 'payload',
			HINT = 'Encode it as JSON and pass that text, or give another content_type.';
	END;
	BEGIN
		IF pg_catalog.json_typeof((pg_catalog.convert_from(payload, 'UTF8')::pg_catalog.json OPERATOR(pg_catalog.#>>) '{}')::pg_catalog.json)
			OPERATOR(pg_catalog.<>) ALL ('{object,array}') THEN
			RETURN payload;
		END IF;
	EXCEPTION WHEN data_exception THEN
		RETURN payload; -- an ordinary string
	END;
	RAISE 'the payload is JSON that was encoded twice' USING ERRCODE = 'check_violation', COLUMN = 'payload',
		HINT = 'Pass JSON text as text, not as json or jsonb. If a JSON string is what you mean, call enqueue_text.';
END
$checked$;
