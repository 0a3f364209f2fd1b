package wal

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// heartbeatEvery is the pause between two heartbeats. While the stream is behind, the
	// pause is heartbeatEveryBehind. These heartbeats show when the stream has caught up.
	heartbeatEvery, heartbeatEveryBehind = 10 * time.Second, time.Second
	// heartbeatTimeout is how long a heartbeat may take to come back.
	heartbeatTimeout = 5 * time.Second
	// checkEvery is the pause between two checks of the slot and the publication.
	checkEvery = 5 * time.Second
)

// watch writes heartbeats into the write-ahead log. They prove that the stream delivers what
// commits. watch also checks regularly that the slot and the publication are still in order.
func (n *session) watch(ctx context.Context) error {
	var sent, checked time.Time
	var beat int64
	tick := time.NewTicker(heartbeatEveryBehind)
	defer tick.Stop()
	for {
		if n.otherOrigin.Load() {
			return errors.New("a lease was taken on another server, or its sequence was altered")
		}
		now := time.Now()
		if !n.Live() || now.Sub(sent) >= heartbeatEvery {
			beat++
			if err := n.sendHeartbeat(ctx, beat); err != nil {
				return err
			}
			sent = now
		} else if now.Sub(sent) >= heartbeatTimeout && n.lastBeat() < beat {
			n.setBehind("a test record has not come back through the stream")
		}
		if now.Sub(checked) >= checkEvery {
			if err := n.check(ctx); err != nil {
				return err
			}
			checked = now
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
}

func (n *session) lastBeat() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.beat
}

func (n *session) sendHeartbeat(ctx context.Context, beat int64) error {
	_, err := n.cfg.Pool.Exec(ctx, `SELECT pg_logical_emit_message(true, $1::text, $2::text)`, heartbeatPrefix, fmt.Sprintf("%d %d", n.lockID, beat))
	if err != nil {
		return fmt.Errorf("write a heartbeat: %w", err)
	}
	return nil
}

// check returns an error if the stream is no longer reliable.
func (n *session) check(ctx context.Context) error {
	if err := n.checkSameServer(ctx, "the server ended the replication connection, or the database is now on another server"); err != nil {
		return err
	}
	sv, err := n.readServer(ctx, n.shards)
	if err != nil {
		return err
	}
	if err := sv.checkCanStream(n.slot, n.managedKind); err != nil {
		return err
	}
	if sv.slot == nil {
		return fmt.Errorf("slot %s was dropped", n.slot)
	}
	if err := n.checkRetained(sv.slot); err != nil {
		return err
	}
	switch {
	case sv.slot.Lost():
		return fmt.Errorf("the server invalidated slot %s: see max_slot_wal_keep_size and idle_replication_slot_timeout", n.slot)
	case !sv.publication.Whole():
		return fmt.Errorf("publication %s no longer has all message tables", n.cfg.Publication)
	case sv.publication.Made != n.publicationVersion: // messages that committed meanwhile may be missing
		return fmt.Errorf("publication %s was changed", n.cfg.Publication)
	}
	n.updateStatus(func(st *Status) { st.Retained = sv.slot.Retained })
	return nil
}
