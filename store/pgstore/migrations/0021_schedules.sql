-- postrider:compatible_from 1
--
-- This migration adds a table and a function. It locks no existing table.

-- How far each topic's schedule has come. Relays compute the next time themselves. route is one route of the relay
-- that has declared the schedule, or empty if that route has since been started without it.
CREATE TABLE {{.Schema}}.cron (
	topic      text COLLATE "C" PRIMARY KEY,
	id         uuid        NOT NULL,
	expression text        NOT NULL,
	time_zone  text        NOT NULL,
	route      text        NOT NULL,
	reached    timestamptz NOT NULL,
	last_run   timestamptz
);

-- For relays: enqueues a schedule's run, unless the schedule has reached that time. A relay may not enqueue, so this
-- runs as its owner, and chooses the payload itself.
CREATE FUNCTION {{.Schema}}.cron_enqueue(topic text, type text, run_at timestamptz, id uuid) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET row_security = off AS $cron$
#variable_conflict use_variable
BEGIN
	UPDATE {{.Schema}}.cron AS c SET reached = run_at, last_run = run_at WHERE c.topic = topic COLLATE "C" AND c.reached < run_at;
	IF FOUND THEN
		PERFORM {{.Schema}}.enqueue(topic, convert_to(format('{"at":"%s"}', to_char(run_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')), 'UTF8'),
			topic, type, json_build_object('postrider-run', id), 'application/json', NULL::timestamptz, NULL::timestamptz, id);
	END IF;
END
$cron$;
REVOKE ALL ON FUNCTION {{.Schema}}.cron_enqueue FROM PUBLIC;
