-- postrider:compatible_from 1
--
-- Capture turns each change of a table into a message. This migration adds functions and one table.
--
-- capture runs with its caller's privileges. What it generates is in the table's schema and belongs
-- to the table's owner, so a trigger can do nothing that this owner could not do.

-- The prefix of the objects that are generated for a table. The argument is its name with the schema.
-- With the longest suffix, _truncate, a name has at most 63 bytes.
CREATE FUNCTION {{.Schema}}.capture_name(qualified text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $name$
BEGIN
	RETURN concat('postrider_capture_', left(regexp_replace(lower((parse_ident(qualified))[2] COLLATE "C"), '[^a-z0-9]+', '_', 'g'), 27), '_',
		left(encode(sha256(convert_to({{.SchemaText}} || '/' || qualified, 'UTF8')), 'hex'), 8));
END
$name$;

-- The captures in the catalog. The first line of a trigger's function is its record, so that even a
-- schema-only dump has it. source is NULL if the table was dropped. present has the present name of each
-- captured column that still exists, under its position among the record's key and columns.
CREATE FUNCTION {{.Schema}}.capture_list() RETURNS TABLE (name text, home text, owner oid, source oid, record text, present jsonb)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $list$
BEGIN
	RETURN QUERY SELECT left(p.proname, -length('_trigger')) COLLATE "default", n.nspname::text COLLATE "default", p.proowner, captured.relation,
		substr(split_part(p.prosrc, chr(10), 1), 4) COLLATE "default",
		(SELECT jsonb_object_agg(split_part(f.proname, '_field', -1), attname) FROM pg_depend
			JOIN pg_proc AS f ON f.oid = objid JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
			WHERE classid = 'pg_proc'::regclass AND refclassid = 'pg_class'::regclass AND refobjid = captured.relation
				AND f.pronamespace = n.oid AND starts_with(f.proname, left(p.proname, -length('trigger')) || 'field'))
	FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = p.pronamespace, LATERAL (SELECT coalesce(
			(SELECT min(t.typrelid) FROM pg_proc AS s JOIN pg_type AS t ON t.oid = s.proargtypes[0]
				WHERE s.pronamespace = n.oid AND s.proname = (left(p.proname, -length('trigger')) || 'send')::name),
			(SELECT min(tgrelid) FROM pg_trigger WHERE tgfoid = p.oid AND tgparentid = 0 AND tgtype & 1 = 1))) AS captured (relation)
	WHERE p.proname ~ '^postrider_capture_[a-z0-9_]+_trigger$' AND NOT starts_with(n.nspname, 'pg_')
		AND strpos(split_part(p.prosrc, chr(10), 1), '"outbox": ' || to_json({{.SchemaText}}::text)) > 0;
END
$list$;

-- Keeps a copy of a record in meta, or deletes it. With the copy, status notices a capture of which
-- DROP ... CASCADE has left nothing.
CREATE FUNCTION {{.Schema}}.capture_watch(qualified text, record jsonb) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $watch$
DECLARE
	prefix text := {{.Schema}}.capture_name(qualified);
	owner  oid := (SELECT relowner FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
		WHERE nspname = (parse_ident(qualified))[1]::name AND relname = (parse_ident(qualified))[2]::name);
BEGIN
	IF NOT coalesce(pg_has_role(session_user, owner, 'MEMBER'), record IS NULL) THEN
		RAISE insufficient_privilege USING MESSAGE = format('only the owner of %s may change its capture', qualified);
	END IF;
	IF record IS NULL THEN
		DELETE FROM {{.Schema}}.meta WHERE name = prefix;
	ELSIF NOT EXISTS (SELECT FROM {{.Schema}}.meta WHERE name = prefix AND value = record::text) THEN
		INSERT INTO {{.Schema}}.meta VALUES (prefix, record::text) ON CONFLICT (name) DO UPDATE SET value = excluded.value;
	END IF;
END
$watch$;

-- Raises an error unless each change of the table can be captured exactly.
CREATE FUNCTION {{.Schema}}.capture_check(source regclass, topic text, columns text[]) RETURNS void
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $check$
DECLARE
	c       pg_class := (SELECT t FROM pg_class AS t WHERE t.oid = source);
	pk      pg_constraint := (SELECT k FROM pg_constraint AS k WHERE k.conrelid = source AND k.contype = 'p');
	enqueue pg_proc := (SELECT p FROM pg_proc AS p WHERE p.oid = '{{.SchemaLiteral}}.enqueue'::regproc);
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

-- The statements that create a table's functions. object is the prefix of their names in SQL.
-- Those that name columns have SQL-standard bodies: PostgreSQL keeps them right if a column or the
-- table is renamed, and refuses to drop or retype a column that they use.
CREATE FUNCTION {{.Schema}}.capture_functions(source regclass, object text, record jsonb) RETURNS text[]
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $functions$
DECLARE
	-- Without enable_seqscan, a plan that was made for an empty table would make a bulk insert quadratic.
	settings text := 'SET search_path = pg_catalog, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off SET TimeZone = ''UTC''';
	outbox   CONSTANT text := '{{.SchemaLiteral}}';
	-- A comment with the record. A literal with two dashes would not survive tools that strip comments.
	first_line CONSTANT text := repeat('-', 2) || ' ' || record::text;
	plain_values boolean; -- their JSON depends on no other setting
	plain_key    boolean; -- equal keys are spelled alike
	key_sql      text;
	deleted_sql  text;
	columns_sql  text;
	same_sql     text;
	match_sql    text;
BEGIN
	WITH field AS (
		SELECT name, n, n <= jsonb_array_length(record -> 'key') AS is_key, format('to_json(t.%I)', name) AS value,
			atttypid = ANY ('{int2,int4,int8,uuid}'::regtype[]) AS is_id,
			atttypid = ANY ('{bool,numeric,text,varchar,json,jsonb,date,timestamp,timestamptz}'::regtype[]) AS is_plain
		FROM jsonb_array_elements_text((record -> 'key') || (record -> 'columns')) WITH ORDINALITY AS f (name, n)
		JOIN pg_attribute ON attrelid = source AND attname::text = name
	)
	SELECT bool_and(is_id OR is_plain), bool_and(is_id) FILTER (WHERE is_key),
		CASE WHEN count(*) FILTER (WHERE is_key) > 1 THEN format('''['' || %s || '']''', string_agg(value || '::text', ' || '','' || ' ORDER BY n) FILTER (WHERE is_key))
			WHEN bool_and(is_id) FILTER (WHERE is_key) THEN format('t.%I::text', record -> 'key' ->> 0)
			-- Messages with an empty key would have no order.
			ELSE format('CASE %1$s::text WHEN ''""'' THEN ''""'' ELSE %1$s #>> ARRAY[]::text[] END', min(value) FILTER (WHERE is_key)) END,
		format('''{'' || %s || ''}''', string_agg(format('%L || %s::text', to_json(name) || ':', value), ' || '','' || ' ORDER BY n) FILTER (WHERE is_key)),
		string_agg(format('t.%1$I AS %1$I', name), ', ' ORDER BY n),
		-- This compares bytes, so it needs no equality operator, and 1.0 differs from 1.00.
		format('record_image_eq(ROW(%s), ROW(%s))', string_agg(format('a.%I', name), ', ' ORDER BY n), string_agg(format('b.%I', name), ', ' ORDER BY n))
	INTO plain_values, plain_key, key_sql, deleted_sql, columns_sql, same_sql FROM field;
	-- A message must not depend on the session. Each setting costs time in each call.
	IF NOT plain_values THEN
		settings := settings || ' SET DateStyle = ISO, MDY SET IntervalStyle = iso_8601 SET extra_float_digits = 1 SET bytea_output = hex SET quote_all_identifiers = off';
	END IF;

	-- The operators are those of the primary key's index. That of enums does not take a domain.
	SELECT string_agg(format('t.%1$I%2$s OPERATOR(%3$s.%4$s) ($1).%1$I%2$s', a.attname,
		CASE WHEN o.oprleft = 'anyenum'::regtype THEN '::' || (
			WITH RECURSIVE base AS (SELECT oid, typbasetype FROM pg_type WHERE oid = a.atttypid
				UNION ALL SELECT t.oid, t.typbasetype FROM pg_type AS t JOIN base ON t.oid = base.typbasetype)
			SELECT oid::regtype::text FROM base WHERE typbasetype = 0) END,
		o.oprnamespace::regnamespace, o.oprname), ' AND ' ORDER BY n)
	INTO match_sql
	FROM pg_index AS i CROSS JOIN generate_series(0, i.indnkeyatts - 1) AS n
	JOIN pg_attribute AS a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[n]
	JOIN pg_opclass AS c ON c.oid = i.indclass[n]
	JOIN pg_amop ON amopfamily = c.opcfamily AND amoplefttype = c.opcintype AND amoprighttype = c.opcintype AND amopstrategy = 3 -- equality
	JOIN pg_operator AS o ON o.oid = amopopr
	WHERE i.indrelid = source AND i.indisprimary;
	IF NOT plain_key THEN
		match_sql := format('%s AND %s = %s_key($1)', match_sql, key_sql, object);
	END IF;

	-- A function for each field remembers its column through a rename, a restore and the drop of another
	-- column. Nothing calls them.
	RETURN ARRAY(
		SELECT format('CREATE OR REPLACE FUNCTION %s_field%s(t %s) RETURNS boolean LANGUAGE sql STABLE RETURN t.%I IS NULL', object, n, source, name)
		FROM jsonb_array_elements_text((record -> 'key') || (record -> 'columns')) WITH ORDINALITY AS f (name, n)
	) || ARRAY[
		format('CREATE OR REPLACE FUNCTION %s_key(t %s) RETURNS text LANGUAGE sql STABLE RETURN %s', object, source, key_sql),
		format('CREATE OR REPLACE FUNCTION %s_deleted(t %s) RETURNS text LANGUAGE sql STABLE RETURN %s', object, source, deleted_sql),
		format('CREATE OR REPLACE FUNCTION %s_same(a %s, b %2$s) RETURNS boolean LANGUAGE sql STABLE RETURN %s', object, source, same_sql),
		-- The payload of the row that has this key now, in the same spelling. PostgreSQL inlines a function
		-- that returns a set, so the trigger keeps its plan.
		format('CREATE OR REPLACE FUNCTION %s_read(%s) RETURNS SETOF text LANGUAGE sql STABLE BEGIN ATOMIC SELECT to_json(r.*)::text FROM (SELECT %s FROM %s %2$s AS t WHERE %5$s) AS r; END',
			object, source, columns_sql, (SELECT 'ONLY' FROM pg_class WHERE oid = source AND relkind = 'r'), match_sql),

		-- For postrider backfill: enqueues the present state of a row that the caller has locked.
		format('CREATE OR REPLACE FUNCTION %s_send(r %s, type text, topic text, headers json) RETURNS uuid LANGUAGE plpgsql %s AS %L', object, source, settings, format($body$
DECLARE
	payload text := (SELECT * FROM %1$s_read(r));
BEGIN
	IF payload IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN %2$s.enqueue(coalesce(topic, %3$L), convert_to(payload, 'UTF8'), %1$s_key(r), type, headers);
END
$body$, object, outbox, record ->> 'topic')),

		format('CREATE OR REPLACE FUNCTION %s_trigger() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER %s AS %L', object, settings, format($body$%4$s
DECLARE
	topic    CONSTANT text := %3$L;
	last     regclass;
	before   bigint;
	old_key  text;
	new_key  text;
	deleted  text;
	payloads text[];
	source   regclass;
	leaf     regclass;
	id       uuid;
	unused   bigint;
BEGIN
	BEGIN -- the block writes nothing, so it needs no transaction id
		IF TG_OP = 'UPDATE' THEN
			IF %1$s_same(OLD, NEW) THEN
				RETURN NULL;
			END IF;
		END IF;
		-- A restore sets sequences after it has loaded all rows. The messages of those rows are in the dump.
		last := %5$L;
		IF pg_sequence_last_value(last) IS NULL THEN
			IF current_setting('session_replication_role') = 'replica' OR current_setting('check_function_bodies') = 'off' THEN
				RETURN NULL;
			END IF;
			unused := setval(last, 0);
		END IF;
		-- Other triggers, or the same statement, may have changed the row again. So both keys are read
		-- again. If one is not as this change has left it, the later change sends its message.
		IF TG_OP IN ('INSERT', 'UPDATE') THEN
			new_key := %1$s_key(NEW);
			payloads := ARRAY(SELECT * FROM %1$s_read(NEW));
		END IF;
		IF TG_OP IN ('UPDATE', 'DELETE') THEN
			old_key := %1$s_key(OLD);
			IF old_key IS DISTINCT FROM new_key THEN
				deleted := (SELECT %1$s_deleted(OLD) WHERE NOT EXISTS (SELECT FROM %1$s_read(OLD)));
			END IF;
		ELSIF TG_OP = 'TRUNCATE' THEN
			source := (SELECT typrelid FROM pg_proc AS p JOIN pg_type AS t ON t.oid = p.proargtypes[0] WHERE p.oid = %6$L::regproc);
		END IF;
	EXCEPTION WHEN undefined_function OR undefined_table OR invalid_schema_name OR insufficient_privilege THEN
		RAISE object_not_in_prerequisite_state USING MESSAGE = format('the capture of table %%s is broken: %%s', TG_RELID::regclass, SQLERRM),
			HINT = 'A migration has dropped a captured column, renamed the schema, changed the owner or forced row security. Call capture again, or uncapture.';
	END;
	IF new_key IS NULL AND TG_OP IN ('INSERT', 'UPDATE') THEN
		RAISE not_null_violation USING MESSAGE = format('a row of captured table %%s has no key', TG_RELID::regclass),
			HINT = 'The primary key was dropped or changed. Call capture again, or uncapture.';
	END IF;
	IF cardinality(payloads) > 1 THEN
		IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN -- the snapshot still has a deleted row
			RAISE serialization_failure USING MESSAGE = format('could not serialize access due to concurrent delete in captured table %%s', TG_RELID::regclass),
				HINT = 'Retry the transaction. If the primary key was changed, call capture again.';
		END IF;
		RAISE unique_violation USING MESSAGE = format('two rows of captured table %%s have the same key', TG_RELID::regclass),
			HINT = 'The primary key was dropped or changed. Call capture again, or uncapture.';
	END IF;

	BEGIN
		before := lastval();
	EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
	END;
	IF deleted IS NOT NULL THEN
		id := %2$s.enqueue(topic, convert_to(deleted, 'UTF8'), old_key, 'deleted');
	END IF;
	IF cardinality(payloads) = 1 THEN
		id := %2$s.enqueue(topic, convert_to(payloads[1], 'UTF8'), new_key, CASE WHEN new_key = old_key THEN 'updated' ELSE 'created' END);
	END IF;
	IF source IS NOT NULL THEN
		IF source <> TG_RELID AND source NOT IN (SELECT pg_partition_ancestors(TG_RELID)) THEN -- a detached partition
			RETURN NULL;
		END IF;
		IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
			RAISE feature_not_supported USING MESSAGE = format('cannot truncate captured table %%s at this isolation level: rows that the snapshot does not see would get no message', source),
				HINT = 'Use READ COMMITTED, or DELETE.';
		END IF;
		-- Each partition has this trigger, except those that were attached later.
		FOR leaf IN WITH RECURSIVE tree (relation) AS (SELECT TG_RELID UNION ALL SELECT inhrelid FROM tree
				JOIN pg_inherits ON inhparent = relation JOIN pg_class AS c ON c.oid = inhrelid AND c.relispartition
				WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = inhrelid AND tgname = TG_NAME AND tgenabled = 'A'))
			SELECT relation FROM tree
		LOOP
			EXECUTE format('SELECT count(%%s.enqueue($1, convert_to(%%s_deleted(t.*), ''UTF8''), %%2$s_key(t.*), ''deleted'')) FROM ONLY %%s AS t', %2$L, %1$L, leaf) USING topic;
		END LOOP;
	END IF;
	IF before IS NOT NULL THEN -- puts back lastval(). Each session has its own, so others may use the sequence meanwhile
		unused := nextval(last);
		unused := setval(last, before);
	END IF;
	RETURN NULL;
END
$body$, object, outbox, record ->> 'topic', first_line, object || '_last', object || '_key'))];
END
$functions$;

-- Drops the captures of a table, and what is left of a dropped table that had its name, except the
-- capture with the prefix keep.
CREATE FUNCTION {{.Schema}}.capture_drop(qualified text, keep text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $drop$
DECLARE
	prefix text := {{.Schema}}.capture_name(qualified);
	one    record;
	field  text;
BEGIN
	FOR one IN SELECT *, format('%I.%s', home, name) AS object FROM {{.Schema}}.capture_list()
		WHERE source = to_regclass(qualified) OR (source IS NULL AND name = prefix)
	LOOP
		CONTINUE WHEN one.object = keep;
		-- A writer locks the table before the sequence. The first statement does that too.
		EXECUTE format('DROP FUNCTION %1$s_trigger() CASCADE; DROP FUNCTION IF EXISTS %1$s_send, %1$s_read, %1$s_same, %1$s_deleted, %1$s_key; DROP SEQUENCE IF EXISTS %1$s_last', one.object);
		FOR field IN SELECT jsonb_object_keys(one.present) LOOP
			EXECUTE format('DROP FUNCTION %s_field%s', one.object, field::int);
		END LOOP;
		PERFORM {{.Schema}}.capture_watch(one.record::jsonb ->> 'table', NULL);
	END LOOP;
	IF keep IS NULL AND NOT EXISTS (SELECT FROM {{.Schema}}.capture_list() WHERE name = prefix) THEN
		PERFORM {{.Schema}}.capture_watch(qualified, NULL);
	END IF;
END
$drop$;

-- From now on, each change of the listed columns enqueues a message. A second call replaces the topic
-- and the columns, and repairs the triggers. If there is nothing to change, it blocks no writer.
CREATE FUNCTION {{.Schema}}.capture("table" regclass, topic text, columns text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET quote_all_identifiers = off SET client_min_messages = warning AS $capture$
DECLARE
	c          pg_class;
	prefix     text;
	object     text;
	tree       regclass[];
	key        text[];
	definition jsonb;
	fired      regproc;
	step       text;
	-- pg_trigger.tgtype
	after_each_row  CONSTANT int := 29;
	before_truncate CONSTANT int := 34;
BEGIN
	PERFORM {{.Schema}}.capture_check("table", topic, columns); -- before any lock, so that a refusal keeps nobody waiting
	PERFORM pg_advisory_xact_lock(hashtextextended('postrider capture ' || "table"::oid, 0));
	EXECUTE format('LOCK TABLE %s IN ACCESS SHARE MODE', "table");
	PERFORM {{.Schema}}.capture_check("table", topic, columns);

	SELECT * INTO c FROM pg_class WHERE oid = "table";
	prefix := {{.Schema}}.capture_name("table"::text);
	object := format('%s.%s', c.relnamespace::regnamespace, prefix);
	tree := ARRAY(SELECT "table" UNION SELECT relid FROM pg_partition_tree("table"));
	key := ARRAY(SELECT attname FROM pg_constraint, unnest(conkey) WITH ORDINALITY AS k (number, n), pg_attribute
		WHERE conrelid = "table" AND contype = 'p' AND attrelid = conrelid AND attnum = number ORDER BY n);
	columns := ARRAY(SELECT name FROM unnest(columns) WITH ORDINALITY AS l (name, n) WHERE name <> ALL (key) GROUP BY name ORDER BY min(n));
	definition := jsonb_build_object('outbox', {{.SchemaText}}::text, 'table', "table"::text, 'topic', topic, 'key', key, 'columns', columns,
		'partitions', (SELECT count(*) FROM pg_partition_tree("table") WHERE isleaf));

	IF EXISTS (SELECT FROM {{.Schema}}.capture_list() WHERE CASE WHEN source = "table"
		THEN key IS DISTINCT FROM ARRAY(SELECT present ->> n::text FROM generate_series(1, jsonb_array_length(record::jsonb -> 'key')) AS n)
		WHEN source IS NULL AND name = prefix THEN to_jsonb(key) <> record::jsonb -> 'key' END)
	THEN
		RAISE WARNING 'the messages of % get other keys, and the old keys get no deleted message', "table"
			USING HINT = 'Empty each copy of the table, and run a backfill.';
	END IF;

	PERFORM {{.Schema}}.capture_drop("table"::text, object);
	IF NOT EXISTS (SELECT FROM {{.Schema}}.capture_list() WHERE source = "table" AND record = definition::text) THEN
		-- This waits for open transactions that have written to the table. All later ones use the new definition.
		EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', "table");
	END IF;
	FOREACH step IN ARRAY {{.Schema}}.capture_functions("table", object, definition) LOOP
		EXECUTE step;
	END LOOP;
	FOR step IN SELECT format('DROP FUNCTION %s_field%s', object, n::int) FROM {{.Schema}}.capture_list(), jsonb_object_keys(present) AS n
		WHERE source = "table" AND n::int > cardinality(key || columns)
	LOOP
		EXECUTE step;
	END LOOP;
	EXECUTE format('CREATE SEQUENCE IF NOT EXISTS %s_last MINVALUE -9223372036854775808 CYCLE', object);
	IF pg_sequence_last_value((object || '_last')::regclass) IS NULL THEN
		PERFORM setval((object || '_last')::regclass, 0);
	END IF;
	fired := object || '_trigger';

	-- Only the trigger's function has the owner's privileges, so nobody else may use it, whatever the
	-- default privileges are. The others can do nothing that their caller could not.
	FOR step IN
		SELECT format('ALTER FUNCTION %s OWNER TO %s', oid::regprocedure, c.relowner::regrole) FROM pg_proc
			WHERE pronamespace = c.relnamespace AND proname ~ ('^' || prefix || '_(key|deleted|same|read|send|trigger|field[0-9]+)$') AND proowner <> c.relowner
		UNION ALL SELECT format('ALTER SEQUENCE %s OWNER TO %s', oid::regclass, c.relowner::regrole) FROM pg_class
			WHERE oid = (object || '_last')::regclass AND relowner <> c.relowner
	LOOP
		EXECUTE step;
	END LOOP;
	EXECUTE format('GRANT EXECUTE ON FUNCTION %1$s_key, %1$s_deleted, %1$s_same, %1$s_read, %1$s_send TO PUBLIC', object);
	EXECUTE format('GRANT SELECT ON SEQUENCE %1$s_last TO PUBLIC; REVOKE ALL ON FUNCTION %1$s_trigger FROM PUBLIC', object);
	FOR step IN SELECT format('REVOKE ALL ON FUNCTION %s FROM %s CASCADE', fired, grantee::regrole) FROM pg_proc, aclexplode(proacl) WHERE oid = fired AND grantee <> proowner LOOP
		EXECUTE step;
	END LOOP;

	-- Partitions inherit the row trigger, but not the one for TRUNCATE. A detached one keeps only the latter.
	FOR step IN
		SELECT format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass) FROM pg_trigger
			WHERE tgfoid = fired AND tgparentid = 0 AND (tgrelid <> ALL (tree) OR tgname NOT IN (prefix, prefix || '_truncate'))
	LOOP
		EXECUTE step;
	END LOOP;
	IF cardinality(tree) <> (SELECT count(*) FROM pg_trigger WHERE tgfoid = fired AND tgtype = after_each_row AND tgqual IS NULL AND tgattr = '') THEN
		EXECUTE format('CREATE OR REPLACE TRIGGER %I AFTER INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW EXECUTE FUNCTION %s()', prefix, "table", fired);
	END IF;
	FOR step IN
		SELECT format('CREATE OR REPLACE TRIGGER %I BEFORE TRUNCATE ON %s EXECUTE FUNCTION %s()', prefix || '_truncate', relation, fired) FROM unnest(tree) AS relation
			WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relation AND tgfoid = fired AND tgtype = before_truncate AND tgqual IS NULL)
	LOOP
		EXECUTE step;
	END LOOP;
	FOR step IN SELECT format('ALTER TABLE ONLY %s ENABLE ALWAYS TRIGGER %I', tgrelid::regclass, tgname) FROM pg_trigger WHERE tgfoid = fired AND tgenabled <> 'A' LOOP
		EXECUTE step;
	END LOOP;
	PERFORM {{.Schema}}.capture_watch("table"::text, definition);
END
$capture$;

-- Ends a capture, if there is one. The table may have been dropped. This function has no search_path
-- of its own, because the caller's finds the table.
CREATE FUNCTION {{.Schema}}.uncapture("table" text) RETURNS void LANGUAGE plpgsql SET quote_all_identifiers = off AS $uncapture$
DECLARE
	parts pg_catalog.text[] := pg_catalog.parse_ident("table");
	names pg_catalog.text[];
	name  pg_catalog.text;
BEGIN
	IF "table" IS NULL THEN
		RAISE invalid_parameter_value USING MESSAGE = 'cannot uncapture: the table is NULL', HINT = 'Pass the name of a table, such as ''orders''.';
	ELSIF pg_catalog.to_regclass("table") IS NOT NULL THEN
		names := ARRAY[(pg_catalog.pg_identify_object('pg_catalog.pg_class'::pg_catalog.regclass, pg_catalog.to_regclass("table"), 0)).identity];
	ELSE
		RAISE NOTICE 'table % does not exist: removing what is left of its capture, if anything', "table";
		names := ARRAY(SELECT pg_catalog.format('%I.%I', schema, coalesce(parts[2], parts[1])) FROM pg_catalog.unnest(
			CASE WHEN parts[2] IS NULL THEN pg_catalog.current_schemas(false)::pg_catalog.text[] ELSE ARRAY[parts[1]] END) AS schema);
	END IF;
	FOREACH name IN ARRAY names LOOP
		PERFORM {{.Schema}}.capture_drop(name, NULL);
	END LOOP;
END
$uncapture$;

CREATE FUNCTION {{.Schema}}.uncapture("table" regclass) RETURNS void LANGUAGE plpgsql AS $uncapture$
BEGIN
	PERFORM {{.Schema}}.uncapture("table"::pg_catalog.text);
END
$uncapture$;

-- These functions are for the roles that may enqueue. capture_list reads only the catalog, and is for all.
GRANT EXECUTE ON FUNCTION {{.Schema}}.capture_list TO PUBLIC;
DO $grants$
DECLARE
	functions text := (SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc WHERE pronamespace = '{{.SchemaLiteral}}'::regnamespace
		AND proname IN ('capture', 'uncapture', 'capture_name', 'capture_watch', 'capture_check', 'capture_functions', 'capture_drop'));
	role text;
BEGIN
	EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', functions);
	FOR role IN SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
		FROM pg_proc, aclexplode(coalesce(proacl, acldefault('f', proowner))) WHERE oid = '{{.SchemaLiteral}}.enqueue'::regproc
	LOOP
		EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', functions, role);
	END LOOP;
END
$grants$;

-- The position of each unfinished run of postrider backfill. A key is the text of each of its columns.
CREATE TABLE {{.Schema}}.backfill (
	capture   text,
	topic     text,
	version   text   NOT NULL, -- of the capture
	after_key text[], -- where the last page ended
	last_key  text[] NOT NULL,
	skipped   jsonb  NOT NULL DEFAULT '[]', -- keys of the last page that were locked
	sent      bigint NOT NULL DEFAULT 0,
	PRIMARY KEY (capture, topic)
);

-- Existing operators may backfill.
DO $backfill$
DECLARE
	one record;
BEGIN
	FOR one IN
		SELECT grantee::regrole::text AS role FROM (
			SELECT relacl FROM pg_class WHERE oid = '{{.SchemaLiteral}}.audit'::regclass
			UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = '{{.SchemaLiteral}}.audit'::regclass AND attname = 'action'
		) AS held (acl), aclexplode(acl) WHERE privilege_type = 'INSERT' AND grantee <> 0
	LOOP
		EXECUTE format('GRANT SELECT, INSERT, UPDATE, DELETE ON %s.backfill TO %s', '{{.SchemaLiteral}}', one.role);
	END LOOP;
END
$backfill$;
