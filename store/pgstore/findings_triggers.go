package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/storetext"
)

// outdatedTriggersSQL finds the triggers whose functions capture_upgrade would replace, their owners, and
// whether its migration is applied. $1 is Postrider's schema.
const outdatedTriggersSQL = `SELECT array_agg(DISTINCT format('%s.%I', relnamespace::regnamespace, relname)), array_agg(DISTINCT proowner::regrole::text),
		coalesce(bool_or(starts_with(proname, 'postrider_capture_')), false),
		EXISTS (SELECT FROM {s}.meta WHERE CASE name WHEN 'version' THEN value::int >= 14 END)
	FROM pg_catalog.pg_trigger JOIN pg_catalog.pg_class AS c ON c.oid = tgrelid
		JOIN pg_catalog.pg_proc AS p ON p.oid = tgfoid JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
	WHERE starts_with(tgname, 'postrider_') AND tgparentid = 0 AND tgtype & 1 = 1 -- for each row
		AND strpos(prosrc, 'FROM pg_subscription_rel') = 0
		AND CASE WHEN starts_with(proname, 'postrider_capture_')
			THEN strpos(prosrc, '"outbox": ' || to_json($1::text)) > 0 AND strpos(prosrc, '_read(NEW)') > 0
			ELSE starts_with(proname, 'adopted_') AND nspname = $1::text::name AND strpos(prosrc, '_refused') > 0 END`

// unrecordedSQL finds the tables with a trigger of adopt whose record is missing. $1 is Postrider's schema.
const unrecordedSQL = `SELECT ARRAY(SELECT DISTINCT format('%s.%I', relnamespace::regnamespace, relname)
	FROM pg_catalog.pg_trigger JOIN pg_catalog.pg_class AS c ON c.oid = tgrelid
		JOIN pg_catalog.pg_proc AS p ON p.oid = tgfoid JOIN pg_catalog.pg_namespace AS n ON n.oid = pronamespace
	WHERE starts_with(tgname, 'postrider_adopted_') AND tgparentid = 0 AND nspname = $1::text::name
		AND proname::text NOT IN (SELECT name || '_trigger' FROM {s}.meta) ORDER BY 1)`

// findUnrecordedAdoptions looks for the triggers that a schema-only dump has brought. findAdopted knows nothing of them.
func findUnrecordedAdoptions(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	var tables []string
	err := tx.QueryRow(ctx, schema.sql(unrecordedSQL), schema.Name()).Scan(&tables)
	for _, table := range tables {
		s.Found = append(s.Found, storetext.Adopted{Table: table}.Unrecorded())
	}
	return err
}

// findOutdatedTriggers makes one finding for all captured and adopted tables that have the trigger of an earlier release.
func findOutdatedTriggers(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	var old storetext.OutdatedTriggers
	var migrated bool
	err := tx.QueryRow(ctx, schema.sql(outdatedTriggersSQL), schema.Name()).Scan(&old.Tables, &old.Owners, &old.Captured, &migrated)
	if err != nil || len(old.Tables) == 0 {
		return err
	}
	if migrated {
		s.Found = append(s.Found, old.Upgrade(Identifier(schema.Name())))
	} else {
		s.Found = append(s.Found, old.Migrate())
	}
	return nil
}
