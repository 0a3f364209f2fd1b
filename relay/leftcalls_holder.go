package relay

import (
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
)

// After a discard or an error, a relay usually holds the shard of its own left calls again. That lease learns their results
// from the rows, like any other. But it need not wait as long for them, and never runs a message beside its own call.

// leftBehind is what a route's ended workers have left. route.mu guards it.
type leftBehind struct {
	all       []*leftCalls // those whose goroutines run
	unsettled int          // during a stop: their messages that may be published again

	// These are of the calls that have not ended.

	messages map[identity]bool
	lines    map[lineOfKey]int // counts messages
}

// lineOfKey is one of the two lines that keyOrder has for a key.
type lineOfKey struct {
	key  string
	free bool
}

func lineOf(d *storage.Delivery) lineOfKey {
	return lineOfKey{d.Message.Key, d.Place == storage.PlaceNone}
}

func newLeftBehind() leftBehind {
	return leftBehind{messages: map[identity]bool{}, lines: map[lineOfKey]int{}}
}

// on returns the left calls of a shard.
func (b *leftBehind) on(shard int) []*leftCalls {
	return slices.DeleteFunc(slices.Clone(b.all), func(l *leftCalls) bool { return l.w.shard != shard })
}

func (b *leftBehind) add(d *storage.Delivery) {
	b.messages[identityOf(d)] = true
	b.lines[lineOf(d)]++
}

func (b *leftBehind) remove(d *storage.Delivery) {
	delete(b.messages, identityOf(d))
	line := lineOf(d)
	if b.lines[line]--; b.lines[line] == 0 {
		delete(b.lines, line)
	}
}

// delays reports whether a message must wait for a left call although no row says so. A failover can lose the row of the
// message's own call, and that of a retried or replayed message closes no key.
func (b *leftBehind) delays(it *item) bool {
	if len(b.messages) == 0 {
		return false
	}
	return b.messages[identityOf(it.delivery)] || (it.turn.free && it.key != "" && b.lines[lineOf(it.delivery)] > 0)
}

// meetLeftCalls prepares a worker that begins to serve. Requires route.mu.
func (w *worker) meetLeftCalls() {
	for _, l := range w.r.left.on(w.shard) {
		w.followsLeftCalls = true
		signal(l.renewNow) // see call.isVouchedFor
	}
	for line := range w.r.left.lines {
		if !line.free {
			w.order.awaitCall(line.key)
		}
	}
}

// awaitLapsedResults gives results a moment to be recorded whose rows became due during an outage. The worker would
// read those rows, and send their messages again.
func (w *worker) awaitLapsedResults() {
	hasLapsedResults := func() bool {
		w.r.mu.Lock()
		defer w.r.mu.Unlock()
		return slices.ContainsFunc(w.r.left.on(w.shard), func(l *leftCalls) bool { return len(l.results) > 0 && l.clock.lapsed(time.Now()) })
	}
	for hasLapsedResults() && time.Since(w.began) < w.r.relay.shortCall() && backoff.Pause(w.ctx, settleSoon) {
	}
}

// holder returns the worker of this relay that serves the calls' shard now, or nil. Requires route.mu.
func (l *leftCalls) holder() *worker {
	for _, w := range l.w.r.workers {
		if w.shard == l.w.shard {
			return w
		}
	}
	return nil
}

// wakeHolder has the holder read the results that were just recorded, and offer its postponed messages.
func (l *leftCalls) wakeHolder() {
	r := l.w.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if w := l.holder(); w != nil {
		w.settler.lookForDue()
	}
}

// isOwnCall reports whether this process has left the call behind.
func (r *Relay) isOwnCall(c waits.Call) bool { return strings.HasPrefix(c.Token, r.nonce) }
