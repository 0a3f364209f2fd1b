package pgstore

import (
	"context"
	"errors"
	"fmt"
)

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

	// shardsByTypeSQL reads the number of shards from the name of a type. It is for a schema whose
	// meta somebody has emptied.
	shardsByTypeSQL = `SELECT coalesce((SELECT substring(typname::text FROM 'key_of_([0-9]+)_shards')::int FROM pg_catalog.pg_type
		WHERE typnamespace = $1::text::regnamespace AND typname::text ~ '^key_of_[0-9]+_shards$'), 0)`

	missingPartsSQL = `SELECT coalesce(string_agg(name, ', ' ORDER BY name), '') FROM (
		SELECT name FROM unnest($2::text[]) AS name WHERE to_regclass($1 || '.' || name) IS NULL
		UNION ALL SELECT name FROM unnest($3::text[]) AS name WHERE NOT EXISTS (
			SELECT FROM pg_catalog.pg_proc WHERE pronamespace = $1::text::regnamespace AND proname = name::name)) AS missing`
)

// expectedObjects returns the names of the schema's relations (tables, sequences and views), and
// those of its functions. It leaves out what optional migrations after version add.
func expectedObjects(shards, version int) (relations, functions []string) {
	relations = []string{"cursor", "gap", "mark", "parked", "parked_arrival_seq", "retention", "member", "fleet", "route", "audit", "audit_part", "receipt", "inbox", "messages"}
	for shard := range shards {
		relations = append(relations, LogName(shard), LogName(shard)+"_seq")
	}
	functions = []string{"takes_topic", "shard_of", "enqueue", "enqueue_text", "enqueue_message", "checked_payload", "lock_keys", "enqueued", "inbox_record", "inbox_forget", "keep_erased", "hide_erased_errors"}
	if version >= timersVersion {
		relations = append(relations, "timer")
		functions = append(functions, "schedule", "schedule_bytes", "cancel", "scheduled", "next_timer", "await_timer", "fire_timers")
	}
	if version >= captureVersion {
		relations = append(relations, "backfill")
		functions = append(functions, "capture", "uncapture", "capture_name", "capture_list", "capture_watch", "capture_check", "capture_functions", "capture_drop")
	}
	if version >= triggersVersion {
		relations = append(relations, "capture_last")
		functions = append(functions, "capture_lastval", "capture_trigger", "capture_upgrade")
	}
	return relations, functions
}

// readVersion reads the version and the number of shards. The error is ErrIncomplete if
// somebody has emptied meta.
func readVersion(ctx context.Context, db rowQuerier, schema Schema) (status Status, err error) {
	var shards int
	err = db.QueryRow(ctx, schema.sql(versionSQL)).Scan(&status.Version, &status.CompatibleFrom, &status.Shards)
	if err == nil && status.Version == 0 && status.Shards == 0 {
		err = db.QueryRow(ctx, shardsByTypeSQL, schema.quoted()).Scan(&shards)
	}
	if err != nil {
		return Status{}, fmt.Errorf("read the version of the outbox tables: %w", err)
	}
	if shards > 0 {
		return Status{Shards: shards}, fmt.Errorf("%w: table %s is empty, %w", ErrIncomplete, schema.Table("meta"), errNoVersion)
	}
	return status, nil
}

// checkComplete returns ErrIncomplete with the names of the missing parts. It is for a schema
// that is up to date.
func checkComplete(ctx context.Context, db rowQuerier, schema Schema, status Status) error {
	relations, functions := expectedObjects(status.Shards, status.Version)
	var missing string
	if err := db.QueryRow(ctx, missingPartsSQL, schema.quoted(), relations, functions).Scan(&missing); err != nil {
		return fmt.Errorf("find the outbox tables: %w", err)
	}
	if missing == "" {
		return nil
	}
	return fmt.Errorf("%w: schema %s lacks %s; restore the schema from a backup. Only pg_dump and 'postrider migrate up' create all of it", ErrIncomplete, schema.Name(), missing)
}
