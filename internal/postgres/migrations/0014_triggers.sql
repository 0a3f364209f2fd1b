-- postrider:compatible_from 1
--
-- This migration makes the triggers of captured and adopted tables safe beside logical replication, and
-- beside migration tools that drop a sequence which they do not know. It locks no table.
--
-- It can run again, because 0.5.0 takes a schema-only dump of this version for version 13.

-- This sequence has no value while a dump is being loaded, because a restore sets sequences after all
-- rows. Triggers also use it to put back lastval(), which needs the privilege to read it.
CREATE SEQUENCE IF NOT EXISTS {{.Schema}}.capture_last MINVALUE -9223372036854775808 CYCLE;
GRANT SELECT ON SEQUENCE {{.Schema}}.capture_last TO PUBLIC;

-- Gives capture_last a value, and makes lastval() return before, unless that is NULL. Each session has
-- its own lastval(). This runs as its owner, because a role that could reset the sequence could evade capture.
-- Each name has its schema, because setting a search_path would slow every captured write.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture_lastval(before bigint) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER AS $lastval$
DECLARE
	unused pg_catalog.int8;
BEGIN
	IF before IS NOT NULL THEN
		unused := pg_catalog.nextval('{{.SchemaLiteral}}.capture_last');
		unused := pg_catalog.setval('{{.SchemaLiteral}}.capture_last', before);
	ELSIF pg_catalog.pg_sequence_last_value('{{.SchemaLiteral}}.capture_last') IS NULL THEN
		unused := pg_catalog.setval('{{.SchemaLiteral}}.capture_last', 0);
	END IF;
	RETURN before;
END
$lastval$;

-- The source of a trigger's function. object is the prefix of the table's functions in SQL.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture_trigger(object text, record jsonb) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $trigger$
DECLARE
	outbox CONSTANT text := '{{.SchemaLiteral}}';
	-- A comment with the record. A literal with two dashes would not survive tools that strip comments.
	first_line CONSTANT text := repeat('-', 2) || ' ' || record::text;
BEGIN
	RETURN format($body$%4$s
DECLARE
	topic    CONSTANT text := %3$L;
	works    boolean;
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
		-- The messages may arrive with the rows: by a subscription, or from a copy that has not yet set its sequences.
		-- A dump turns check_function_bodies off. Other tools that copy work as a replica, but have no subscription.
		IF current_setting('session_replication_role') = 'replica' OR current_setting('check_function_bodies') = 'off' THEN
			IF current_setting('session_replication_role') = 'replica' AND EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = %5$L::regclass) THEN
				RETURN NULL;
			END IF;
			IF pg_sequence_last_value(%7$L) IS NULL AND (current_setting('check_function_bodies') = 'off' OR NOT EXISTS (SELECT FROM pg_subscription_rel)) THEN
				RETURN NULL;
			END IF;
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
		-- This fails if the session has no such value, or one that we may not read. A block of its own would cost time.
		works := true;
		before := lastval();
	EXCEPTION WHEN undefined_function OR undefined_table OR invalid_schema_name OR insufficient_privilege OR object_not_in_prerequisite_state THEN
		IF works IS NOT TRUE THEN
			RAISE object_not_in_prerequisite_state USING MESSAGE = format('the capture of table %%s is broken: %%s', TG_RELID::regclass, SQLERRM),
				HINT = 'A migration has dropped a captured column, renamed the schema, changed the owner or forced row security. Call capture again, or uncapture.';
		END IF;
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
	unused := %2$s.capture_lastval(before);
	RETURN NULL;
END
$body$, object, outbox, record ->> 'topic', first_line, outbox || '.log_0', object || '_key', outbox || '.capture_last');
END
$trigger$;

-- The statements that create a table's functions. object is the prefix of their names in SQL.
-- Those that name columns have SQL-standard bodies: PostgreSQL keeps them right if a column or the
-- table is renamed, and refuses to drop or retype a column that they use.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture_functions(source regclass, object text, record jsonb) RETURNS text[]
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $functions$
DECLARE
	-- Without enable_seqscan, a plan that was made for an empty table would make a bulk insert quadratic.
	settings text := 'SET search_path = pg_catalog, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off SET TimeZone = ''UTC''';
	outbox   CONSTANT text := '{{.SchemaLiteral}}';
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

		format('CREATE OR REPLACE FUNCTION %s_trigger() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER %s AS %L', object, settings, {{.Schema}}.capture_trigger(object, record))];
END
$functions$;

-- From now on, each change of the listed columns enqueues a message. A second call replaces the topic
-- and the columns, and repairs the triggers. If there is nothing to change, it blocks no writer.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture("table" regclass, topic text, columns text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET quote_all_identifiers = off SET client_min_messages = warning AS $capture$
DECLARE
	c          pg_class;
	prefix     text;
	object     text;
	tree       regclass[];
	key        text[];
	definition jsonb;
	swapped    boolean;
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
		'partitions', (SELECT count(*) FROM pg_partition_tree("table") WHERE isleaf), 'version', 2);

	IF EXISTS (SELECT FROM {{.Schema}}.capture_list() WHERE CASE WHEN source = "table"
		THEN key IS DISTINCT FROM ARRAY(SELECT present ->> n::text FROM generate_series(1, jsonb_array_length(record::jsonb -> 'key')) AS n)
		WHEN source IS NULL AND name = prefix THEN to_jsonb(key) <> record::jsonb -> 'key' END)
	THEN
		RAISE WARNING 'the messages of % get other keys, and the old keys get no deleted message', "table"
			USING HINT = 'Empty each copy of the table, and run a backfill.';
	END IF;

	-- The record is the same if other columns have taken the fields' names. Then nothing is kept, so that this
	-- call waits for writers and a backfill begins again.
	swapped := EXISTS (SELECT FROM {{.Schema}}.capture_list() WHERE source = "table" AND record = definition::text
		AND present IS DISTINCT FROM (SELECT jsonb_object_agg(n, field) FROM unnest(key || columns) WITH ORDINALITY AS f (field, n)));
	PERFORM {{.Schema}}.capture_drop("table"::text, CASE WHEN NOT swapped THEN object END);
	IF NOT EXISTS (SELECT FROM {{.Schema}}.capture_list() WHERE source = "table" AND record = definition::text) THEN
		-- This waits for open transactions that have written to the table. All later ones use the new definition.
		EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', "table");
		EXECUTE format('DROP SEQUENCE IF EXISTS %s_last', object); -- the first version of the trigger had one
	END IF;
	FOREACH step IN ARRAY {{.Schema}}.capture_functions("table", object, definition) LOOP
		EXECUTE step;
	END LOOP;
	FOR step IN SELECT format('DROP FUNCTION %s_field%s', object, n::int) FROM {{.Schema}}.capture_list(), jsonb_object_keys(present) AS n
		WHERE source = "table" AND n::int > cardinality(key || columns)
	LOOP
		EXECUTE step;
	END LOOP;
	fired := object || '_trigger';

	-- Only the trigger's function has the owner's privileges, so nobody else may use it, whatever the
	-- default privileges are. The others can do nothing that their caller could not.
	FOR step IN
		SELECT format('ALTER FUNCTION %s OWNER TO %s', oid::regprocedure, c.relowner::regrole) FROM pg_proc
			WHERE pronamespace = c.relnamespace AND proname ~ ('^' || prefix || '_(key|deleted|same|read|send|trigger|field[0-9]+)$') AND proowner <> c.relowner
		UNION ALL SELECT format('ALTER SEQUENCE %s OWNER TO %s', oid::regclass, c.relowner::regrole) FROM pg_class
			WHERE oid = to_regclass(object || '_last') AND relowner <> c.relowner
	LOOP
		EXECUTE step;
	END LOOP;
	EXECUTE format('GRANT EXECUTE ON FUNCTION %1$s_key, %1$s_deleted, %1$s_same, %1$s_read, %1$s_send TO PUBLIC', object);
	EXECUTE format('REVOKE ALL ON FUNCTION %s_trigger FROM PUBLIC', object);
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
	-- With the oid, status notices a table that was restored alone. A schema dump must not depend on it.
	PERFORM {{.Schema}}.capture_watch("table"::text, definition || jsonb_build_object('oid', c.oid::bigint));
END
$capture$;

-- Replaces the outdated trigger functions of captured and adopted tables, as far as the caller may. It
-- returns a line for each. Writers go on, and messages stay as they are, also those of a renamed column.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture_upgrade() RETURNS SETOF text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET quote_all_identifiers = off AS $upgrade$
DECLARE
	outbox     CONSTANT text := '{{.SchemaLiteral}}';
	replica    CONSTANT text := 'current_setting(''session_replication_role'') = ''replica''';
	subscribed CONSTANT text := format($body$BEGIN
	IF %s THEN
		IF EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = %L::regclass) THEN
			RETURN NULL;
		END IF;
	END IF;$body$, replica, outbox || '.log_0');
	one        record;
	body       text;
	definition text;
	quote      text;
	ending     text;
	unchanged  text;
BEGIN
	FOR one IN
		WITH fired AS (
			SELECT p.oid, nspname, proname, prosrc FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = pronamespace
			WHERE prorettype = 'trigger'::regtype AND prolang = (SELECT oid FROM pg_language WHERE lanname = 'plpgsql')
				AND strpos(prosrc, 'FROM pg_subscription_rel') = 0)
		-- A function that no longer sends has missed changes. status must go on reporting it.
		SELECT f.oid, f.prosrc, l.name, l.home, l.source, l.record FROM {{.Schema}}.capture_list() AS l
			JOIN fired AS f ON f.nspname = l.home::name AND f.proname = (l.name || '_trigger')::name WHERE strpos(f.prosrc, '_read(NEW)') > 0
		UNION ALL SELECT f.oid, f.prosrc, left(f.proname, -length('_trigger')), NULL, NULL, NULL FROM fired AS f
			WHERE f.nspname = {{.SchemaText}} AND f.proname ~ '^adopted_[a-z0-9_]+_trigger$' AND strpos(f.prosrc, '_refused') > 0
		ORDER BY name
	LOOP
		BEGIN
			IF one.record IS NULL THEN
				body := overlay(one.prosrc PLACING subscribed FROM strpos(one.prosrc, 'BEGIN') FOR length('BEGIN'));
				body := replace(body, replica || ' OR', format('(%s AND NOT EXISTS (SELECT FROM pg_subscription_rel)) OR', replica));
			ELSE
				body := {{.Schema}}.capture_trigger(format('%I.%s', one.home, one.name), one.record::jsonb || '{"version": 2}');
			END IF;

			-- This changes nothing, but nobody else can replace or drop the function from now on.
			EXECUTE format('ALTER FUNCTION %s VOLATILE', one.oid::regprocedure);
			definition := pg_get_functiondef(one.oid);
			quote := substring(definition FROM '([$]functionx*[$]).$');
			ending := concat(quote, one.prosrc, quote, chr(10));
			IF right(definition, length(ending)) <> ending THEN
				RAISE 'another transaction has just replaced its function';
			END IF;
			EXECUTE left(definition, -length(ending)) || quote_literal(body);

			-- An unfinished backfill knows its capture by this hash. With the old one it would begin again.
			IF has_table_privilege(outbox || '.backfill', 'UPDATE') THEN
				FOR unchanged IN SELECT concat_ws(' ',
					(SELECT string_agg(format('%s:%s', oid, xmin), ' ' ORDER BY oid) FROM pg_trigger AS g
						WHERE starts_with(tgname, one.name) AND tgrelid = ANY (one.source || ARRAY(SELECT relid::oid FROM pg_partition_tree(one.source)))
							AND (tgrelid = one.source OR NOT EXISTS (SELECT FROM pg_depend AS d WHERE classid = 'pg_trigger'::regclass AND objid = g.oid AND d.xmin = g.xmin))),
					(SELECT format('%s:%s:%s', indkey, indclass, indcollation) FROM pg_index WHERE indrelid = one.source AND indisprimary))
					WHERE EXISTS (SELECT FROM {{.Schema}}.backfill WHERE capture = one.name)
				LOOP
					UPDATE {{.Schema}}.backfill SET version = encode(sha256(convert_to(body || ' ' || unchanged, 'UTF8')), 'hex')
					WHERE capture = one.name AND version = encode(sha256(convert_to(one.prosrc || ' ' || unchanged, 'UTF8')), 'hex');
				END LOOP;
			END IF;
			RETURN NEXT format('upgraded %s', one.oid::regprocedure);
		EXCEPTION WHEN OTHERS THEN
			RETURN NEXT format('did not upgrade %s: %s', one.oid::regprocedure, SQLERRM);
		END;
	END LOOP;

	-- With the names of the columns that an adopted table's messages come from, status notices a swap.
	IF has_table_privilege(outbox || '.meta', 'UPDATE') THEN
		UPDATE {{.Schema}}.meta AS m SET value = m.value::jsonb || jsonb_build_object('columns', ARRAY(
			SELECT attname FROM pg_attribute WHERE (attrelid, attnum) IN (
				SELECT refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND refclassid = 'pg_class'::regclass)
			ORDER BY attnum))
		FROM pg_proc AS p WHERE p.pronamespace = outbox::regnamespace AND p.proname = (m.name || '_read')::name
			AND CASE WHEN starts_with(m.name, 'adopted_') THEN m.value::jsonb ->> 'columns' IS NULL END;
	END IF;
END
$upgrade$;

-- Everybody may call the new functions, so that earlier grants still suffice. They let nobody do more than before.
GRANT EXECUTE ON FUNCTION {{.Schema}}.capture_lastval, {{.Schema}}.capture_trigger, {{.Schema}}.capture_upgrade TO PUBLIC;

UPDATE {{.Schema}}.meta AS m SET value = m.value::jsonb || jsonb_build_object('oid', l.source::bigint)
FROM {{.Schema}}.capture_list() AS l WHERE l.name = m.name AND l.source IS NOT NULL;

DO $triggers$
BEGIN
	-- If another role runs this migration, capture_lastval goes to the tables' owner afterwards.
	EXECUTE format('GRANT ALL ON SEQUENCE %s.capture_last TO %s', '{{.SchemaLiteral}}',
		(SELECT relowner::regrole FROM pg_class WHERE oid = '{{.SchemaLiteral}}.meta'::regclass));
	PERFORM {{.Schema}}.capture_lastval(NULL);
	PERFORM {{.Schema}}.capture_upgrade();
END
$triggers$;
