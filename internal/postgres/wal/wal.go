// Package wal streams messages to the relay as PostgreSQL commits them. It uses logical replication
// (pgoutput) instead of queries. A message arrives about a millisecond after its commit.
//
// Most applications do not need it. Use it only to add streaming to a relay in your own process:
// create a [Stream] with [New], set it as poll.Config.Stream, and call [Stream.Run].
//
// A Stream only supplements polling. The tables still hold every message, and polls still read
// them. So the stream may start, break and stop at any time without losing or duplicating a
// message.
//
// [Stream.Status] reports what the server lacks for streaming, and why a stream has ended. See also
// docs/design/storage.md.
package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
)

// DefaultMaxRetained is the default of Config.MaxRetained: 1 GiB.
const DefaultMaxRetained = 1 << 30

// Login supplies current credentials for a database connection. config.Database implements it.
type Login interface {
	// Renew writes the current credentials into the configuration.
	Renew(*pgconn.Config) error
}

// Config holds the settings of a Stream. Pool and Conn are required.
type Config struct {
	// Pool runs the statements. Required. Set it up with postgres.Watchful, so that it notices
	// dead connections.
	Pool postgres.DB
	// Conn configures the replication connection. Required. The connection must not go through a
	// pooler. Its role needs the attribute REPLICATION. The Stream does not change Conn.
	Conn *pgconn.Config
	// Login updates a copy of Conn before each connection, for example with a new password.
	// The default is to use Conn as it is.
	Login Login
	// Schema is the database schema that holds the tables. The default is
	// postgres.DefaultSchema.
	Schema postgres.Schema
	// Slot and Publication are the names of the replication slot and of the publication. All
	// databases of a server share one set of slot names. The defaults come from DefaultSlot
	// and DefaultPublication.
	Slot, Publication string
	// PublishedOnly makes the Stream run only if the publication already exists. By default the
	// Stream creates the publication, if its role may do so.
	PublishedOnly bool
	// MaxRetained is how many bytes of the write-ahead log the server may keep for the slot. Above
	// that the Stream drops the slot, so that the server's disk does not fill up. It then creates a
	// new one. The default is DefaultMaxRetained.
	MaxRetained int64
	// Logger gets a line whenever the stream begins or ends. The default is not to log.
	Logger *slog.Logger
}

// Stream is a postgres.Stream on PostgreSQL's write-ahead log. It does nothing until Run. It is
// safe for concurrent use.
type Stream struct {
	cfg         Config
	live        atomic.Bool // messages arrive by the stream
	otherOrigin atomic.Bool // a lease of another origin has asked to follow
	// managedKind is the kind of managed server that readServer has found. Only the current
	// attempt to stream uses it.
	managedKind string
	// optional is true if neither Config nor a publication asks for a stream. Only the current
	// attempt to stream uses it.
	optional bool

	mu        sync.Mutex
	status    Status
	followers map[int]map[*follower]struct{} // by shard
	origins   []int64                        // by shard; see readOrigins
}

var _ postgres.Stream = (*Stream)(nil)

// State is the state of a Stream.
type State string

const (
	// Streaming means that the stream is delivering messages.
	Streaming State = "streaming"
	// Behind means that the stream lags behind polling: it has just started, is delayed, or has
	// stalled.
	Behind State = "behind"
	// Standby means that another relay is streaming.
	Standby State = "standby"
	// Waiting means that the Stream will retry soon.
	Waiting State = "waiting"
	// Refused means that the server's settings or the role do not allow streaming. An operator must
	// change that.
	Refused State = "refused"
)

// Status describes a Stream. In every state except Streaming, the relay finds messages by
// polling alone.
type Status struct {
	State State
	Since time.Time // when State changed last
	// Reason says why State is not Streaming. Remedy is the SQL or the setting that fixes it, or
	// empty if there is none.
	Reason, Remedy string
	// Slot and Publication are the names in use.
	Slot, Publication string
	// Confirmed is the position up to which the server may delete its write-ahead log.
	Confirmed postgres.LSN
	// Retained is how many bytes of the write-ahead log the server keeps for the slot. It is
	// -1 if there is no slot.
	Retained int64
	// Begun counts how often State became Streaming, and Lost how often it left that state. GivenUp
	// counts how often the Stream dropped the slot because of Config.MaxRetained.
	Begun, Lost, GivenUp uint64
}

// notBegun is the reason in the first Status.
const notBegun = "it has not begun yet"

// New validates the configuration and fills in the defaults. It does not connect. Its error lists
// every problem in the configuration.
func New(cfg Config) (*Stream, error) {
	var errs []error
	if cfg.Pool == nil {
		errs = append(errs, errors.New("pool is missing"))
	}
	if cfg.Conn == nil {
		errs = append(errs, errors.New("conn is missing"))
	}
	errs = append(errs, cfg.Schema.Validate())
	if cfg.Publication == "" {
		cfg.Publication = DefaultPublication(cfg.Schema)
	}
	if len(cfg.Publication) > 63 {
		errs = append(errs, fmt.Errorf("publication name %q has more than 63 bytes", cfg.Publication))
	}
	if cfg.Slot != "" && !pgreplication.IsSlotName(cfg.Slot) {
		errs = append(errs, fmt.Errorf("slot name %q: use 1 to 63 of the characters a-z, 0-9 and _", cfg.Slot))
	}
	if cfg.MaxRetained == 0 {
		cfg.MaxRetained = DefaultMaxRetained
	}
	if cfg.MaxRetained < 0 {
		errs = append(errs, fmt.Errorf("a slot cannot retain %d bytes", cfg.MaxRetained))
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	return &Stream{
		cfg: cfg, followers: map[int]map[*follower]struct{}{},
		status: Status{State: Waiting, Since: time.Now(), Reason: notBegun, Slot: cfg.Slot, Publication: cfg.Publication, Retained: -1},
	}, nil
}

// Status returns the current status.
func (s *Stream) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}
