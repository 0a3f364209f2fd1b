package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage/outdated"
)

// ErrNoSchema means that the tables, or some of them, are missing.
var ErrNoSchema = errors.New("the outbox tables are missing: create them with 'postrider migrate up'")

// ErrNewerSchema means that a later version of Postrider has migrated the schema, and this version
// can no longer use its tables.
var ErrNewerSchema = errors.New("the outbox tables were migrated by a later version: use that version of postrider")

// Status describes a schema's version and its pending migrations.
type Status struct {
	Version int // of the last migration that was applied; 0 if there are no tables
	Known   int // the latest version that this program knows
	// CompatibleFrom is the lowest version that a program must know to use the tables. It equals
	// Version if the tables do not record it, and 0 if there are no tables.
	CompatibleFrom int
	Shards         int      // 0 if there are no tables
	Pending        []string // names of the migrations that Migrate would apply
}

// ReadStatus returns the schema's version and its pending migrations. db is a pgx pool, connection
// or transaction. If the schema does not exist, all migrations are pending. The error wraps
// ErrNewerSchema if a later version has migrated the schema and this version cannot use it; the
// Status is still valid in that case.
func ReadStatus(ctx context.Context, db rowQuerier, schema Schema) (Status, error) {
	h, err := knownMigrations()
	if err != nil {
		return Status{}, err
	}
	return h.status(ctx, db, schema)
}

func (h history) status(ctx context.Context, db rowQuerier, schema Schema) (Status, error) {
	status := Status{Known: len(h)}
	var exists, others bool
	var s session
	err := db.QueryRow(ctx, sessionSQL, schema.Table("meta"), schema.Table("cursor")).Scan(&exists, &others, &s.searchPath, &s.serverEncoding, &s.clientEncoding)
	if err == nil {
		err = s.check()
	}
	if err != nil {
		return status, fmt.Errorf("find the outbox tables: %w", err)
	}
	if others && !exists {
		return status, fmt.Errorf("%w: schema %s lacks the table meta, which has their version; restore it from a backup", ErrIncomplete, schema.Name())
	}
	if exists {
		read, err := readVersion(ctx, db, schema)
		status.Version, status.CompatibleFrom, status.Shards = read.Version, read.CompatibleFrom, read.Shards
		if err != nil {
			return status, err
		}
	}
	status.Pending = h.names(status.Version)
	if status.CompatibleFrom > len(h) {
		return status, fmt.Errorf("%w (schema %s has version %d, this program supports %d)", ErrNewerSchema, schema.Name(), status.Version, len(h))
	}
	if status.Version > 0 && len(status.Pending) == 0 {
		err = checkComplete(ctx, db, schema, status)
	}
	return status, err
}

// compatibleFromSQL reads the lowest version that a program must know.
const compatibleFromSQL = `SELECT coalesce((SELECT value FROM {s}.meta WHERE name = 'compatible_from'), '0')`

// checkNotShutOut returns ErrNewerSchema if a later version has migrated the tables, and this
// version cannot use them. It is for a caller that has checked the schema a moment before.
func checkNotShutOut(ctx context.Context, db rowQuerier, schema Schema) error {
	return scanCompatible(db.QueryRow(ctx, schema.SQL(compatibleFromSQL)))
}

func scanCompatible(row pgx.Row) error {
	var compatibleFrom string
	if err := row.Scan(&compatibleFrom); err != nil {
		return err
	}
	return checkCompatible(compatibleFrom)
}

// checkCompatible makes the same check when only compatible_from is known.
func checkCompatible(compatibleFrom string) error {
	h, err := knownMigrations()
	if err != nil {
		return err
	}
	from, err := strconv.Atoi(compatibleFrom)
	if err != nil {
		return fmt.Errorf("compatible_from of the outbox tables: %w", err)
	}
	if from > len(h) {
		return fmt.Errorf("%w (the tables need version %d or later, this program supports %d)", ErrNewerSchema, from, len(h))
	}
	return nil
}

// CheckSchema returns an error if this program cannot use the tables. It wraps ErrNoSchema if they
// are missing or lack a migration. It wraps ErrNewerSchema if they have a migration that is
// incompatible with this program. A running program can call it to detect that the tables were
// migrated.
func CheckSchema(ctx context.Context, db Querier, schema Schema) (Status, error) {
	status, err := ReadStatus(ctx, db, schema)
	switch {
	case err != nil || len(status.Pending) == 0:
	case status.Version > 0:
		err = &outdated.Error{Missing: status.Pending, Schema: schema.Name(), Kind: ErrNoSchema}
	default:
		err = fmt.Errorf("%w (missing in schema %s: %v)", ErrNoSchema, schema.Name(), status.Pending)
	}
	return status, err
}

// ErrIncomplete means that a part of the schema is missing, or that somebody copied the schema
// by hand instead of running the migrations.
var ErrIncomplete = errors.New("the outbox tables are incomplete")

var errNoVersion = errors.New("as after a schema-only dump: run 'postrider migrate up'")

const (
	// versionSQL reads the version and the number of shards from meta.
	versionSQL = `SELECT
		coalesce((SELECT value::int FROM {s}.meta WHERE name = 'version'), 0),
		coalesce((SELECT value::int FROM {s}.meta WHERE name = 'compatible_from'), (SELECT value::int FROM {s}.meta WHERE name = 'version'), 0),
		coalesce((SELECT value::int FROM {s}.meta WHERE name = 'shards'), 0)`

	missingPartsSQL = `SELECT coalesce(string_agg(name, ', ' ORDER BY name), '') FROM (
		SELECT name FROM unnest($2::text[]) AS name WHERE to_regclass($1 || '.' || name) IS NULL
		UNION ALL SELECT name FROM unnest($3::text[]) AS name WHERE NOT EXISTS (
			SELECT FROM pg_catalog.pg_proc WHERE pronamespace = $1::text::regnamespace AND proname = name::name)) AS missing`
)

// expectedObjects returns the names of the schema's relations (tables, sequences and views), and
// those of its functions.
func expectedObjects(shards int) (relations, functions []string) {
	relations = []string{
		"cursor", "gap", "mark", "parked", "parked_arrival_seq", "retention", "member", "fleet", "route", "audit", "audit_part", "receipt", "inbox", "messages",
		"timer", "backfill", "capture_last", "wake_budget", "cron",
	}
	for shard := range shards {
		relations = append(relations, LogName(shard), LogName(shard)+"_seq")
	}
	return relations, []string{
		"takes_topic", "shard_of", "enqueue", "enqueue_text", "enqueue_message", "checked_payload", "lock_keys", "enqueued",
		"inbox_record", "inbox_forget", "inbox_claim", "keep_erased", "hide_erased_errors", "idle_state",
		"schedule", "schedule_bytes", "cancel", "scheduled", "next_timer", "await_timer", "fire_timers", "cron_enqueue",
		"capture", "uncapture", "capture_name", "capture_list", "capture_watch", "capture_check", "capture_functions", "capture_drop",
		"capture_lastval", "capture_trigger", "capture_upgrade", "commit_order", "commit_trigger", "commit_install",
	}
}

// readVersion reads the version and the number of shards. The error is ErrIncomplete if
// somebody has emptied meta.
func readVersion(ctx context.Context, db rowQuerier, schema Schema) (status Status, err error) {
	var counts []int
	err = db.QueryRow(ctx, schema.SQL(versionSQL)).Scan(&status.Version, &status.CompatibleFrom, &status.Shards)
	if err == nil && status.Version == 0 && status.Shards == 0 {
		counts, err = shardCounts(ctx, db, schema.Name())
	}
	if err != nil {
		return Status{}, fmt.Errorf("read the version of the outbox tables: %w", err)
	}
	if len(counts) > 0 {
		return Status{Shards: slices.Max(counts)}, fmt.Errorf("%w: table %s is empty, %w", ErrIncomplete, schema.Table("meta"), errNoVersion)
	}
	return status, nil
}

// checkComplete returns ErrIncomplete with the names of the missing parts. It is for a schema
// that is up to date.
func checkComplete(ctx context.Context, db rowQuerier, schema Schema, status Status) error {
	relations, functions := expectedObjects(status.Shards)
	var missing string
	if err := db.QueryRow(ctx, missingPartsSQL, schema.Quoted(), relations, functions).Scan(&missing); err != nil {
		return fmt.Errorf("find the outbox tables: %w", err)
	}
	if missing == "" {
		return nil
	}
	return fmt.Errorf("%w: schema %s lacks %s; restore the schema from a backup. Only pg_dump and 'postrider migrate up' create all of it", ErrIncomplete, schema.Name(), missing)
}
