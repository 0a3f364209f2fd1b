-- postrider:compatible_from 1
--
-- This migration raises the limit of headers from 64 KiB to 1 MiB, which is what a relay sends.
-- It locks no table. The function keeps its owner and its privileges.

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
