-- postrider:compatible_from 1
--
-- This migration adds a table and a function. It locks no existing table, and can run again.

-- How far each topic's schedule has come. Relays compute the next time themselves. route is one route of the relay
-- that has declared the schedule, or empty if that route has since been started without it.
CREATE TABLE IF NOT EXISTS {{.Schema}}.cron (
	topic      text COLLATE "C" PRIMARY KEY,
	id         uuid        NOT NULL,
	expression text        NOT NULL,
	time_zone  text        NOT NULL,
	route      text        NOT NULL,
	reached    timestamptz NOT NULL,
	last_run   timestamptz
);

-- For relays: enqueues a schedule's run, unless the schedule has reached that time. A relay may not enqueue, so this
-- runs as its owner, and chooses the payload itself. It calls neither enqueue nor shard_of, which may have another owner.
CREATE OR REPLACE FUNCTION {{.Schema}}.cron_enqueue(topic text, type text, run_at timestamptz, id uuid) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET row_security = off AS $cron$
#variable_conflict use_variable
DECLARE
	payload bytea := convert_to(concat('{"at":"', to_char(run_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), '"}'), 'UTF8');
	headers json  := concat('{"postrider-run":"', id, '"}');
BEGIN
	UPDATE {{.Schema}}.cron AS c SET reached = run_at, last_run = run_at WHERE c.topic = topic COLLATE "C" AND c.reached < run_at;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	CASE (('x' || left(encode(sha256(convert_to(topic, 'UTF8')), 'hex'), 8))::bit(32)::integer & 2147483647) % {{len .Shards}}
{{- range .Shards}}
	WHEN {{.}} THEN
		INSERT INTO {{$.Schema}}.log_{{.}} (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
{{- end}}
	END CASE;
END
$cron$;
REVOKE ALL ON FUNCTION {{.Schema}}.cron_enqueue FROM PUBLIC;

-- Existing roles may do with schedules what they may do with the routes' positions.
DO $grants$
DECLARE
	one record;
BEGIN
	FOR one IN
		SELECT DISTINCT a.grantee::regrole::text AS role, gets.what FROM pg_class AS c, aclexplode(c.relacl) AS a JOIN (VALUES
			('SELECT', 'SELECT ON %s.cron'),
			('INSERT', 'INSERT, UPDATE ON %s.cron'),
			('INSERT', 'EXECUTE ON FUNCTION %s.cron_enqueue')
		) AS gets (privilege_type, what) USING (privilege_type)
		WHERE c.oid = '{{.SchemaLiteral}}.cursor'::regclass AND a.grantee <> 0
	LOOP
		EXECUTE format('GRANT ' || one.what || ' TO %s', '{{.SchemaLiteral}}', one.role);
	END LOOP;
END
$grants$;
