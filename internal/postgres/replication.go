package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// SlotFacts describes one replication slot.
type SlotFacts struct {
	Name string
	// Plugin and Database are the output plugin and the database of a logical slot. Both are empty
	// for a physical slot.
	Plugin, Database string
	Temporary        bool
	// PID is the id of the server process that serves the slot's reader. It is 0 if the slot is
	// inactive.
	PID int
	// Status is wal_status: reserved, extended, unreserved or lost.
	Status string
	// Retained is how many bytes of the write-ahead log the server keeps for the slot. It is -1 if
	// it keeps none.
	Retained int64
	// Confirmed is the position in the write-ahead log that the reader has confirmed, in bytes.
	Confirmed int64
	// Since is when the slot was last read. It is zero while the slot is active, and before
	// PostgreSQL 17, which is the first version to report it.
	Since time.Time
}

// StreamPlugin is the logical decoding plugin that streaming uses. It ships with PostgreSQL.
const StreamPlugin = "pgoutput"

// Streams reports whether a relay that streams from that database could have created the slot: it
// belongs to the database and uses StreamPlugin.
func (s *SlotFacts) Streams(database string) bool {
	return s.Plugin == StreamPlugin && s.Database == database
}

// Lasting reports whether Streams is true and the slot is not temporary, so that it outlives its
// reader.
func (s *SlotFacts) Lasting(database string) bool { return s.Streams(database) && !s.Temporary }

// Lost reports whether the server has removed a part of the write-ahead log that it should have
// kept for the slot.
func (s *SlotFacts) Lost() bool { return s.Status == "lost" }

// slotFactsSQL reads some columns by name, because not all versions have them.
const slotFactsSQL = `SELECT s.slot_name::text, coalesce(s.plugin::text, ''), coalesce(s.database::text, ''), s.temporary, coalesce(s.active_pid, 0), coalesce(s.wal_status, ''),
		CASE WHEN s.restart_lsn IS NULL THEN -1
			ELSE greatest(pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery() THEN coalesce(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_lsn() END, s.restart_lsn), 0) END::bigint,
		coalesce(pg_wal_lsn_diff(s.confirmed_flush_lsn, '0/0'), 0)::bigint, (to_jsonb(s) ->> 'inactive_since')::timestamptz
	FROM pg_catalog.pg_replication_slots AS s WHERE $1::text = '' OR s.slot_name = $1::text ORDER BY s.slot_name`

// Slots returns all replication slots of the server, sorted by name.
func (d *Doctor) Slots(ctx context.Context) (slots []SlotFacts, err error) {
	err = d.ask(ctx, "read the replication slots", func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, slotFactsSQL, "")
		if err != nil {
			return err
		}
		slots, err = pgx.CollectRows(rows, scanSlot)
		return err
	})
	return slots, err
}

// ReadSlot returns the replication slot with that name, or nil if there is none.
func ReadSlot(ctx context.Context, db Querier, name string) (*SlotFacts, error) {
	rows, err := db.Query(ctx, slotFactsSQL, name)
	var s SlotFacts
	if err == nil {
		s, err = pgx.CollectExactlyOneRow(rows, scanSlot)
	}
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read slot %s: %w", name, err)
	}
	return &s, nil
}

func scanSlot(row pgx.CollectableRow) (s SlotFacts, err error) {
	var since *time.Time
	err = row.Scan(&s.Name, &s.Plugin, &s.Database, &s.Temporary, &s.PID, &s.Status, &s.Retained, &s.Confirmed, &since)
	s.Since = valueOrZero(since)
	return s, err
}

// PublicationFacts describes the PostgreSQL publication that streaming reads.
type PublicationFacts struct {
	Exists  bool
	Inserts bool // it publishes inserts
	// Lacks lists the message tables that it does not publish. Filtered lists those from which it
	// omits rows or columns.
	Lacks, Filtered []string
	// Shared is true if it also publishes other tables.
	Shared bool
	// Made is an opaque value that changes whenever the publication is recreated or altered.
	Made string
	// May is true if the role may create the publication, or make the change that it needs.
	May bool
	// Mend is the statement that creates or repairs the publication. It is empty if the publication
	// is correct. It is also empty if the publication is Shared, because a change could harm its
	// other users.
	Mend string
}

// Whole reports whether the publication includes every insert into every message table.
func (f *PublicationFacts) Whole() bool {
	return f.Exists && f.Inserts && len(f.Lacks)+len(f.Filtered) == 0
}

const (
	// publicationLogsSQL reads rowfilter and attnames by name, because they exist only since
	// PostgreSQL 15.
	publicationLogsSQL = `SELECT t.tablename::text, to_jsonb(t) ->> 'rowfilter' IS NOT NULL OR NOT coalesce(to_jsonb(t) -> 'attnames' @> to_jsonb($4::text[]), true)
		FROM pg_catalog.pg_publication_tables AS t WHERE t.pubname = $1::text AND t.schemaname = $2::text AND t.tablename::text = ANY ($3::text[])`

	// publicationSQL also checks what the role may do. To create a publication, a role needs a
	// right on the database, and has to own the tables.
	publicationSQL = `SELECT p.oid IS NOT NULL, coalesce(p.pubinsert, false),
			EXISTS (SELECT FROM pg_catalog.pg_publication_tables AS t WHERE t.pubname = p.pubname AND (t.schemaname <> $2::text OR t.tablename::text <> ALL ($3::text[]))),
			concat_ws(' ', p.oid, p.xmin, (SELECT string_agg(concat_ws(' ', r.oid, r.xmin), ',' ORDER BY r.oid) FROM pg_catalog.pg_publication_rel AS r WHERE r.prpubid = p.oid)),
			(SELECT coalesce(bool_and(pg_has_role(c.relowner, 'USAGE')), false)
				FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace WHERE n.nspname = $2::text AND c.relname::text = ANY ($3::text[])),
			CASE WHEN p.oid IS NULL THEN has_database_privilege(current_database(), 'CREATE') ELSE pg_has_role(p.pubowner, 'USAGE') END
		FROM (SELECT 1) AS one LEFT JOIN pg_catalog.pg_publication AS p ON p.pubname = $1::text`
)

// ReadPublication describes the publication with this name, and whether it publishes every insert
// into the message tables. shards is the number of shards.
func ReadPublication(ctx context.Context, db Querier, schema Schema, name string, shards int) (PublicationFacts, error) {
	f, err := readPublication(ctx, db, schema, name, shards)
	if err != nil {
		return PublicationFacts{}, fmt.Errorf("read publication %s: %w", name, err)
	}
	return f, nil
}

func readPublication(ctx context.Context, db Querier, schema Schema, name string, shards int) (f PublicationFacts, err error) {
	var logs, published []string
	for _, shard := range shardsUpTo(shards) {
		logs = append(logs, LogName(shard))
	}
	var tables, rights bool
	err = db.QueryRow(ctx, publicationSQL, name, schema.Name(), logs).Scan(&f.Exists, &f.Inserts, &f.Shared, &f.Made, &tables, &rights)
	if err != nil {
		return f, err
	}
	rows, err := db.Query(ctx, publicationLogsSQL, name, schema.Name(), logs, LogColumns[:])
	if err != nil {
		return f, err
	}
	var log string
	var filtered bool
	_, err = pgx.ForEachRow(rows, []any{&log, &filtered}, func() error {
		published = append(published, log)
		if filtered {
			f.Filtered = append(f.Filtered, log)
		}
		return nil
	})
	if err != nil {
		return f, err
	}
	for _, log := range logs {
		if !slices.Contains(published, log) {
			f.Lacks = append(f.Lacks, log)
		}
	}
	slices.Sort(f.Filtered)
	f.May = rights && (tables || f.Exists && f.Lacks == nil && f.Filtered == nil)
	if !f.Shared {
		f.Mend = f.mend(schema, name, shards)
	}
	return f, nil
}

func (f *PublicationFacts) mend(schema Schema, name string, shards int) string {
	var logs []string
	for _, shard := range shardsUpTo(shards) {
		logs = append(logs, schema.Log(shard))
	}
	list, quoted := strings.Join(logs, ", "), Identifier(name)
	switch {
	case !f.Exists:
		return fmt.Sprintf("CREATE PUBLICATION %s FOR TABLE %s WITH (publish = 'insert')", quoted, list)
	case len(f.Lacks)+len(f.Filtered) > 0 && !f.Inserts:
		return fmt.Sprintf("ALTER PUBLICATION %s SET TABLE %s; ALTER PUBLICATION %[1]s SET (publish = 'insert')", quoted, list)
	case len(f.Lacks)+len(f.Filtered) > 0:
		return fmt.Sprintf("ALTER PUBLICATION %s SET TABLE %s", quoted, list)
	case !f.Inserts:
		return fmt.Sprintf("ALTER PUBLICATION %s SET (publish = 'insert')", quoted)
	}
	return ""
}

// Publication is like [ReadPublication], but runs in a short transaction like the Doctor's other
// queries.
func (d *Doctor) Publication(ctx context.Context, name string, shards int) (f PublicationFacts, err error) {
	err = d.ask(ctx, "read publication "+name, func(ctx context.Context, tx pgx.Tx) error {
		f, err = readPublication(ctx, tx, d.schema, name, shards)
		return err
	})
	return f, err
}
