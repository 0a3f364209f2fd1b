-- Roles for the schema {{.Schema}}. What others have in it stays as it is. Nobody logs
-- in with them: grant them to the roles that do, such as GRANT {{.Writer}} TO shop.
--
-- For a superuser, or who may create roles and owns the schema. Safe to run again,
-- and to be run again after every migration: it takes away what is not needed.
{{.Begin}}SET LOCAL lock_timeout = '500ms'; -- changing an owner must keep nobody waiting: if it fails, run it again

DO $roles$
DECLARE
	role       text;
	one        record;
	schema_oid oid;
	relations  name[] := ARRAY[{{.Relations}}];
	functions  oid[];
	counts     int[]; -- of shards, after each postrider reshard
BEGIN
	schema_oid := to_regnamespace('{{.SchemaLiteral}}');
	counts := {{.LaterCounts}};
	IF to_regtype('{{.KeyType}}') IS NULL AND {{len .Logs}} <> ALL (counts) THEN
		RAISE 'schema % has no tables, or not {{len .Logs}} shards: print this with --shards', '{{.SchemaLiteral}}';
	END IF;
	IF coalesce((SELECT value::int FROM {{.Schema}}.meta WHERE name = 'version'), 0) < {{.Latest}} THEN
		RAISE 'schema % lacks migrations: run "postrider migrate up", and then this script', '{{.SchemaLiteral}}';
	END IF;
	-- An application's functions may have our names. Ours are those with our signatures.
	functions := ARRAY(SELECT ('{{.SchemaLiteral}}.' || signature)::regprocedure FROM unnest(ARRAY[
		{{.Functions}}]) AS signature);
	-- So is what postrider reshard has added.
	relations := relations || ARRAY(SELECT format(name, shard)::name
		FROM generate_series({{len .Logs}}, counts[cardinality(counts)] - 1) AS shard, unnest('{log_%s,log_%s_seq}'::text[]) AS name);
	functions := functions || ARRAY(SELECT oid FROM pg_proc WHERE pronamespace = schema_oid AND {{.IsAdded}});
	FOREACH role IN ARRAY ARRAY[{{range $i, $r := .Literals}}{{if $i}}, {{end}}{{$r}}{{end}}] LOOP
		IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = role) THEN
			EXECUTE format('CREATE ROLE %I NOLOGIN', role);
		END IF;
	END LOOP;
	-- The trigger of a captured table enqueues as the table's owner. One that may do so now still may afterwards.
	FOR one IN
		SELECT DISTINCT r.oid::regrole AS owner FROM {{.Schema}}.capture_list() AS l JOIN pg_roles AS r ON r.oid = l.owner
			WHERE l.source IS NOT NULL AND NOT r.rolsuper AND r.rolname::text <> ALL (ARRAY[{{range $i, $r := .Literals}}{{if $i}}, {{end}}{{$r}}{{end}}])
				AND NOT pg_has_role(r.oid, {{index .Literals 1}}, 'USAGE') AND has_column_privilege(r.oid, '{{.SchemaLiteral}}.log_0', 'payload', 'INSERT')
	LOOP
		EXECUTE format('GRANT %I TO %s', {{index .Literals 1}}, one.owner);
	END LOOP;
	-- Everything is the owner's, so that its default privileges hold for all. From
	-- PostgreSQL 16 on, whoever created a role may not act as it without this GRANT.
	role := {{index .Literals 0}};
	IF NOT pg_has_role(role, CASE WHEN current_setting('server_version_num')::int >= 160000 THEN 'SET' ELSE 'MEMBER' END) THEN
		EXECUTE format('GRANT %I TO %I', role, current_user);
	END IF;
	-- A schema with other tables or functions keeps its owner, and loses no privilege.
	IF EXISTS (SELECT FROM pg_class WHERE relnamespace = schema_oid AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND relname <> ALL (relations) AND relname !~ '^adopted_')
		OR EXISTS (SELECT FROM pg_proc WHERE pronamespace = schema_oid AND oid <> ALL (functions) AND proname !~ '^adopted_')
	THEN
		GRANT USAGE, CREATE ON SCHEMA {{.Schema}} TO {{.Owner}};
	ELSE
		IF (SELECT nspowner FROM pg_namespace WHERE oid = schema_oid) <> quote_ident(role)::regrole THEN
			ALTER SCHEMA {{.Schema}} OWNER TO {{.Owner}};
		END IF;
		REVOKE ALL ON SCHEMA {{.Schema}} FROM PUBLIC, {{.All}};
	END IF;
	FOR one IN
		SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END AS kind, oid::regclass::text AS name, relowner AS owner FROM pg_class
			WHERE relnamespace = schema_oid AND relkind IN ('r', 'p', 'v', 'S') AND relname = ANY (relations)
		UNION ALL SELECT 'ROUTINE', oid::regprocedure::text, proowner FROM pg_proc WHERE oid = ANY (functions)
		UNION ALL SELECT 'DOMAIN', oid::regtype::text, typowner FROM pg_type
			WHERE typnamespace = schema_oid AND typtype = 'd' AND (typname::text ~ '^(message_(time|topic|type|headers|payload)|split_into_[0-9]+_shards)$'
				OR oid IN (SELECT atttypid FROM pg_attribute WHERE attrelid = '{{.SchemaLiteral}}.log_0'::regclass AND attname = 'key'))
		ORDER BY kind DESC -- a column's sequence changes its owner with the table
	LOOP
		IF one.owner <> quote_ident(role)::regrole AND (one.kind <> 'SEQUENCE' OR one.name ~ '(capture_last|wake_budget)"*$') THEN
			EXECUTE format('ALTER %s %s OWNER TO %I', one.kind, one.name, role);
		END IF;
		IF one.kind <> 'DOMAIN' THEN
			EXECUTE format('REVOKE ALL ON %s %s FROM PUBLIC, %s', one.kind, one.name, '{{.AllLiteral}}');
		END IF;
	END LOOP;
END
$roles$;

GRANT USAGE ON SCHEMA {{.Schema}} TO {{.All}};

-- These need no grant of their own: they read and write nothing without the privileges of a writer or a consumer.
GRANT EXECUTE ON FUNCTION {{functions "enqueue_message checked_payload enqueued inbox_record inbox_forget"}} TO PUBLIC;
GRANT EXECUTE ON FUNCTION {{.Schema}}.enqueue(text, text, text, text, json, text, timestamptz, timestamptz, uuid) TO PUBLIC;

-- An application enqueues. It reads no message and chooses no number.
GRANT EXECUTE ON FUNCTION {{functions "enqueue enqueue_text lock_keys shard_of"}} TO {{.Writer}};
GRANT INSERT (id, topic, key, type, payload, content_type, headers, not_before, expires) ON {{.LogList}} TO {{.Writer}};
GRANT USAGE ON SEQUENCE {{.SequenceList}} TO {{.Writer}};

-- An application schedules and cancels timers, and reads none. The functions for PUBLIC need the writer's.
GRANT EXECUTE ON FUNCTION {{functions "schedule_bytes"}}, {{.Schema}}.cancel(text, text, text) TO {{.Writer}};
GRANT EXECUTE ON FUNCTION {{functions "schedule scheduled"}}, {{.Schema}}.cancel(text, anyelement, text) TO PUBLIC;
-- A relay fires due timers, and enqueues the runs of schedules. It can enqueue nothing else.
GRANT EXECUTE ON FUNCTION {{functions "next_timer await_timer fire_timers cron_enqueue"}} TO {{.Relay}};
GRANT SELECT ON {{.Schema}}.timer TO {{.Relay}};
GRANT SELECT, INSERT, UPDATE ON {{.Schema}}.cron TO {{.Relay}};
GRANT DELETE ON {{.Schema}}.timer TO {{.Operator}};

-- An application may capture the tables that it owns. An operator backfills them.
GRANT EXECUTE ON FUNCTION {{functions "capture uncapture capture_name capture_watch capture_check capture_functions capture_drop"}} TO {{.Writer}};
GRANT EXECUTE ON FUNCTION {{functions "capture_list"}} TO PUBLIC;
GRANT INSERT, UPDATE, DELETE ON {{.Schema}}.backfill TO {{.Operator}};

-- These change only what their caller owns, and its own lastval().
GRANT EXECUTE ON FUNCTION {{functions "capture_lastval capture_trigger capture_upgrade"}} TO PUBLIC;
GRANT SELECT ON SEQUENCE {{.Schema}}.capture_last TO PUBLIC;

-- This writes nothing without the privileges of a consumer.
GRANT EXECUTE ON FUNCTION {{functions "inbox_claim"}} TO PUBLIC;
-- For relays that sleep until a commit wakes them. These allow no more than NOTIFY, and show nothing without a relay's privileges.
GRANT SELECT, UPDATE ON SEQUENCE {{.Schema}}.wake_budget TO PUBLIC;
GRANT EXECUTE ON FUNCTION {{functions "idle_state"}} TO PUBLIC;
-- This changes only what its caller owns. The trigger that it adds runs as the owner, and needs no grant.
GRANT EXECUTE ON FUNCTION {{functions "commit_install"}} TO PUBLIC;

-- A relay reads the log, keeps its own state, and deletes what is old. To hear of
-- messages by the write-ahead log as well, which is up to you, it needs the attribute
-- REPLICATION, which no role hands on and which this does not give, since whoever has
-- it may copy the whole server where pg_hba.conf lets it; and a publication. Both by
-- a superuser; or the publication by a member of the owner, if that may CREATE in the database:
--   ALTER ROLE relay REPLICATION; -- the one that logs in
--   CREATE PUBLICATION {{.Schema}} FOR TABLE {{.LogList}} WITH (publish = 'insert');
GRANT SELECT, DELETE ON {{.LogList}} TO {{.Relay}};
GRANT SELECT, INSERT, UPDATE ON {{.Schema}}.cursor, {{.Schema}}.retention, {{.Schema}}.receipt TO {{.Relay}};
GRANT SELECT, INSERT, UPDATE, DELETE ON {{.Schema}}.gap, {{.Schema}}.mark, {{.Schema}}.parked, {{.Schema}}.member, {{.Schema}}.fleet TO {{.Relay}};
GRANT SELECT ON {{.Schema}}.meta, {{.Schema}}.route TO {{.Relay}};
GRANT SELECT ON SEQUENCE {{.SequenceList}} TO {{.Relay}};
GRANT USAGE ON SEQUENCE {{.Schema}}.parked_arrival_seq TO {{.Relay}};
GRANT EXECUTE ON FUNCTION {{functions "takes_topic"}} TO {{.Relay}};

-- A viewer looks at everything: status, list, show, audit, and the tables.
GRANT SELECT ON {{.TableList}} TO {{.Viewer}}, {{.Operator}};
GRANT SELECT ON SEQUENCE {{.SequenceList}}, {{.Schema}}.parked_arrival_seq, {{.Schema}}.audit_id_seq TO {{.Viewer}}, {{.Operator}};
GRANT EXECUTE ON FUNCTION {{functions "takes_topic shard_of"}} TO {{.Viewer}}, {{.Operator}};

-- An operator also acts on messages and routes, each time with a record of it.
GRANT INSERT, UPDATE (state, due_at, attempts, expires, changed_at, headers, payload), DELETE ON {{.Schema}}.parked TO {{.Operator}};
GRANT USAGE ON SEQUENCE {{.Schema}}.parked_arrival_seq TO {{.Operator}};
GRANT INSERT, UPDATE, DELETE ON {{.Schema}}.route TO {{.Operator}};
GRANT UPDATE (pos, unsettled, token, lease_until, seen, coverage), DELETE ON {{.Schema}}.cursor TO {{.Operator}};
GRANT INSERT, UPDATE (coverage) ON {{.Schema}}.retention TO {{.Operator}};
GRANT DELETE ON {{.Schema}}.gap, {{.Schema}}.mark TO {{.Operator}};
GRANT UPDATE (route) ON {{.Schema}}.cron TO {{.Operator}};
GRANT INSERT (who, action, route, filter, count, note), UPDATE (count) ON {{.Schema}}.audit TO {{.Operator}};
GRANT INSERT ON {{.Schema}}.audit_part TO {{.Operator}};

-- An operator erases messages, with their errors and the audit's filters about them.
GRANT UPDATE (xid, not_before, expires, key, content_type, headers, payload) ON {{.LogList}} TO {{.Operator}};
GRANT UPDATE (closes, error, key, content_type, error_class, history, reason, waits_for, call_token, call_crashes, give_up_error) ON {{.Schema}}.parked TO {{.Operator}};
GRANT UPDATE (filter, note) ON {{.Schema}}.audit TO {{.Operator}};
GRANT UPDATE (erased_at) ON {{.Schema}}.member TO {{.Operator}};
GRANT DELETE ON {{.Schema}}.receipt TO {{.Operator}};

-- Shards that postrider reshard has added get the privileges of the first one.
DO $roles$
DECLARE
	schema_oid oid   := '{{.SchemaLiteral}}'::regnamespace;
	counts     int[] := {{.LaterCounts}};
	statement  text;
BEGIN
	FOR statement IN
		SELECT format('GRANT %s %s ON %s.%s TO %s', a.privilege_type, granted.columns, '{{.SchemaLiteral}}', replace(c.relname, '0', shard::text), a.grantee::regrole)
		FROM generate_series({{len .Logs}}, counts[cardinality(counts)] - 1) AS shard, pg_class AS c,
			LATERAL (SELECT '', relacl UNION ALL SELECT format('(%I)', attname), attacl FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) AS granted (columns, acl),
			aclexplode(granted.acl) AS a
		WHERE c.relnamespace = schema_oid AND c.relname IN ('log_0', 'log_0_seq')
			AND pg_get_userbyid(a.grantee)::text IN ({{range $i, $r := slice .Literals 1}}{{if $i}}, {{end}}{{$r}}{{end}})
	LOOP
		EXECUTE statement;
	END LOOP;
END
$roles$;

-- A consumer that keeps its inbox here.
GRANT SELECT, INSERT, DELETE ON {{.Schema}}.inbox TO {{.Consumer}};

-- The trigger of an adopted table enqueues with the rights of the role that created it.
-- Relays write the table's status column, and status and doctor look at it.
DO $roles$
DECLARE
	one record;
BEGIN
	FOR one IN
		SELECT format('%s.%s', pronamespace::regnamespace, left(proname, -length('trigger'))) AS prefix, proowner::regrole AS owner FROM pg_proc
			WHERE pronamespace = '{{.SchemaLiteral}}'::regnamespace AND proname::text ~ '^adopted_[a-z0-9_]+_trigger$'
	LOOP
		CONTINUE WHEN to_regclass(one.prefix || 'refused') IS NULL; -- an application's function
		IF NOT has_function_privilege(one.owner, '{{.SchemaLiteral}}.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)', 'EXECUTE') THEN
			EXECUTE format('GRANT %I TO %s', {{index .Literals 1}}, one.owner);
		END IF;
		IF to_regproc(one.prefix || 'mark') IS NOT NULL THEN
			EXECUTE format('GRANT EXECUTE ON FUNCTION %smark TO %I', one.prefix, {{index .Literals 2}});
		END IF;
		EXECUTE format('GRANT SELECT ON %1$srefused TO %2$I, %3$I, %4$I; GRANT EXECUTE ON FUNCTION %1$sattached TO %2$I, %3$I, %4$I',
			one.prefix, {{index .Literals 2}}, {{index .Literals 3}}, {{index .Literals 4}});
	END LOOP;
END
$roles$;

-- What a later migration adds can be read until this is run again.
ALTER DEFAULT PRIVILEGES FOR ROLE {{.Owner}} IN SCHEMA {{.Schema}} GRANT SELECT ON TABLES TO {{.Relay}}, {{.Viewer}}, {{.Operator}};
ALTER DEFAULT PRIVILEGES FOR ROLE {{.Owner}} IN SCHEMA {{.Schema}} GRANT SELECT ON SEQUENCES TO {{.Relay}}, {{.Viewer}}, {{.Operator}};
ALTER DEFAULT PRIVILEGES FOR ROLE {{.Owner}} REVOKE ALL ON ROUTINES FROM PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE {{.Owner}} REVOKE ALL ON TYPES FROM PUBLIC;
{{.End}}