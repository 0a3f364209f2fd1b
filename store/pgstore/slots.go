package pgstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// SlotFacts describes one replication slot. Applications do not need it.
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
// Applications do not need it.
const StreamPlugin = "pgoutput"

// Streams reports whether a relay that streams from that database could have created the slot: it
// belongs to the database and uses StreamPlugin. Applications do not need it.
func (s *SlotFacts) Streams(database string) bool {
	return s.Plugin == StreamPlugin && s.Database == database
}

// Lasting reports whether Streams is true and the slot is not temporary, so that it outlives its
// reader. Applications do not need it.
func (s *SlotFacts) Lasting(database string) bool { return s.Streams(database) && !s.Temporary }

// Lost reports whether the server has removed a part of the write-ahead log that it should have
// kept for the slot. Applications do not need it.
func (s *SlotFacts) Lost() bool { return s.Status == "lost" }

// slotFactsSQL reads some columns by name, because not all versions have them.
const slotFactsSQL = `SELECT s.slot_name::text, coalesce(s.plugin::text, ''), coalesce(s.database::text, ''), s.temporary, coalesce(s.active_pid, 0), coalesce(s.wal_status, ''),
		CASE WHEN s.restart_lsn IS NULL THEN -1
			ELSE greatest(pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery() THEN coalesce(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_lsn() END, s.restart_lsn), 0) END::bigint,
		coalesce(pg_wal_lsn_diff(s.confirmed_flush_lsn, '0/0'), 0)::bigint, (to_jsonb(s) ->> 'inactive_since')::timestamptz
	FROM pg_catalog.pg_replication_slots AS s WHERE $1::text = '' OR s.slot_name = $1::text ORDER BY s.slot_name`

// Slots returns all replication slots of the server, sorted by name. Applications do not need it.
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
// Applications do not need it.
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
