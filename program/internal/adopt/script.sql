{{define "functions"}}
{{- if .Salted}}{{template "ids" .}}{{end}}
DO $body$
BEGIN
	IF to_regtype({{literal (.Object "message")}}) IS NULL THEN
		CREATE TYPE {{.Object "message"}} AS (
			id uuid, topic text, key text, type text, payload bytea, content_type text, headers json, not_before timestamptz,
			status text, state text, problem text);
	END IF;
END
$body$;

-- A value as text, whatever the settings of the session are.
CREATE OR REPLACE FUNCTION {{.Object "text"}}(value anyelement) RETURNS text LANGUAGE plpgsql STABLE STRICT
SET search_path = pg_catalog, pg_temp SET DateStyle = 'ISO, MDY' SET TimeZone = 'UTC' SET IntervalStyle = postgres
SET extra_float_digits = 1 SET bytea_output = hex SET lc_monetary = 'C' SET quote_all_identifiers = off AS $body$
BEGIN
	RETURN value::text;
END
$body$;

-- Bytes as text. If they are not UTF-8, or have a NUL, they become \x and hexadecimal digits.
CREATE OR REPLACE FUNCTION {{.Object "utf8"}}(value bytea) RETURNS text LANGUAGE plpgsql STABLE STRICT AS $body$
BEGIN
	RETURN convert_from(value, 'UTF8');
EXCEPTION WHEN data_exception THEN
	RETURN chr(92) || 'x' || encode(value, 'hex');
END
$body$;

-- An object without its null fields. jsonb_strip_nulls would also change the other fields.
CREATE OR REPLACE FUNCTION {{.Object "headers"}}(object jsonb) RETURNS jsonb LANGUAGE plpgsql IMMUTABLE STRICT AS $body$
BEGIN
	IF jsonb_strip_nulls(object) = object THEN
		RETURN object;
	END IF;
	RETURN object - ARRAY(SELECT key FROM jsonb_each(object) WHERE value = 'null');
END
$body$;
{{- range .SQL.Parses}}
-- NULL for text that is not JSON. The block writes nothing, so it needs no transaction id.
CREATE OR REPLACE FUNCTION {{$.Object "json"}}(value {{.}}) RETURNS jsonb LANGUAGE plpgsql STABLE STRICT SET standard_conforming_strings = on AS $body$
BEGIN
	RETURN regexp_replace({{if eq . "bytea"}}convert_from(value, 'UTF8'){{else}}value{{end}}, '(\\\\)|\\u0000', '\1', 'g')::jsonb; -- jsonb has no NUL
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
	RETURN NULL;
END
$body$;
{{- end}}

-- The message of a row. PostgreSQL keeps this function right if a column is renamed, and
-- refuses to drop a column that it uses.
CREATE OR REPLACE FUNCTION {{.Object "read"}}(r {{.Source}}) RETURNS {{.Object "message"}} LANGUAGE sql STABLE RETURN ROW(
	{{.SQL.ID}},
	{{.SQL.Topic}},
	coalesce({{.SQL.Key}}, ''),
	coalesce({{.SQL.Type}}, ''),
	coalesce({{.SQL.Payload}}, ''),
	{{.SQL.ContentType}},
	{{.SQL.Headers}},
	{{or .SQL.NotBefore "NULL"}},
	{{or .SQL.Status "NULL"}},
	{{.SQL.State}},
	CASE WHEN coalesce(r.{{.SQL.IDColumn}}::text, '') = '' THEN 'the id is empty'{{range .SQL.Problems}}
		{{.}}{{end}} END
)::{{.Object "message"}};

-- The rows that were enqueued although their status is not pending. Relays may replace that status.
CREATE TABLE IF NOT EXISTS {{.Object "moved"}} (id text, status text, PRIMARY KEY (id, status));

-- Counts the rows that are sent or failed when they arrive.
CREATE SEQUENCE IF NOT EXISTS {{.Object "skipped"}};
GRANT SELECT ON SEQUENCE {{.Object "skipped"}} TO PUBLIC;

-- Enqueues a pending row. If it cannot become a message, the row is kept with the reason.
CREATE TABLE IF NOT EXISTS {{.Object "refused"}} (
	n bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, at timestamptz NOT NULL DEFAULT clock_timestamp(), id uuid, reason text NOT NULL, content text NOT NULL);
CREATE OR REPLACE FUNCTION {{.Object "take"}}(r {{.Source}}, unsent boolean DEFAULT false) RETURNS void LANGUAGE plpgsql AS $body$
DECLARE
	m {{.Object "message"}} := {{.Object "read"}}(r);
BEGIN
	IF m.state IN ('sent', 'failed') AND NOT unsent THEN
{{- if .CountsSkipped}}
		IF pg_trigger_depth() > 0 THEN
			PERFORM nextval({{literal (.Object "skipped")}});
		END IF;
{{- end}}
		RETURN;
	END IF;
	m.problem := {{template "problem" .}};
	IF m.problem IS NULL THEN
{{- if .Salted}}
		IF strpos(lower(m.headers::text), m.id::text) = 0 THEN -- the headers have the row's id, so this is its hash
			m.id := left(gen_random_uuid()::text, -12) || right(m.id::text, 12); -- a row's id can come again, as after a restore
		END IF;
{{- end}}
		IF m.state = 'other' THEN
			INSERT INTO {{.Object "moved"}} VALUES ({{if .Salted}}m.headers ->> '{{.IDHeader}}'{{else}}m.id{{end}}, coalesce(m.status, '')) ON CONFLICT DO NOTHING;
		END IF;
		m.id := {{.S}}.enqueue(m.topic, m.payload, m.key, m.type, m.headers, m.content_type, m.not_before, NULL, m.id);
	ELSE
		INSERT INTO {{.Object "refused"}} (id, reason, content) VALUES (m.id, m.problem, r::text);
	END IF;
END
$body$;
{{if .AtCommit}}
-- The row as it is now. If it was deleted, the row as it was inserted.
CREATE OR REPLACE FUNCTION {{.Object "again"}}({{.Source}}) RETURNS {{.Source}} LANGUAGE sql STABLE
RETURN coalesce((SELECT (r.*)::{{.Source}} FROM {{.Source}} AS r WHERE r.{{.SQL.IDColumn}} = ($1).{{.SQL.IDColumn}} LIMIT 1), $1);
{{end}}
{{- template "waiting" .}}
-- The trigger uses this sequence to put back what lastval() returned before it.
CREATE SEQUENCE IF NOT EXISTS {{.Object "last"}} MINVALUE -9223372036854775808 CYCLE;
GRANT SELECT ON SEQUENCE {{.Object "last"}} TO PUBLIC;
{{template "trigger function" .}}
ALTER FUNCTION {{.Object "trigger"}} OWNER TO CURRENT_USER;
{{- if .CanMark}}
-- Relays call this with their outcomes. The search_path is for the table's own triggers.
CREATE OR REPLACE FUNCTION {{.Object "mark"}}(uuid[], text[], boolean[]) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, {{.Home}}, pg_temp SET row_security = off BEGIN ATOMIC
{{- range .SQL.Mark}}
	{{.}};
{{- end}}
END;
{{end}}
-- For doctor: partitions that were attached later, and have pending rows from before that.
CREATE OR REPLACE FUNCTION {{.Object "attached"}}() RETURNS SETOF text LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $body$
DECLARE
	one record;
BEGIN
	FOR one IN SELECT p.oid::regproc AS read, i.inhrelid::regclass::text AS name, age(i.xmin) AS age, i.cmin::text::bigint AS command
		FROM pg_proc AS p JOIN pg_class AS c ON c.reltype = p.proargtypes[0], pg_partition_tree(c.oid) AS t JOIN pg_inherits AS i ON i.inhrelid = t.relid
		WHERE p.oid = {{literal (.Object "read")}}::regproc AND age(i.xmin) < age(p.xmin)
	LOOP
		RETURN QUERY EXECUTE format('SELECT $1 FROM (SELECT age(xmin), cmin::text::bigint, (%s(r.*)).state FROM %s AS r LIMIT 1000) AS s
			WHERE (age > $2 OR age = $2 AND cmin < $3) AND state = ''pending'' LIMIT 1', one.read, one.name) USING one.name, one.age, one.command;
	END LOOP;
END
$body$;

-- The rights follow those on Postrider's tables. A new partition needs the trigger's function.
REVOKE ALL ON FUNCTION {{.Object "trigger"}}, {{.Object "attached"}}{{if .CanMark}}, {{.Object "mark"}}{{end}} FROM PUBLIC;
DO $body$
DECLARE
	one   record;
	owner regrole;
BEGIN
	IF to_regproc({{literal (.Object "read")}}) IS NULL THEN -- there are two
		RAISE 'another table was adopted under this name, and was then renamed: undo its adoption first';
	END IF;
	owner := (SELECT relowner FROM pg_class WHERE oid = {{template "table" .}});
	EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %3$s; GRANT SELECT ON %2$s TO %3$s', {{literal (.Object "trigger")}}, {{literal (.Object "moved")}}, owner);
	PERFORM setval({{literal (.Object "last")}}, 0);
	FOR one IN SELECT grantee::regrole, privilege_type FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
		WHERE oid = ({{literal .S}} || '.parked')::regclass AND grantee <> 0
	LOOP
		IF one.privilege_type = 'SELECT' THEN
			EXECUTE format('GRANT SELECT ON %s TO %3$s; GRANT EXECUTE ON FUNCTION %2$s TO %3$s', {{literal (.Object "refused")}}, {{literal (.Object "attached")}}, one.grantee);
{{- if .CanMark}}
		ELSIF one.privilege_type = 'UPDATE' THEN
			EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', {{literal (.Object "mark")}}, one.grantee);
{{- end}}
		END IF;
	END LOOP;
{{- if .CanMark}}
	IF current_setting('is_superuser')::boolean THEN -- the table's own triggers must not run as a superuser
		EXECUTE format('ALTER FUNCTION %s OWNER TO %s', {{literal (.Object "mark")}}, owner);
	END IF;
{{- end}}
END
$body$;
{{- if not .Salted}}
DROP FUNCTION IF EXISTS {{.Object "salt"}}; -- the table may replace one whose ids were no UUIDs
{{- end}}
{{end}}

{{define "problem" -}}
coalesce(m.problem, CASE
		WHEN m.state = 'other' AND NOT unsent THEN 'the status is not pending, sent or failed'
		WHEN coalesce(m.topic, '') = '' THEN 'the topic is empty'
{{- range $part, $max := .Max}}
		WHEN octet_length(m.{{$part}}{{if eq $part "headers"}}::text{{end}}) > {{$max}} THEN 'more than {{$max}} bytes in the {{$part}}'
{{- end}} END)
{{- end}}

{{define "table" -}}
(SELECT typrelid FROM pg_proc AS p JOIN pg_type AS t ON t.oid = proargtypes[0] WHERE p.oid = {{literal (.Object "read")}}::regproc)
{{- end}}

{{define "install"}}
{{- template "functions" .}}
-- This waits for open transactions that have written to the table. Each later row is enqueued.
-- If the script has run before, the route and its messages stay as they are.
DO $body$
DECLARE
	source  regclass := {{template "table" .}};
	earlier jsonb;
	missed  boolean;
	name    text;
BEGIN
	EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', source);
	DELETE FROM {{.S}}.meta AS m WHERE m.name = '{{.Name}}' AND NOT EXISTS (SELECT FROM {{.S}}.cursor WHERE route = value::jsonb ->> 'route');
	earlier := (SELECT value FROM {{.S}}.meta AS m WHERE m.name = '{{.Name}}' FOR UPDATE);
	IF earlier ->> 'route' <> '{{.Route}}' OR earlier ->> 'stage' NOT IN ('overlap', 'switched') THEN
		RAISE 'the table is adopted for route %, at the stage "%": end that adoption first', earlier ->> 'route', earlier ->> 'stage';
	END IF;
	IF earlier IS NOT NULL AND (SELECT bool_and(tgenabled IN ('A', 'O')) FROM pg_trigger WHERE tgname = '{{.Trigger}}') IS NOT TRUE THEN
		EXECUTE format('SELECT EXISTS (SELECT FROM %s AS r WHERE (%s(r.*)).state = ''pending'')', source, {{literal (.Object "read")}}) INTO missed;
		IF missed AND earlier ->> 'stage' = 'switched' THEN
			RAISE '% has pending rows, but its trigger is missing or disabled: postrider status prints the repair', source;
		END IF;
	END IF;
	FOR name IN SELECT tgname FROM pg_trigger WHERE tgrelid = source AND tgfoid = {{literal (.Object "trigger")}}::regproc LOOP
		EXECUTE format('DROP TRIGGER %I ON %s', name, source);
	END LOOP;
END
$body$;
{{template "triggers" .}}

-- A paused route that begins here. No relay deletes the messages that it has not sent.
DO $body$
DECLARE
	log  text;
	tail bigint;
BEGIN
	IF current_setting('transaction_isolation') <> 'read committed' THEN
		RAISE 'run this script at the isolation level READ COMMITTED';
	END IF;
	IF EXISTS (SELECT FROM {{.S}}.meta WHERE name = '{{.Name}}') THEN
		RETURN;
	END IF;
	FOR n IN 0 .. (SELECT value::int - 1 FROM {{.S}}.meta WHERE name = 'shards') LOOP
		log := {{literal .S}} || '.log_' || n;
		EXECUTE format('LOCK TABLE %s IN SHARE MODE', log);
		-- After RESTART WITH, a sequence has no last value, and the column has the next one.
		EXECUTE 'SELECT coalesce(pg_sequence_last_value(tableoid), last_value - 1) FROM ' || log || '_seq' INTO tail;
		INSERT INTO {{.S}}.cursor (route, shard, pos, started, topics_from, topics, token, owner, lease_until, seen)
		VALUES ('{{.Route}}', n, tail, tail, tail, '{**}', gen_random_uuid(), '', '-infinity', pg_snapshot_xmax(pg_current_snapshot()));
	END LOOP;
	DELETE FROM {{.S}}.route WHERE name = '{{.Route}}';
	INSERT INTO {{.S}}.route (name, paused_at, paused_by, paused_note) VALUES ('{{.Route}}', now(), {{literal .PausedBy}}, 'until the switch');
END
$body$;
INSERT INTO {{.S}}.meta AS m VALUES ('{{.Name}}', {{literal .Record}}::jsonb)
ON CONFLICT (name) DO UPDATE SET value = excluded.value::jsonb || jsonb_build_object('stage', m.value::jsonb -> 'stage', 'lsn', m.value::jsonb -> 'lsn');
{{template "columns" .}}
{{- if .Slot}}
-- The switch compares Debezium's slot with this position. A server without logical replication may not report it.
DO $body$
BEGIN
	UPDATE {{.S}}.meta SET value = value::jsonb || jsonb_build_object('lsn', pg_current_wal_insert_lsn()) WHERE name = '{{.Name}}' AND value::jsonb ->> 'lsn' IS NULL;
EXCEPTION WHEN object_not_in_prerequisite_state THEN
END
$body$;
{{- end}}
{{template "audit" .}}
{{end}}

{{define "waiting"}}
{{- if eq .Stage "moving"}}
-- Rows wait here, in their order, until the older ones are enqueued.
CREATE TABLE {{.Object "waiting"}} (n bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY, r {{.Source}});
{{end}}
{{- end}}

{{define "triggers" -}}
{{if .AtCommit -}}
CREATE CONSTRAINT TRIGGER {{.Trigger}} AFTER INSERT ON {{.Source}} DEFERRABLE INITIALLY DEFERRED
{{- else -}}
CREATE TRIGGER {{.Trigger}} AFTER INSERT ON {{.Source}}
{{- end}}
	FOR EACH ROW EXECUTE FUNCTION {{.Object "trigger"}}();
ALTER TABLE {{.Source}} ENABLE ALWAYS TRIGGER {{.Trigger}};
{{- if .SQL.Renewed}}
-- The old relay would send such a row. A second message would be a duplicate.
CREATE TRIGGER {{.Trigger}}_update AFTER UPDATE ON {{.Source}} FOR EACH ROW
	WHEN ({{.SQL.Renewed}})
	EXECUTE FUNCTION {{.Object "trigger"}}();
{{- end}}
{{- if .Partitioned}}
-- An UPDATE that moves a row to another partition fires the triggers of a DELETE and an INSERT. Only
-- such a DELETE removes the row version that an UPDATE has begun to change. The first trigger never
-- fires: its condition records that version.
CREATE TRIGGER {{.Trigger}}_before BEFORE UPDATE ON {{.Source}} FOR EACH ROW
	WHEN (set_config('postrider.updating', OLD.tableoid::text || OLD.ctid::text, true) IS NULL)
	EXECUTE FUNCTION {{.Object "trigger"}}();
CREATE {{if .AtCommit}}CONSTRAINT {{end}}TRIGGER {{.Trigger}}_moved AFTER DELETE ON {{.Source}}{{if .AtCommit}} DEFERRABLE INITIALLY DEFERRED{{end}} FOR EACH ROW
	WHEN (current_setting('postrider.updating', true) = OLD.tableoid::text || OLD.ctid::text)
	EXECUTE FUNCTION {{.Object "trigger"}}();
ALTER TABLE {{.Source}} ENABLE ALWAYS TRIGGER {{.Trigger}}_before, ENABLE ALWAYS TRIGGER {{.Trigger}}_moved;
{{- end}}
{{- end}}

{{define "repair functions"}}
{{- if .SQL.ID}}
DROP FUNCTION IF EXISTS {{.Object "take"}}, {{.Object "read"}}, {{.Object "again"}}, {{.Object "mark"}} CASCADE;
{{template "functions" .}}
{{- else}}
{{template "waiting" .}}
{{template "trigger function" .}}
ALTER FUNCTION {{.Object "trigger"}} OWNER TO CURRENT_USER;
GRANT EXECUTE ON FUNCTION {{.Object "trigger"}} TO {{.Owner}};
{{- end}}
{{end}}

{{define "repair"}}
LOCK TABLE {{.Source}} IN SHARE ROW EXCLUSIVE MODE;
{{- if .SQL.ID}}
DROP FUNCTION IF EXISTS {{.Object "trigger"}} CASCADE;
{{- end}}
{{template "repair functions" .}}
DROP TRIGGER IF EXISTS {{.Trigger}} ON {{.Source}};
DROP TRIGGER IF EXISTS {{.Trigger}}_before ON {{.Source}};
DROP TRIGGER IF EXISTS {{.Trigger}}_moved ON {{.Source}};
{{template "triggers" .}}
DO $body$
DECLARE
	one record;
BEGIN
	FOR one IN SELECT tgrelid::regclass, tgname FROM pg_trigger WHERE tgfoid = {{literal (.Object "trigger")}}::regproc AND tgenabled = 'D' LOOP
		EXECUTE format('ALTER TABLE %s ENABLE TRIGGER %I', one.tgrelid, one.tgname);
	END LOOP;
END
$body$;
UPDATE {{.S}}.meta SET value = {{literal .Record}}::jsonb WHERE name = '{{.Name}}';
{{- if .SQL.ID}}
{{template "columns" .}}
{{- end}}
{{template "audit" .}}
{{end}}

{{define "hold marks"}}
ALTER FUNCTION {{.Object "mark"}} RENAME TO {{.Name}}_held;
{{end}}

{{define "release marks"}}
DO $body$
BEGIN
	IF to_regproc({{literal (.Object "held")}}) IS NOT NULL THEN
		ALTER FUNCTION {{.Object "held"}} RENAME TO {{.Name}}_mark;
	END IF;
END
$body$;
{{end}}

{{define "trigger function"}}
{{- $row := "NEW"}}{{if .AtCommit}}{{$row = printf "%s(NEW)" (.Object "again")}}{{end}}
CREATE OR REPLACE FUNCTION {{.Object "trigger"}}() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $body$
DECLARE
	before bigint;
	unused bigint;
{{- if .Virtual}}
	computed record;
	failed boolean;
{{- end}}
{{- if .Partitioned}}
	setting text := 'postrider.{{.Name}}_' || pg_trigger_depth(); -- other triggers may write rows in between
	was jsonb := nullif(current_setting(setting, true), '');
	m {{.Object "message"}};
	moved boolean;
{{- end}}
BEGIN
	-- The messages may arrive with the rows: by a subscription, or from a copy that has not yet set its sequences.
	IF current_setting('session_replication_role') = 'replica' THEN
		IF EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = {{literal (print .S ".log_0")}}::regclass) THEN
			RETURN NULL;
		END IF;
	END IF;
{{- if .Partitioned}}
	IF TG_OP = 'DELETE' THEN -- the next call is for the same row in its new partition
		m := {{.Object "read"}}(OLD);
		PERFORM set_config(setting, jsonb_build_object('id', m.id, 'state', m.state, 'payload', sha256(m.payload))::text, true);
		RETURN NULL;
	ELSIF was IS NOT NULL THEN
		PERFORM set_config(setting, '', true);
		m := {{.Object "read"}}(NEW);
		moved := m.id = (was ->> 'id')::uuid;
		-- This goes on only where the trigger for UPDATEs would fire.
		IF moved AND NOT (m.state = 'pending' AND (was ->> 'state' IN ('sent', 'failed')
			{{- if and .HasStatus (not .AtCommit)}} OR was -> 'payload' <> to_jsonb(sha256(m.payload)){{end}})) THEN
			RETURN NULL;
		END IF;
	END IF;
{{- end}}
{{- if .Version}}
	IF pg_sequence_last_value({{literal (.Object "last")}}) IS NULL THEN
		IF (current_setting('session_replication_role') = 'replica' AND NOT EXISTS (SELECT FROM pg_subscription_rel)) OR current_setting('check_function_bodies') = 'off' THEN
			RETURN NULL;
		END IF;
		unused := setval({{literal (.Object "last")}}, 0);
	END IF;
	BEGIN -- the block writes nothing, so it needs no transaction id
		before := lastval();
	EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
	END;
{{- end}}
	IF TG_OP = 'UPDATE'{{if .Partitioned}} OR moved{{end}} THEN
		INSERT INTO {{.Object "refused"}} (reason, content) VALUES ('an UPDATE changed a pending row or made it pending again, but only an INSERT makes a message', NEW::text);
	ELSE
{{- if .Virtual}}
		-- Virtual generated columns are NULL in NEW. This computes the mapped ones from their current definitions.
		BEGIN -- the block writes nothing, so it needs no transaction id
			EXECUTE (SELECT format('SELECT ROW(%s)::%s AS r FROM (SELECT ($1).*, $2 AS tableoid) AS r', string_agg(
					CASE WHEN attgenerated = 'v' AND EXISTS (SELECT FROM pg_depend
						WHERE classid = 'pg_proc'::regclass AND objid = {{literal (.Object "read")}}::regproc AND refobjid = attrelid AND refobjsubid = attnum)
					THEN (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum)
					ELSE quote_ident(attname) END, ', ' ORDER BY attnum), attrelid::regclass)
				FROM pg_attribute WHERE attrelid = {{template "table" .}} AND attnum > 0 AND NOT attisdropped GROUP BY attrelid)
			INTO computed USING {{$row}}, TG_RELID;
		EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
			failed := true;
		END;
		IF failed THEN
			INSERT INTO {{.Object "refused"}} (reason, content) VALUES ('the expression of a virtual generated column fails for this row', NEW::text);
		ELSE
			{{if eq .Stage "moving"}}INSERT INTO {{.Object "waiting"}} (r) VALUES {{else}}PERFORM {{.Object "take"}}{{end}}(computed.r);
		END IF;
{{- else if eq .Stage "moving"}}
		INSERT INTO {{.Object "waiting"}} (r) VALUES ({{$row}});
{{- else}}
		PERFORM {{.Object "take"}}({{$row}});
{{- end}}
	END IF;
{{- if .Version}}
	IF before IS NOT NULL THEN -- each session has its own lastval, so others may use the sequence meanwhile
		unused := nextval({{literal (.Object "last")}});
		unused := setval({{literal (.Object "last")}}, before);
	END IF;
{{- end}}
	RETURN NULL;
END
$body$;
{{end}}

{{define "columns" -}}
-- With the names of the columns that the messages come from, status notices a swap.
UPDATE {{.S}}.meta SET value = value::jsonb || jsonb_build_object('columns', ARRAY(
	SELECT attname FROM pg_attribute WHERE (attrelid, attnum) IN (SELECT refobjid, refobjsubid FROM pg_depend
		WHERE classid = 'pg_proc'::regclass AND objid = {{literal (.Object "read")}}::regproc AND refclassid = 'pg_class'::regclass)
	ORDER BY attnum))
WHERE name = '{{.Name}}';
{{- end}}

{{define "audit" -}}
INSERT INTO {{.S}}.audit (who, action, route, count, note) VALUES ({{literal .By}}, 'adopt', '{{.Route}}', 0, {{literal (printf "%s: %s" .Source .Stage)}});
{{- end}}

{{define "save" -}}
UPDATE {{.S}}.meta SET value = value::jsonb || '{"stage": "{{.Stage}}"}' WHERE name = '{{.Name}}';
{{template "audit" .}}
{{- end}}

{{define "switch"}}
UPDATE {{.S}}.route SET paused_at = NULL, paused_by = '', paused_note = '', updated_at = now() WHERE name = '{{.Route}}';
{{template "save" .}}
{{end}}

{{define "end move"}}
{{template "trigger function" .}}
DROP TABLE {{.Object "waiting"}};
{{if .Repaired}}{{template "save" .}}{{else}}{{template "switch" .}}{{end}}
{{end}}

{{define "drop trigger"}}
DROP FUNCTION IF EXISTS {{.Object "trigger"}} CASCADE;
{{template "save" .}}
{{end}}

{{define "remove"}}
{{.RemoveSQL}};
{{template "audit" .}}
{{end}}

{{define "ids"}}
-- The id of a message ends with a hash of a salt and the row's id. Earlier versions changed the salt.
-- This table keeps theirs, so that their messages still mark their rows. The first had only a function.
DO $body$
BEGIN
	IF to_regclass({{literal (.Object "ids")}}) IS NULL THEN
		CREATE TABLE {{.Object "ids"}} (n bigint, salt text);
		IF to_regproc({{literal (.Object "salt")}}) IS NOT NULL THEN
			INSERT INTO {{.Object "ids"}} VALUES (1, {{.Object "salt"}}());
		END IF;
	END IF;
END
$body$;
CREATE OR REPLACE FUNCTION {{.Object "salt"}}() RETURNS text LANGUAGE plpgsql STABLE AS $body$
BEGIN -- PL/pgSQL keeps the plan for later transactions
	RETURN coalesce((SELECT salt FROM {{.Object "ids"}} ORDER BY n DESC LIMIT 1), '{{.Name}}/');
END
$body$;
DROP FUNCTION IF EXISTS {{.Object "claim"}}, {{.Object "here"}}, {{.Object "place"}};
GRANT SELECT ON {{.Object "ids"}} TO PUBLIC;
GRANT EXECUTE ON FUNCTION {{.Object "salt"}} TO PUBLIC;
{{end}}
