package wal

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
)

// DefaultPublication returns the default name of the publication. It is the name of the schema.
func DefaultPublication(schema postgres.Schema) string {
	return shorten(schema.Name(), schema.Name())
}

// DefaultSlot returns the default name of the slot. All databases of a server share one set of slot
// names. So the name contains the name of the database, and that of the schema unless it is
// postgres.DefaultSchema.
func DefaultSlot(database string, schema postgres.Schema) string {
	name := "postrider_" + database
	if schema.Name() != postgres.DefaultSchema {
		name += "_" + schema.Name()
	}
	return shorten(strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '_' {
			return r
		}
		return -1
	}, name), name)
}

// shorten cuts a name to the 63 bytes that PostgreSQL allows. If the name does not contain
// the whole, it ends in a checksum of the whole.
func shorten(name, whole string) string {
	if name == whole && len(name) <= 63 {
		return name
	}
	return fmt.Sprintf("%.54s_%x", name, sha256.Sum256([]byte(whole)))[:min(len(name), 54)+9]
}

// refusal is an error that a retry does not solve. Somebody has to change the server or a
// setting.
type refusal struct{ reason, remedy string }

func (r *refusal) Error() string { return r.reason }

// server holds what the server says about itself, and about the slot and the publication.
type server struct {
	database     string
	standby      bool
	version      int    // the setting server_version_num
	walLevel     string // the setting wal_level
	syncStandbys string // the setting synchronous_standby_names
	publication  postgres.PublicationFacts
	slot         *postgres.SlotFacts // nil if there is none
}

const serverSQL = `SELECT current_database()::text, pg_is_in_recovery(), current_setting('wal_level'), current_setting('synchronous_standby_names'),
	current_setting('server_version_num')::int`

// readServer asks the server about everything that a stream depends on.
func (s *Stream) readServer(ctx context.Context, shards int) (*server, error) {
	var sv server
	err := s.cfg.Pool.QueryRow(ctx, serverSQL).Scan(&sv.database, &sv.standby, &sv.walLevel, &sv.syncStandbys, &sv.version)
	if err != nil {
		return nil, fmt.Errorf("read the server's settings for streaming: %w", err)
	}
	if s.managedKind, err = postgres.ReadManaged(ctx, s.cfg.Pool); err != nil {
		return nil, err
	}
	if sv.publication, err = s.readPublication(ctx, shards); err != nil {
		return nil, err
	}
	sv.slot, err = postgres.ReadSlot(ctx, s.cfg.Pool, s.slotName(sv.database))
	return &sv, err
}

func (s *Stream) readPublication(ctx context.Context, shards int) (postgres.PublicationFacts, error) {
	return postgres.ReadPublication(ctx, s.cfg.Pool, s.cfg.Schema, s.cfg.Publication, shards)
}

// slotName returns the slot's name in the given database.
func (s *Stream) slotName(database string) string {
	if s.cfg.Slot != "" {
		return s.cfg.Slot
	}
	return DefaultSlot(database, s.cfg.Schema)
}

// checkCanStream returns a refusal, or postgres.ErrStandby, if this server cannot stream. name
// is the slot's, and managedKind is the kind of managed server.
func (sv *server) checkCanStream(name, managedKind string) error {
	switch {
	case sv.standby:
		return postgres.ErrStandby
	case sv.walLevel != "logical":
		return &refusal{"wal_level is " + pgreplication.DescribeLevel(sv.walLevel, sv.version), postgres.SettingAdvice(managedKind, "wal_level", "logical", true)}
	case sv.syncStandbys != "":
		return &refusal{"synchronous_standby_names is set, and a stream would bring messages that no standby has yet", ""}
	case sv.slot == nil:
		return nil
	case !sv.slot.Streams(sv.database):
		return &refusal{fmt.Sprintf("slot %s exists, but does not belong to %s on database %s", name, postgres.StreamPlugin, sv.database), "set wal.slot to another name"}
	}
	return nil
}

// ensurePublication creates or changes the publication, if it does not publish every message table.
// It returns a refusal if it must not do so.
func (s *Stream) ensurePublication(ctx context.Context, f postgres.PublicationFacts) error {
	switch {
	case f.Whole():
		return nil
	case f.Shared:
		return &refusal{fmt.Sprintf("publication %s has other tables, but not all message tables", s.cfg.Publication), "set wal.publication to another name"}
	}
	if s.cfg.PublishedOnly && !f.Exists {
		return &refusal{fmt.Sprintf("publication %s does not exist", s.cfg.Publication), f.Mend}
	}
	if _, err := s.cfg.Pool.Exec(ctx, f.Mend); err != nil {
		if errorCode(err) != insufficientPrivilege {
			return fmt.Errorf("%s: %w", f.Mend, err)
		}
		lack := "does not exist, and this role lacks the privilege to create it"
		if f.Exists {
			lack = "lacks some message tables, and this role has no privilege to add them"
		}
		return &refusal{fmt.Sprintf("publication %s %s", s.cfg.Publication, lack), f.Mend}
	}
	return nil
}

// quoteName quotes an identifier for a list inside a literal of the replication protocol.
func quoteName(name string) string {
	return strings.ReplaceAll(pgx.Identifier{name}.Sanitize(), "'", "''")
}

// Error codes of PostgreSQL (documentation, "PostgreSQL Error Codes").
const (
	insufficientPrivilege = "42501"
	duplicateObject       = "42710"
	objectInUse           = "55006"
	invalidAuthorization  = "28000"
	invalidPassword       = "28P01"
	undefinedDatabase     = "3D000" // invalid_catalog_name
	tooManyConnections    = "53300" // also if max_wal_senders is reached
	configurationLimit    = "53400" // configuration_limit_exceeded
)

func errorCode(err error) string {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pgErr.Code
	}
	return ""
}

// The slot is temporary. The server drops it when the connection ends, for whatever reason. A
// slot that stayed behind would keep the write-ahead log until the server's disk is full.
// Dropping it loses nothing, because the leases know what was read.

const creatingSlot = "the server creates the slot, and waits for all open transactions to end"

// createSlot creates the slot. The server first waits for all open transactions, and already
// keeps its write-ahead log for the slot. createSlot gives up if that becomes more than
// Config.MaxRetained.
func (n *session) createSlot(ctx context.Context) error {
	n.setState(Waiting, creatingSlot, "")
	creating, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // ends when creating does
		for pause(creating, checkEvery); creating.Err() == nil; pause(creating, checkEvery) {
			if sl, err := postgres.ReadSlot(creating, n.cfg.Pool, n.slot); err == nil && sl != nil {
				if err := n.checkRetained(sl); err != nil {
					cancel(err)
				}
			}
		}
	}()
	_, err := pglogrepl.CreateReplicationSlot(creating, n.conn, n.slot, postgres.StreamPlugin,
		pglogrepl.CreateReplicationSlotOptions{Temporary: true, Mode: pglogrepl.LogicalReplication, SnapshotAction: "NOEXPORT_SNAPSHOT"})
	if cause := context.Cause(creating); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return &replicationError{fmt.Errorf("create slot %s: %w", n.slot, err)}
	}
	return nil
}

// checkRetained returns an error if the server keeps too much of its write-ahead log for the
// slot. The error ends the connection, and so the slot, before the server's disk is full.
func (n *session) checkRetained(sl *postgres.SlotFacts) error {
	if sl.Retained <= n.cfg.MaxRetained {
		return nil
	}
	n.cfg.Logger.Warn("the replication slot retains too much WAL, so the relay drops it and polls until it has a new one; no message is lost",
		"slot", sl.Name, "retained_bytes", sl.Retained, "max_retained_bytes", n.cfg.MaxRetained,
		"fix", "if this repeats, look for long transactions, or raise wal.max_retained")
	n.updateStatus(func(st *Status) { st.GivenUp++ })
	return fmt.Errorf("slot %s keeps %d bytes of the write-ahead log, but at most %d are allowed", sl.Name, sl.Retained, n.cfg.MaxRetained)
}
