package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres"
)

// All relays of an outbox ask for a slot of the same name. The server grants it once, so one relay streams, and
// the others poll and keep asking.

const (
	// standbyPause is the pause between two attempts while another relay streams.
	standbyPause = 2 * time.Second
	// refusedPause is the pause between two attempts while somebody has to change something.
	refusedPause = 15 * time.Second
	// firstPause and lastPause limit the pause after an error. It doubles with each failure.
	firstPause, lastPause = time.Second, 15 * time.Second
	// prepareTimeout limits the preparations for streaming. It does not limit the creation of
	// the slot, which waits for open transactions.
	prepareTimeout = 10 * time.Second
)

// errStandby means that another relay has the slot.
var errStandby = errors.New("another relay streams")

// Run streams until ctx ends. When the stream breaks, Run waits and starts a new one. Call it once.
func (s *Stream) Run(ctx context.Context) {
	failures := 0
	for ctx.Err() == nil {
		before := s.Status().Begun
		err := s.attempt(ctx)
		s.loseFollowers()
		if ctx.Err() != nil {
			return
		}
		if s.Status().Begun > before {
			failures = 0
		}
		failures++
		pause(ctx, s.recordEnd(err, failures))
		// These two obstacles last for months. Checking them takes one statement, and an attempt takes eight.
		for errors.Is(err, errStandby) && s.slotIsInUse(ctx) {
			pause(ctx, jittered(standbyPause))
		}
		for s.Status().State == Refused && s.walLevelIsTooLow(ctx) {
			pause(ctx, jittered(refusedPause))
		}
	}
}

// slotIsInUse reports whether another relay still streams.
func (s *Stream) slotIsInUse(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	slot, err := postgres.ReadSlot(ctx, s.cfg.Pool, s.Status().Slot)
	if err != nil || slot == nil || slot.PID == 0 {
		return false
	}
	s.updateStatus(func(st *Status) { st.Retained = slot.Retained })
	return true
}

// walLevelIsTooLow reports whether the server still does not allow logical replication. Only a restart changes that.
func (s *Stream) walLevelIsTooLow(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	var tooLow bool
	err := s.cfg.Pool.QueryRow(ctx, `SELECT current_setting('wal_level') <> 'logical'`).Scan(&tooLow)
	return err == nil && tooLow
}

// recordEnd records why there is no stream, and returns how long to wait before the next
// attempt.
func (s *Stream) recordEnd(err error, failures int) time.Duration {
	err = explain(err, s.cfg.Conn.User, s.managedKind)
	switch r := (*refusal)(nil); {
	case errors.Is(err, errStandby):
		s.setState(Standby, err.Error(), "")
		return jittered(standbyPause)
	case errors.As(err, &r):
		s.setState(Refused, r.reason, r.remedy)
		return jittered(refusedPause)
	default:
		s.setState(Waiting, err.Error(), "")
		return jittered(min(firstPause<<min(failures-1, 10), lastPause))
	}
}

// explain turns some errors into a refusal that names the remedy, because a retry does not
// solve them. If another relay has the slot, it returns errStandby. role is the database role
// of the connection for replication. managedKind is the kind of managed server.
func explain(err error, role, managedKind string) error {
	var r *refusal
	if errors.As(err, &r) {
		return r
	}
	if !errors.As(err, new(*replicationError)) {
		return err
	}
	switch errorCode(err) {
	case insufficientPrivilege:
		return &refusal{"this role lacks the privilege to replicate: " + errorMessage(err), postgres.ReplicationAdvice(managedKind, role)}
	case invalidAuthorization, invalidPassword, undefinedDatabase:
		return &refusal{"the server refuses the replication connection: " + errorMessage(err), ""}
	case tooManyConnections:
		return &refusal{"no replication connection is free: " + errorMessage(err), "raise max_wal_senders, or the role's CONNECTION LIMIT"}
	case configurationLimit:
		return &refusal{"all replication slots are in use", "drop an unused one (see pg_replication_slots), or raise max_replication_slots and restart the server"}
	case objectInUse, duplicateObject:
		return errStandby
	}
	return err
}

// replicationError is an error of the connection for replication.
type replicationError struct{ error }

func (e *replicationError) Unwrap() error { return e.error }

// errorMessage returns the server's own message, if the error has one.
func errorMessage(err error) string {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pgErr.Message
	}
	return err.Error()
}

// attempt makes one connection and streams until it ends.
func (s *Stream) attempt(ctx context.Context) error {
	p, err := s.prepare(ctx)
	if err != nil {
		return err
	}
	n, err := s.connect(ctx, p)
	if err != nil {
		return err
	}
	defer n.close()
	if err := n.startStream(ctx); err != nil {
		return err
	}
	return n.run(ctx)
}

// plan holds what prepare has found.
type plan struct {
	shards int
	slot   string
}

// prepare checks the server and creates the publication if necessary. It does not create the
// slot.
func (s *Stream) prepare(ctx context.Context) (p plan, err error) {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	status, err := postgres.CheckSchema(ctx, s.cfg.Pool, s.cfg.Schema)
	if err != nil {
		return p, err
	}
	s.optional = false
	sv, err := s.readServer(ctx, status.Shards)
	if err != nil {
		return p, err
	}
	s.optional = s.cfg.PublishedOnly && !sv.publication.Exists
	p = plan{shards: status.Shards, slot: s.slotName(sv.database)}
	s.updateStatus(func(st *Status) {
		st.Slot, st.Retained = p.slot, -1
		if sv.slot != nil {
			st.Retained = sv.slot.Retained
		}
	})
	if err := sv.checkCanStream(p.slot, s.managedKind); err != nil {
		return p, err
	}
	if sv.slot != nil && sv.slot.PID != 0 {
		return p, fmt.Errorf("%w: server process %d uses slot %s", errStandby, sv.slot.PID, p.slot)
	}
	if sv.slot != nil && sv.slot.Lasting(sv.database) {
		return p, &refusal{fmt.Sprintf("slot %s is permanent and unused, so it keeps the write-ahead log until the disk is full", p.slot),
			"SELECT pg_drop_replication_slot(" + postgres.Literal(p.slot) + ")"}
	}
	return p, s.ensurePublication(ctx, sv.publication)
}

// benefit tells an operator what a stream would add, if nobody has asked for one.
const benefit = "optional: with streaming, messages are sent sooner and with fewer queries (docs/operate/postgresql.md#streaming)"

// setState changes the state and logs the change.
func (s *Stream) setState(state State, reason, remedy string) {
	s.mu.Lock()
	st := &s.status
	before := *st
	if state == Streaming && before.State != Streaming {
		st.Begun++
	}
	if before.State == Streaming && state != Streaming {
		st.Lost++
	}
	st.State, st.Reason, st.Remedy = state, reason, remedy
	if before.State != state {
		st.Since = time.Now()
	}
	now := *st
	s.mu.Unlock()
	if before.State == state && before.Reason != notBegun && (before.Reason == reason || state != Refused) {
		return // otherwise the log would repeat itself
	}
	s.logState(before, now)
}

// logState logs a change of the state. Polling is a warning only if streaming was set up and does not work.
func (s *Stream) logState(before, now Status) {
	log := s.cfg.Logger
	if now.State == Refused && s.optional && before.State != Streaming {
		attrs := []any{"state", "off", "reason", now.Reason, "note", benefit}
		if now.Remedy != "" {
			attrs = append(attrs, "to_stream", now.Remedy)
		}
		log.Info("polling for new messages", attrs...)
		return
	}
	attrs := []any{"state", string(now.State), "slot", now.Slot}
	if now.Reason != "" {
		attrs = append(attrs, "reason", now.Reason)
	}
	broke := before.State == Streaming || (now.State == Waiting && now.Begun > 0 && now.Reason != creatingSlot)
	const instead = "polling instead of streaming; no message is lost, but latency may be higher"
	switch {
	case now.State == Streaming:
		log.Info("streaming the write-ahead log", attrs...)
	case now.State == Refused:
		log.Warn(instead, append(attrs, "fix", cmp.Or(now.Remedy, "remove the cause, or set source to poll"))...)
	case broke:
		log.Warn(instead, append(attrs, "fix", "streaming resumes automatically; if it does not, remove the cause that the reason names")...)
	default:
		log.Info("polling for new messages", attrs...)
	}
}

// updateStatus changes the status.
func (s *Stream) updateStatus(change func(*Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.status)
}

func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

func jittered(d time.Duration) time.Duration { return d/2 + rand.N(d) }
