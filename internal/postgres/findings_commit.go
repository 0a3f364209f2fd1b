package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
)

// commitTriggersSQL describes the trigger of each message table in $1. $2 is the quoted schema. A grant is a statement
// for something that the trigger's owner needs to move a message.
const commitTriggersSQL = `SELECT t.oid IS NULL, coalesce(t.tgenabled IN ('D', 'R') OR NOT t.tginitdeferred, false),
		c.relreplident IS NOT DISTINCT FROM 'n' AND EXISTS (SELECT FROM pg_catalog.pg_publication_tables JOIN pg_catalog.pg_publication USING (pubname)
			WHERE pubupdate AND tablename = c.relname AND to_regnamespace(quote_ident(schemaname)) = c.relnamespace),
		ARRAY(SELECT format('GRANT %s TO %s', what, p.proowner::regrole) FROM (
			SELECT 'USAGE ON SCHEMA ' || $2::text WHERE NOT has_schema_privilege(p.proowner, c.relnamespace, 'USAGE')
			UNION ALL SELECT format('%s ON %s', privilege, l.name) FROM unnest('{SELECT,UPDATE}'::text[]) AS privilege
				WHERE NOT has_table_privilege(p.proowner, c.oid, privilege)
			UNION ALL SELECT 'USAGE ON SEQUENCE ' || l.sequence WHERE NOT has_sequence_privilege(p.proowner, to_regclass(l.sequence), 'USAGE')
			UNION ALL SELECT format('EXECUTE ON FUNCTION %s.%s(%s)', pronamespace::regnamespace, proname, oidvectortypes(proargtypes))
				FROM pg_catalog.pg_proc AS f WHERE NOT has_function_privilege(p.proowner, f.oid, 'EXECUTE') AND (
					proname IN ('commit_order', 'capture_lastval') AND pronamespace = c.relnamespace AND proargtypes[0] IN ('name'::regtype, 'bigint'::regtype)
					OR proname = 'pg_logical_emit_message' AND proargtypes[2] = 'text'::regtype AND ` + pgreplication.MayDecodeSQL + `)
		) AS needed (what))
	FROM unnest($1::text[], $3::text[]) WITH ORDINALITY AS l (name, sequence, place) LEFT JOIN pg_catalog.pg_class AS c ON c.oid = to_regclass(l.name)
		LEFT JOIN pg_catalog.pg_trigger AS t ON t.tgrelid = c.oid AND t.tgname = 'commit_order'
		LEFT JOIN pg_catalog.pg_proc AS p ON p.oid = t.tgfoid
	ORDER BY l.place`

const dropCommitTriggerSQL = `DROP TRIGGER commit_order ON {log}; DROP TRIGGER IF EXISTS commit_truncate ON {log}`

// findCommitTriggers finds the message tables whose messages do not follow their commits.
func findCommitTriggers(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	var tables, sequences []string
	for shard := range s.Shards {
		tables = append(tables, schema.Log(shard))
		sequences = append(sequences, schema.LogSequence(shard))
	}
	type trigger struct {
		Missing, Disabled, NoIdentity bool
		Grants                        []string
	}
	rows, _ := tx.Query(ctx, commitTriggersSQL, tables, schema.Quoted(), sequences) // CollectRows returns the error
	triggers, err := pgx.CollectRows(rows, pgx.RowToStructByPos[trigger])
	if err != nil {
		return fmt.Errorf("find the triggers of the message tables: %w", err)
	}
	var missing, disabled, enabling, hindered, repairs []string
	for shard, t := range triggers {
		if t.Missing {
			missing = append(missing, tables[shard])
		}
		if t.Disabled {
			disabled = append(disabled, tables[shard])
			enabling = append(enabling, schema.lockedScript(shard, dropCommitTriggerSQL, commitTriggerSQL))
		}
		needs := t.Grants
		if t.NoIdentity {
			needs = append(needs, schema.lockedScript(shard, `ALTER TABLE {log} REPLICA IDENTITY DEFAULT`))
		}
		if len(needs) > 0 {
			hindered = append(hindered, tables[shard])
			repairs = append(repairs, slices.DeleteFunc(needs, func(need string) bool { return slices.Contains(repairs, need) })...)
		}
	}
	if missing != nil {
		s.Found = append(s.Found, storefindings.CommitTriggerMissing(missing))
	}
	if disabled != nil {
		s.Found = append(s.Found, storefindings.CommitTriggerDisabled(disabled, strings.Join(enabling, "; ")))
	}
	if hindered != nil {
		s.Found = append(s.Found, storefindings.CommitTriggerHindered(hindered, strings.Join(repairs, "; ")))
	}
	return nil
}
