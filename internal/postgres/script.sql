{{- /* Only the results of quote may contain characters that it escapes. */ -}}
DO $migrate$
-- Creates or upgrades Postrider's schema, and skips what is already applied. Characters that
-- migration tools treat as placeholders are written as Unicode escapes, which unistr decodes.
DECLARE
	caller_path    pg_catalog.text := pg_catalog.current_setting('search_path');
	caller_strings pg_catalog.text := pg_catalog.current_setting('standard_conforming_strings');
	caller_timeout pg_catalog.text := pg_catalog.current_setting('lock_timeout');
	caller_role    pg_catalog.text := pg_catalog.current_setting('role');
	schema_name    pg_catalog.text;
	schema_id      pg_catalog.text;
	schema_oid     pg_catalog.oid;
	owner_role     pg_catalog.text;
	shards         pg_catalog.int4;
	shard_counts   pg_catalog.int4[]; -- the present number, and those before a reshard
	version        pg_catalog.int4 := 0;
	is_dump        pg_catalog.bool;
	taken          pg_catalog.text[];
	meta           pg_catalog.jsonb;
	functions      pg_catalog.oid[];
	attributes     pg_catalog.text[];
	steps          pg_catalog.text[] := '{}';
	step           pg_catalog.text;
	has_rows       pg_catalog.bool;
	name_advice    pg_catalog.text := ': the outbox needs this name. If the object is your application''s, rename it, or give the outbox a schema of its own';
BEGIN
IF pg_catalog.int4lt(pg_catalog.current_setting('server_version_num')::pg_catalog.int4, 140000) THEN
	RAISE 'Postrider needs PostgreSQL 14 or later';
END IF;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL standard_conforming_strings = on;
IF current_setting('server_encoding') <> 'UTF8' THEN
	RAISE USING MESSAGE = concat('the database has the encoding ', current_setting('server_encoding'), ', but the outbox needs UTF8'),
		HINT = 'Use a database that was created with CREATE DATABASE ... ENCODING ''UTF8'' TEMPLATE template0.';
END IF;
IF {{quote "?"}} <> chr(63) THEN
	RAISE 'the backslashes in this script were changed: read it from a file instead of pasting it into a string';
END IF;
schema_name := {{.Schema}};
schema_id := '"' || replace(schema_name, '"', '""') || '"';
IF octet_length(schema_name) NOT BETWEEN 1 AND 63 OR starts_with(schema_name, 'pg_'){{if not .Shards}} OR schema_name ~ '[$][a-z]+[$]'{{end}} THEN
	RAISE USING MESSAGE = concat('invalid schema name ', schema_id, ': use 1 to 63 bytes, without the prefix pg_ or a dollar-quote tag');
END IF;

PERFORM pg_advisory_xact_lock(hashtextextended('postrider migrate ' || schema_name, 0));
schema_oid := (SELECT oid FROM pg_namespace WHERE nspname = schema_name);
owner_role := (SELECT pg_get_userbyid(relowner) FROM pg_class WHERE relnamespace = schema_oid AND relname = '{{.Anchor}}');
functions := ARRAY(SELECT oid FROM pg_proc WHERE pronamespace = schema_oid);
IF owner_role IS NULL AND to_regclass(schema_id || '.{{.Anchor}}') IS NOT NULL THEN
	RAISE serialization_failure USING MESSAGE = 'another migration has committed since this transaction began: run it again';
END IF;
{{if .Inbox}}
IF owner_role IS NULL THEN
	steps := steps || {{(index .Steps 0).SQL}};
END IF;
IF owner_role IS NULL OR to_regproc(schema_id || '.inbox_record') IS NULL THEN
	steps := steps || {{(index .Steps 1).SQL}};
END IF;
IF steps <> '{}' OR EXISTS (SELECT FROM pg_proc WHERE pronamespace = schema_oid AND {{.ForgetsTooSoon}} AND pg_has_role(proowner, 'MEMBER')) THEN
	steps := steps || {{(index .Steps 2).SQL}};
END IF;
{{else}}
shards := (SELECT split_part(typname, '_', 3) FROM pg_type WHERE typnamespace = schema_oid AND typname ~ '^key_of_[0-9]+_shards$');
shard_counts := shards || {{.LaterCounts}};
shards := shard_counts[cardinality(shard_counts)];
IF owner_role IS NOT NULL THEN
	EXECUTE 'SELECT jsonb_object_agg(name, value) FROM ' || schema_id || '.meta' INTO meta;
	IF shards IS NULL AND meta ->> 'shards' IS NULL THEN
		RAISE duplicate_table USING MESSAGE = concat('table ', schema_id, '.meta is not the outbox''s', name_advice);
	END IF;
	version := coalesce(meta ->> 'version', '0');
	shards := coalesce((meta ->> 'shards')::int, shards); -- a restore can leave the type of a later reshard behind
	-- This fails if the snapshot is older than another migration.
	steps := steps || ('SELECT FROM ' || schema_id || '.meta FOR UPDATE');
ELSIF shards IS NOT NULL THEN
	RAISE USING MESSAGE = concat('schema ', schema_id, ' lacks the table meta, which has its version: restore it from a backup');
ELSE
	steps := steps || ('CREATE TABLE ' || schema_id || '.meta (name text PRIMARY KEY, value text NOT NULL)');
END IF;

-- A schema-only dump has the tables, but not the rows of meta.
is_dump := version = 0 AND shards IS NOT NULL;
IF is_dump THEN
	version := {{.DumpVersion}};
END IF;
taken := {{.Taken}};
IF taken <> '{}' THEN
	RAISE duplicate_object USING MESSAGE = concat('the outbox needs the names of these objects: ', array_to_string(taken, ', '),
		'. Nothing was changed. Rename them, also in your application, or give the outbox a schema of its own: ',
		'move them to another schema, or choose another one for a new outbox. Then migrate again');
END IF;
IF is_dump THEN
	FOR step IN SELECT oid::regclass FROM pg_class WHERE relnamespace = schema_oid AND relkind = 'r' AND relname ~ '^({{.Tables}}|log_[0-9]+)$' LOOP
		EXECUTE 'SELECT EXISTS (SELECT FROM ' || step || ')' INTO has_rows;
		IF has_rows THEN
			RAISE object_not_in_prerequisite_state USING MESSAGE = concat('table ', schema_id, '.meta is empty, but ', step,
				' has rows, so this may be a partial restore. Finish the restore. If only the rows of meta were lost, run: INSERT INTO ', schema_id,
				'.meta VALUES (''version'', ', version, '), (''shards'', ', shards, ') ON CONFLICT (name) DO UPDATE SET value = excluded.value');
		END IF;
	END LOOP;
	IF version >= 14 THEN -- no data follows, so captured tables must not wait for the end of a restore
		steps := steps || ('SELECT ' || schema_id || '.capture_lastval(NULL)');
	END IF;
END IF;

IF coalesce((meta ->> 'compatible_from')::int, version) > {{.Latest}} THEN
	RAISE USING MESSAGE = concat('the outbox tables were migrated by a later version (', version, ', this script knows {{.Latest}}): upgrade Postrider');
END IF;
{{- if .From}}
IF version < {{.From}} THEN
	RAISE USING MESSAGE = concat('the outbox tables have version ', version, ', but this script is for version {{.From}} or later: print it again without --from');
END IF;
{{- end}}
{{- if .Shards}}
IF shards <> {{.Shards}} AND (version < {{.Latest}}{{if ne .WantedShards "0"}} OR {{.Shards}} <> ALL (shard_counts){{end}}) THEN
	RAISE USING MESSAGE = concat('the outbox has ', shards, ' shards, not {{.Shards}}: print this script again with the right --shards');
END IF;
shards := coalesce(shards, {{.Shards}});
{{- else}}
IF shards <> nullif({{.WantedShards}}, 0) AND {{.WantedShards}} <> ALL (shard_counts) THEN
	RAISE USING MESSAGE = concat('the outbox has ', shards, ' shards, which cannot be changed by a migration: omit the option shards, or run "postrider reshard"');
END IF;
shards := coalesce(shards, nullif({{.WantedShards}}, 0), {{.DefaultShards}});
{{- end}}
IF shards <> nullif({{.WantedShards}}, 0) THEN
	RAISE WARNING USING MESSAGE = concat('the option for shards has no effect, because the outbox was resharded: set it to ', shards, ', or remove it');
END IF;
IF version = 0 AND {{.Namesake}} THEN
	RAISE WARNING USING MESSAGE = concat('the schema has the same name as role ', schema_id, ', so tables that this role creates without a schema name land in the outbox''s schema'),
		HINT = concat('ALTER ROLE ', schema_id, ' SET search_path = public, ', schema_id, ';');
END IF;
{{range .Steps}}
-- {{.Name}}
IF version < {{.Number}} THEN steps := steps || {{.SQL}};
END IF;
{{end}}
{{- if gt .CompatibleFrom 1}}
-- End the leases of relays that cannot use the new tables. The new token fences them. lease_until
-- stays, so nobody takes a shard while its old relay may still publish. A relay that joins or takes
-- a lease now waits for TRUNCATE, and then finds that it is too old.
IF version > 0 AND version < {{.CompatibleFrom}} THEN
	steps := steps || concat('UPDATE ', schema_id, '.cursor SET token = gen_random_uuid(); TRUNCATE ', schema_id, '.mark, ', schema_id, '.member');
END IF;
{{end}}
steps := steps || concat('INSERT INTO ', schema_id, '.meta (name, value) VALUES (''version'', {{.Latest}}), (''shards'', ', shards,
	'), (''compatible_from'', {{.CompatibleFrom}}) ON CONFLICT (name) DO UPDATE SET value = excluded.value');
IF (meta ->> 'version')::int >= {{.Latest}} THEN
	steps := '{}';
END IF;
{{end}}
-- IF NOT EXISTS would need the privilege to create schemas, which a schema's owner may lack.
IF schema_oid IS NULL THEN
	EXECUTE 'CREATE SCHEMA ' || schema_id;
END IF;
-- Work as the tables' owner, so that new objects get the same owner and default privileges.
IF pg_has_role(owner_role, CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 'SET' ELSE 'MEMBER' END) IS NOT TRUE THEN
	owner_role := current_user;
END IF;
-- CREATE OR REPLACE drops SECURITY DEFINER and SET clauses that an administrator has added.
attributes := ARRAY({{.Attributes}});

SET LOCAL lock_timeout = '{{.LockWait}}'; -- applications queue behind a migration that waits for a lock
FOR attempt IN 1 .. {{.Attempts}} LOOP
	BEGIN
		FOREACH step IN ARRAY steps LOOP
			BEGIN
				IF owner_role <> current_user THEN
					PERFORM set_config('role', owner_role, true);
					EXECUTE step;
					PERFORM set_config('role', caller_role, true);
					CONTINUE;
				END IF;
			EXCEPTION WHEN insufficient_privilege THEN
				NULL; -- a function may have another owner, so try with the caller's privileges
			END;
			EXECUTE step;
		END LOOP;
		EXIT;
	EXCEPTION WHEN OTHERS THEN
		IF SQLSTATE IN ('42P07', '42710', '42723', '42725') THEN -- a duplicate table, type or function, or an ambiguous function
			RAISE USING ERRCODE = SQLSTATE, MESSAGE = SQLERRM || name_advice;
		ELSIF SQLSTATE NOT IN ('55P03', '40P01') THEN
			RAISE USING ERRCODE = SQLSTATE, MESSAGE = SQLERRM; -- without the context, which quotes a whole migration
		ELSIF attempt = {{.Attempts}} THEN
			RAISE lock_not_available USING MESSAGE = 'lock timeout: open transactions use the outbox tables. Nothing was changed: run the migration again';
		END IF;
	END;
	PERFORM pg_sleep(1 + random());
END LOOP;

FOR step IN
	SELECT unnest(attributes) EXCEPT {{.Attributes}}
	UNION ALL SELECT concat('ALTER FUNCTION ', oid::regprocedure, ' OWNER TO ', quote_ident(owner_role)) FROM pg_proc
		WHERE pronamespace = schema_oid AND proname IN ({{.Functions}}) AND oid <> ALL (functions) AND pg_get_userbyid(proowner) <> owner_role
LOOP
	EXECUTE step;
END LOOP;
{{- if not .Inbox}}

-- The caller may own triggers that the tables' owner could not upgrade.
IF version < 14 AND owner_role <> current_user THEN
	EXECUTE 'SELECT FROM ' || schema_id || '.capture_upgrade()';
END IF;
{{- end}}
{{- if .HasTriggers}}

-- The message tables get their triggers; see commit_install.
PERFORM set_config('postrider.migrating', 'on', true);
{{- if .InstallsTriggers}}
EXECUTE 'SELECT ' || schema_id || '.commit_install()';
{{- else}}
IF meta IS NULL THEN -- nobody uses them yet
	EXECUTE 'SELECT ' || schema_id || '.commit_install()';
END IF;
{{- end}}
{{- end}}

PERFORM set_config('lock_timeout', caller_timeout, true), set_config('standard_conforming_strings', caller_strings, true),
	set_config('search_path', caller_path, true);
END
$migrate$;
