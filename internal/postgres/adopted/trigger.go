package adopted

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5"
)

// Events are the bits of pg_trigger.tgtype that a trigger must have.
type Events int

const (
	AfterInsert Events = 1 | 4          // after each inserted row
	AfterChange Events = 1 | 4 | 8 | 16 // after each inserted, deleted or updated row
)

// Trigger describes a trigger that enqueues the rows of an adopted or a captured table.
type Trigger struct {
	Table  uint32
	Outbox string // Postrider's schema
	// Functions are the names in SQL, with their schema, of all that it needs. The first is its own.
	Functions []string
	Events    Events
	// Body is a regular expression that the source of its function matches.
	Body string
	// NeedsInserts means that a rule which replaces INSERT loses messages.
	NeedsInserts bool
}

// EnableAlways is in the text of each fault that concerns only writes with session_replication_role = replica.
const EnableAlways = "ENABLE ALWAYS"

// obstaclesSQL follows a write from each table to Postrider's tables, and returns the first obstacle.
// It reads only the catalog, so it needs no privileges and waits for no lock. $2 is the number of
// triggers. Without it PostgreSQL expects 100, and may spend longer on compiling (jit) than on the work.
const obstaclesSQL = `SELECT coalesce(why, ''), coalesce(step = 1, false)
	FROM (SELECT * FROM ROWS FROM (jsonb_to_recordset($1::text::jsonb) AS ("Table" oid, "Outbox" text, "Functions" text[], "Events" int, "Body" text, "NeedsInserts" boolean))
		WITH ORDINALITY LIMIT $2) AS t (source, outbox, functions, events, body, needs_inserts, place)
	LEFT JOIN LATERAL (
		WITH RECURSIVE tree (relation) AS (SELECT t.source UNION SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = relation),
			needed AS (SELECT name, n, p.oid, proowner, prosecdef, prosrc FROM unnest(t.functions) WITH ORDINALITY AS f (name, n)
				LEFT JOIN pg_catalog.pg_namespace AS s ON nspname = (parse_ident(name))[1]::name
				LEFT JOIN pg_catalog.pg_proc AS p ON pronamespace = s.oid AND proname = (parse_ident(name))[2]::name),
			fired AS (SELECT * FROM needed WHERE n = 1)
		SELECT * FROM (
			SELECT 1, 'has lost the function ' || name || ', possibly because of a dropped column' FROM needed WHERE oid IS NULL
			UNION ALL SELECT 2, 'has the rule ' || quote_ident(rulename) || ', which replaces each INSERT and must be dropped'
				FROM pg_catalog.pg_rewrite WHERE t.needs_inserts AND ev_class = t.source AND ev_type = '3' AND is_instead AND ev_enabled <> 'D'
			UNION ALL SELECT 3, CASE WHEN tgenabled IS NULL THEN 'has lost its trigger' WHEN tgenabled = 'O' THEN 'has a trigger that is no longer set to ` + EnableAlways + `' ELSE 'has a disabled trigger' END
					|| CASE WHEN relation = t.source THEN '' ELSE ' on ' || relation::regclass END
				FROM tree LEFT JOIN pg_catalog.pg_trigger ON tgrelid = relation AND tgfoid IN (SELECT oid FROM fired)
					AND tgtype & (t.events | 2) = t.events AND tgqual IS NULL AND tgattr = '' -- the bit 2 means BEFORE
				WHERE tgenabled IS DISTINCT FROM 'A'
			UNION ALL SELECT 4, 'has a trigger whose function was changed' FROM fired WHERE NOT prosecdef OR prosrc !~ t.body
			UNION ALL SELECT 5, 'has a trigger whose owner ' || proowner::regrole || ' lacks the privilege to enqueue' FROM fired
				WHERE NOT has_function_privilege(proowner, to_regprocedure(format('%I.enqueue(text, bytea, text, text, json, text, timestamptz, timestamptz, uuid)', t.outbox)), 'EXECUTE')
		) AS obstacle (step, why) ORDER BY step, length(why), why LIMIT 1
	) AS first ON true ORDER BY place`

// Obstacle says why a write makes no message. The zero value means that it makes one.
type Obstacle struct {
	Why          string // continues a sentence that begins with the table
	LostFunction bool
}

// Obstacles returns one Obstacle for each trigger, with one statement.
func Obstacles(ctx context.Context, db Querier, triggers ...Trigger) ([]Obstacle, error) {
	list, err := json.Marshal(triggers)
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, obstaclesSQL, string(list), len(triggers))
	return pgx.CollectRows(rows, pgx.RowToStructByPos[Obstacle])
}
