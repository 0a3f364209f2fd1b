-- postrider:compatible_from 1
--
-- This migration adds a function and replaces two. It locks no table, and can run again.

-- enqueue for text. PostgreSQL prefers it for a payload without a type, which it would otherwise read as bytea,
-- where a backslash begins an escape. A caller who writes bytes in that way must not get their digits instead.
CREATE OR REPLACE FUNCTION {{.Schema}}.enqueue(
	topic        text,
	payload      text,
	key          text        DEFAULT '',
	type         text        DEFAULT '',
	headers      json        DEFAULT NULL,
	content_type text        DEFAULT 'application/json',
	not_before   timestamptz DEFAULT NULL,
	expires      timestamptz DEFAULT NULL,
	id           uuid        DEFAULT pg_catalog.gen_random_uuid()
) RETURNS uuid LANGUAGE plpgsql VOLATILE AS $text$
BEGIN
	IF payload COLLATE pg_catalog."C" OPERATOR(pg_catalog.~~) E'\\\\x%' THEN -- starts_with would count all characters
		RAISE E'the payload is text that begins with \\x, so it may stand for bytes: for bytes, write ::bytea after it, and for text, call enqueue_text'
			USING ERRCODE = 'check_violation', COLUMN = 'payload';
	END IF;
	RETURN {{.Schema}}.enqueue(topic, pg_catalog.convert_to(payload, 'UTF8'), key, type, headers, content_type, not_before, expires, id);
END
$text$;

-- It writes nothing without the privilege on enqueue for bytes. So it follows each grant of that, also a later one.
GRANT EXECUTE ON FUNCTION {{.Schema}}.enqueue(text, text, text, text, json, text, timestamptz, timestamptz, uuid) TO PUBLIC;

-- Some administrators take all privileges from PUBLIC after each migration. The present writers must outlast that.
DO $grants$
DECLARE
	role text;
BEGIN
	FOR role IN SELECT grantee::regrole::text FROM pg_proc, aclexplode(proacl)
		WHERE oid = '{{.SchemaLiteral}}.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)'::regprocedure AND grantee <> 0
	LOOP
		EXECUTE format('GRANT EXECUTE ON FUNCTION %s.enqueue(text, text, text, text, json, text, timestamptz, timestamptz, uuid) TO %s', '{{.SchemaLiteral}}', role);
	END LOOP;
END
$grants$;

-- MigrateInbox runs this block alone. So the function may belong to a consumer's role, which must not keep the outbox
-- from migrating. doctor then names the function, until that role runs MigrateInbox again.
{{block "inbox retention" .}}
DO $inbox$ BEGIN
IF NOT EXISTS (SELECT FROM pg_catalog.pg_proc WHERE oid = pg_catalog.to_regprocedure('{{.SchemaLiteral}}.inbox_forget(text, interval)')
	AND pg_catalog.strpos(prosrc, 'older_than is negative') > 0)
THEN
	RETURN; -- it is replaced already, or the application has taken one of the inbox's names
END IF;

-- Deletes up to 1000 old records of the consumer, and returns how many it deleted.
CREATE OR REPLACE FUNCTION {{.Schema}}.inbox_forget(consumer text, older_than interval) RETURNS bigint
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $forget$
#variable_conflict use_variable
DECLARE
	deleted bigint;
BEGIN
	IF older_than < interval '1 hour' THEN
		RAISE 'older_than is %, which is under an hour, so duplicates would be handled again: a bare number means seconds, so write a unit, such as ''30 days''', older_than
			USING ERRCODE = 'invalid_parameter_value';
	END IF;
	DELETE FROM {{.Schema}}.inbox WHERE ctid = ANY (ARRAY(SELECT i.ctid FROM {{.Schema}}.inbox AS i
		WHERE i.consumer = consumer AND i.handled_at <= statement_timestamp() - older_than ORDER BY i.handled_at LIMIT 1000));
	GET DIAGNOSTICS deleted = ROW_COUNT;
	RETURN deleted;
END
$forget$;

EXCEPTION WHEN insufficient_privilege THEN
	IF EXISTS (SELECT FROM pg_catalog.pg_proc WHERE oid = '{{.SchemaLiteral}}.inbox_forget(text, interval)'::pg_catalog.regprocedure
		AND pg_catalog.pg_has_role(session_user, proowner, 'USAGE') AND pg_catalog.has_schema_privilege(session_user, pronamespace, 'CREATE'))
	THEN
		RAISE; -- the script then tries with the caller's privileges
	END IF;
END $inbox$;
{{end}}

-- Raises an error unless each change of the table can be captured exactly. It finds enqueue by its signature.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture_check(source regclass, topic text, columns text[]) RETURNS void
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $check$
DECLARE
	c       pg_class := (SELECT t FROM pg_class AS t WHERE t.oid = source);
	pk      pg_constraint := (SELECT k FROM pg_constraint AS k WHERE k.conrelid = source AND k.contype = 'p');
	enqueue pg_proc := (SELECT p FROM pg_proc AS p WHERE p.oid = '{{.SchemaLiteral}}.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)'::regprocedure);
	refusal record;
BEGIN
	WITH RECURSIVE used (attname, is_key, type) AS ( -- with the types inside domains, arrays, ranges and composite types
		SELECT attname, attnum = ANY (pk.conkey), atttypid FROM pg_attribute
			WHERE attrelid = source AND (attnum = ANY (pk.conkey) OR attname::text = ANY (columns))
		UNION SELECT u.attname, u.is_key, part.type FROM used AS u JOIN pg_type AS t ON t.oid = u.type, LATERAL (
			VALUES (t.typbasetype), (t.typelem)
			UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0
			UNION ALL SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid)) AS part (type)
	)
	SELECT * INTO refusal FROM (
		SELECT 0, 'invalid_parameter_value', 'there is no such table', 'Pass the name of a table, such as ''orders''.'
			WHERE c.oid IS NULL
		UNION ALL SELECT 1, 'wrong_object_type', 'it is not an ordinary or partitioned table', 'Capture the tables that hold the rows.'
			WHERE c.relkind NOT IN ('r', 'p')
		UNION ALL SELECT 2, 'wrong_object_type', 'it belongs to Postrider or to PostgreSQL', 'Capture a table of your application.'
			WHERE c.relnamespace = 'pg_catalog'::regnamespace OR (
				c.relname ~ '^(log_[0-9]+|adopted_.*|inbox|inbox_handled|meta|cursor|gap|mark|parked|retention|member|fleet|route|audit|audit_part|receipt|timer|backfill)$'
				AND EXISTS (SELECT FROM pg_type WHERE typnamespace = c.relnamespace AND typname ~ '^key_of_[0-9]+_shards$'))
		UNION ALL SELECT 3, 'insufficient_privilege', format('role %I does not own it', current_user), format('Call capture as role %s.', c.relowner::regrole)
			WHERE NOT pg_has_role(c.relowner, 'USAGE')
		UNION ALL SELECT 4, 'feature_not_supported', format('%s is temporary or unlogged, so it can lose its rows without a message', oid::regclass),
				'Use a permanent table. ALTER TABLE ... SET LOGGED converts an unlogged one.'
			FROM pg_class WHERE relpersistence <> 'p' AND oid IN (SELECT source UNION ALL SELECT relid FROM pg_partition_tree(source))
		UNION ALL SELECT 5, 'feature_not_supported', 'it is a partition, and rows can move to other partitions', format('Capture %s.', pg_partition_root(source))
			WHERE c.relispartition
		UNION ALL SELECT 6, 'feature_not_supported', 'it takes part in table inheritance, where a primary key is not unique', 'Use declarative partitioning, or separate tables.'
			FROM pg_inherits WHERE source IN (inhrelid, inhparent) AND c.relkind = 'r'
		UNION ALL SELECT 7, 'object_not_in_prerequisite_state', 'it has no primary key, which would be the key of its messages', 'Add a primary key.'
			WHERE pk.oid IS NULL
		UNION ALL SELECT 8, 'feature_not_supported', 'its primary key is deferrable, so two rows can have the same key for a while', 'Create the primary key again without DEFERRABLE.'
			WHERE pk.condeferrable
		UNION ALL SELECT 9, 'feature_not_supported', 'its primary key uses WITHOUT OVERLAPS', 'Use an ordinary primary key, and a UNIQUE constraint for the periods.'
			WHERE pk.conexclop IS NOT NULL
		UNION ALL SELECT 10, 'feature_not_supported', 'it forces row security on its owner, so a policy could hide changes from the trigger',
				format('Run ALTER TABLE %s NO FORCE ROW LEVEL SECURITY. The policies then still apply to all other roles.', source)
			FROM pg_roles WHERE oid = c.relowner AND c.relrowsecurity AND c.relforcerowsecurity AND NOT rolsuper AND NOT rolbypassrls
		UNION ALL SELECT 11, 'invalid_parameter_value', 'the topic must have 1 to 255 bytes', 'Pass a topic, such as topic => ''orders''.'
			WHERE coalesce(octet_length(topic), 0) NOT BETWEEN 1 AND 255
		UNION ALL SELECT 12, 'invalid_parameter_value', 'the list of columns is NULL', 'List the columns that consumers may see. An empty list sends only the primary key.'
			WHERE columns IS NULL
		UNION ALL SELECT 13, 'undefined_column', format('it has no column %s', quote_nullable(listed)), format('Names are case-sensitive. Its columns are %s.',
				(SELECT string_agg(attname, ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = source AND attnum > 0 AND NOT attisdropped))
			FROM unnest(columns) AS listed
			WHERE NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = source AND attnum > 0 AND NOT attisdropped AND attname::text = listed)
		UNION ALL SELECT 14, 'feature_not_supported', format('column %I is a virtual generated column, whose changes a trigger cannot see', attname),
				'List the columns that it is computed from, or create it as STORED.'
			FROM pg_attribute WHERE attrelid = source AND attgenerated = 'v' AND attname::text = ANY (columns)
		UNION ALL SELECT 15, 'feature_not_supported', format('column %I uses the type money, whose value depends on the session''s lc_monetary', attname),
				'Change it to numeric, or leave it out.'
			FROM used WHERE type = 'money'::regtype
		UNION ALL SELECT 16, 'feature_not_supported', format('key column %I uses jsonb or an array, so two rows could get the same message key', attname),
				'Use a primary key of scalar columns.'
			FROM used JOIN pg_type AS t ON t.oid = type WHERE is_key AND (type = 'jsonb'::regtype OR t.typcategory = 'A')
		UNION ALL SELECT 17, 'insufficient_privilege', format('its owner %s may not enqueue, and the trigger runs as that role', c.relowner::regrole),
				format('Grant it the writer role, such as GRANT postrider_writer TO %s.', c.relowner::regrole)
			WHERE NOT has_schema_privilege(c.relowner, enqueue.pronamespace, 'USAGE') OR NOT has_function_privilege(c.relowner, enqueue.oid, 'EXECUTE')
				OR NOT (enqueue.prosecdef OR has_column_privilege(c.relowner, '{{.SchemaLiteral}}.log_0', 'payload', 'INSERT'))
		UNION ALL SELECT 18, 'insufficient_privilege', format('its owner %s may not create the trigger''s functions in its schema', c.relowner::regrole),
				format('Run GRANT USAGE, CREATE ON SCHEMA %s TO %s.', c.relnamespace::regnamespace, c.relowner::regrole)
			WHERE NOT has_schema_privilege(c.relowner, c.relnamespace, 'CREATE') OR NOT has_schema_privilege(c.relowner, c.relnamespace, 'USAGE')
		UNION ALL SELECT 19, 'duplicate_object', format('table %s was captured under this name, and was then renamed', l.source::regclass),
				format('First call uncapture(%L), or capture that table again under its new name.', l.source::regclass)
			FROM {{.Schema}}.capture_list() AS l WHERE l.name = {{.Schema}}.capture_name(c.oid::regclass::text) AND l.source <> c.oid
		UNION ALL SELECT 20, 'insufficient_privilege', format('its present capture belongs to role %s', l.owner::regrole),
				format('Call capture as a member of both %s and %s.', l.owner::regrole, c.relowner::regrole)
			FROM {{.Schema}}.capture_list() AS l WHERE l.source = c.oid AND NOT pg_has_role(l.owner, 'USAGE')
	) AS refusals (step, code, why, hint) ORDER BY step LIMIT 1;
	IF FOUND THEN
		RAISE 'cannot capture %: %', source, refusal.why USING ERRCODE = refusal.code, HINT = refusal.hint;
	END IF;
END
$check$;
