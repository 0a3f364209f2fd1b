-- postrider:compatible_from 1
-- postrider:locks parked
--
-- This migration prepares the tables for "postrider reshard". It can run again, like 0017.

-- The check allows all 64 shards, so that the command need not keep readers out while it moves rows.
ALTER TABLE {{.Schema}}.parked DROP CONSTRAINT IF EXISTS parked_shard_check, DROP CONSTRAINT IF EXISTS parked_shard_range,
	ADD CONSTRAINT parked_shard_range CHECK (shard BETWEEN 0 AND 63) NOT VALID;

-- Enqueues one message in the caller's transaction and returns its id. It refuses
-- headers that would not arrive as they were written: too many bytes, a name that
-- comes twice, half of a surrogate pair. A check of the table would do that for old
-- dumps, too, and they could not be restored.
--
-- It no longer calls shard_of. A call that has begun before a reshard keeps this body, but would
-- get the new shard_of, and so a shard for which it has no INSERT.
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
	shard pg_catalog.int4 := CASE WHEN key OPERATOR(pg_catalog.<>) ''
{{- if eq (len .Shards) 1 2 4 8 16 32 64 128 256}}
		-- The number of shards divides 256, so shard_of depends on one byte of the hash.
		THEN pg_catalog.int4mod(pg_catalog.get_byte(pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8')), 3), {{len .Shards}})
{{- else}}
		THEN pg_catalog.int4mod(pg_catalog.int4and(2147483647, pg_catalog.textcat('x',
			pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8')), 'hex'))::bit(32)::pg_catalog.int4), {{len .Shards}})
{{- end}}
		ELSE pg_catalog.floor(pg_catalog.random() OPERATOR(pg_catalog.*) {{len .Shards}}::pg_catalog.float8)::pg_catalog.int4 END;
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
