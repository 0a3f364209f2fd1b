package postgres

import "strings"

// An application may have its own objects in the outbox's schema. So a name does not show that an object is
// ours: the schema's version says whether ours exists, and a function's signature which it is.

// takenNamesSQL describes the objects in the schema schema_oid whose names the migrations after version
// need. The server itself refuses a second object with a name of the first 11 migrations.
//
// A function may share the name schedule, cancel or capture if it takes another number of arguments.
// Otherwise ours could get the application's calls, because PostgreSQL prefers text for untyped
// arguments (documentation, "Type Conversion"). The migrations refer to the other functions by name alone.
//
// The names of version 14 are ours at version 13 too, if 0.5.0 has completed a schema-only dump of 14.
// For the same reason, those of versions 17, 20, 21 and 23 are ours at any version if their definition shows it.
const takenNamesSQL = `ARRAY(WITH present (number) AS (SELECT CASE WHEN version = 13 AND EXISTS (SELECT FROM pg_proc
			WHERE pronamespace = schema_oid AND proname = 'capture_functions' AND strpos(prosrc, 'capture_trigger') > 0) THEN 14 ELSE version END),
		relations (since, name) AS (VALUES (12, 'timer'), (12, 'timer_pkey'), (12, 'timer_due'), (12, 'timer_broken'), (13, 'backfill'), (14, 'capture_last'),
			(17, 'wake_budget'), (21, 'cron'), (21, 'cron_pkey')),
		routines (since, name, fewest, most) AS (VALUES (12, 'schedule', 2, 10), (12, 'cancel', 2, 3), (13, 'capture', 3, 3), (17, 'inbox_claim', 2, 2), (17, 'idle_state', 1, 1)
			UNION ALL SELECT 12, unnest('{schedule_bytes,scheduled,next_timer,await_timer,fire_timers}'::text[]), 0, 100
			UNION ALL SELECT 13, unnest('{enqueue,uncapture,capture_name,capture_list,capture_watch,capture_check,capture_functions,capture_drop}'::text[]), 0, 100
			UNION ALL SELECT 14, unnest('{capture_lastval,capture_trigger,capture_upgrade}'::text[]), 0, 100
			UNION ALL VALUES (20, 'commit_order', 3, 3), (20, 'commit_trigger', 0, 0), (20, 'commit_install', 0, 2), (21, 'cron_enqueue', 0, 100),
				(23, 'enqueue', 2, 9))
	SELECT pg_describe_object(tableoid, oid, 0) FROM pg_class
		WHERE relnamespace = schema_oid AND relname IN (SELECT name::name FROM relations WHERE since > (TABLE present))
			AND (relname <> 'wake_budget' OR NOT EXISTS (SELECT FROM pg_proc
				WHERE pronamespace = schema_oid AND proname = 'idle_state' AND strpos(prosrc, 'wake_budget') > 0))
			AND (relname NOT IN ('cron', 'cron_pkey') OR NOT EXISTS (SELECT FROM pg_proc
				WHERE pronamespace = schema_oid AND proname = 'cron_enqueue' AND strpos(prosrc, 'postrider-run') > 0))
	UNION SELECT pg_describe_object(tableoid, oid, 0) FROM pg_type
		WHERE typnamespace = schema_oid AND typrelid = 0 AND typname IN (SELECT name::name FROM relations WHERE since > (TABLE present))
	UNION SELECT pg_describe_object(p.tableoid, oid, 0) FROM pg_proc AS p JOIN routines ON proname = name::name
		WHERE pronamespace = schema_oid AND since > (TABLE present) AND pronargs - pronargdefaults <= most AND (pronargs >= fewest OR provariadic <> 0)
			AND (proname <> 'enqueue' OR proargtypes::text <> array_to_string('{text,bytea,text,text,json,text,timestamptz,timestamptz,uuid}'::regtype[]::oid[], ' '))
			AND (since <> 23 OR strpos(prosrc, 'may stand for bytes') = 0)
			AND (proname <> 'inbox_claim' OR strpos(prosrc, 'postrider inbox ') = 0)
			AND (proname NOT IN ('idle_state', 'commit_trigger', 'commit_install') OR strpos(prosrc, 'wake_budget') = 0)
			AND (proname <> 'commit_order' OR strpos(prosrc, 'postrider topics') = 0)
			AND (proname <> 'cron_enqueue' OR strpos(prosrc, 'postrider-run') = 0)
	ORDER BY 1)`

// withOwnGrants keeps the grants of the migration for capture off an application's function with that
// name. The file cannot say so, because it is released. takenNamesSQL rules out one with three arguments.
func withOwnGrants(text string) string {
	const byName = "proname IN ('capture', "
	return strings.Replace(text, byName, "(proname <> 'capture' OR pronargs = 3) AND "+byName, 1)
}
