package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/incident"
)

// A key is held while a failed message blocks it. Only an operator can free it, so the log reminds of it.

const (
	// checkHeldEvery is how often a route counts the messages of its held keys.
	checkHeldEvery = 5 * time.Second
	// remindOfHeldEvery is the longest pause between two reminders.
	remindOfHeldEvery = time.Hour
)

// heldKeys describes the held keys that have blocked messages.
type heldKeys struct {
	keys, messages int

	// The failed message that blocks the most messages, and their number.
	shard int
	seq   int64
	most  int
}

// inheritHeld finds the keys that were held before the lease was taken. Call it before the first Receive.
func (w *worker) inheritHeld() {
	if !w.order.hold || !w.r.keyed || len(w.lease.ClosedKeys()) == 0 {
		return
	}
	w.spill.listParked(outbox.StateFailed, defaults.ParkedPending, func(row storage.ParkedRow) {
		if c := w.order.closed[row.Key]; c != nil && row.Closes {
			c.failed = append(c.failed, row.Seq)
		}
	})
}

// countHeld adds the worker's held keys to h. Requires route.mu.
func (w *worker) countHeld(h *heldKeys) {
	for _, c := range w.order.closed {
		blocked := c.parked - len(c.failed)
		if len(c.failed) == 0 || blocked <= 0 {
			continue
		}
		h.keys++
		h.messages += blocked
		if blocked > h.most {
			h.shard, h.seq, h.most = w.shard, c.failed[0], blocked
		}
	}
}

// held counts the held keys of the shards that the relay serves.
func (r *route) held() (h heldKeys) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.workers {
		w.countHeld(&h)
	}
	return h
}

// remindOfHeld logs the held keys until ctx ends: when the first message waits, when their number has doubled,
// and otherwise once an hour. It logs at most one line a minute.
func (r *route) remindOfHeld(ctx context.Context) {
	var loggedAt time.Time
	fewest := 0 // the fewest messages that have waited since then
	for backoff.Pause(ctx, checkHeldEvery) {
		h := r.held()
		fewest = min(fewest, h.messages)
		silence := time.Since(loggedAt)
		hasDoubled := h.messages >= 2*fewest && silence >= incident.RemindEvery
		if h.messages > 0 && (hasDoubled || silence >= remindOfHeldEvery) {
			r.logHeld(h)
			loggedAt, fewest = time.Now(), h.messages
		}
	}
}

// logHeld logs held keys, if there are any. It does not name them, because a key can be personal data. The caller
// must not hold route.mu.
func (r *route) logHeld(h heldKeys) {
	if h.messages == 0 {
		return
	}
	command, route := r.relay.config.Command, cmdline.Flag("route", r.Name)
	r.log.Error("failed messages block their keys; later messages of those keys wait until you act",
		"keys", h.keys, "waiting", h.messages, "shard", h.shard, "seq", h.seq,
		"see", command("keys "+route), // apart from the fix: redaction hides everything between two URLs of one value
		"fix", "fix the cause, then keep the key's order with "+command(fmt.Sprintf("retry %d/%d %s", h.shard, h.seq, route))+
			"; release or discard in place of retry sends the later messages first")
}
