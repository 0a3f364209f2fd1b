package relay

import (
	"sync"

	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/outbox"
)

// failedLines is how many lines about failed messages a route logs each minute. A summary counts the rest.
const failedLines = 5

// failedLog collects failed messages for the log. All that fail together make one line. It is
// safe for concurrent use. Its mutex may be taken while holding the route's.
type failedLog struct {
	summary *summaryLog

	mu    sync.Mutex
	count int
	first Outcome
	shard int // shard of first
}

func (f *failedLog) add(shard int, d *Delivery, o Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.count++; f.count == 1 {
		f.first, f.shard = o, shard
		f.first.Delivery = *d
	}
}

// logFailed writes what has come since the last report. It is not for callers that hold the
// route's mutex, since a log may block.
func (r *route) logFailed() {
	f := &r.failed
	f.mu.Lock()
	count, shard, o := f.count, f.shard, f.first
	f.count, f.first = 0, Outcome{}
	f.mu.Unlock()
	if count == 0 || f.summary.add(count, &o) {
		return
	}
	d := &o.Delivery
	r.log.Warn("messages failed and are not retried automatically; they stay in the outbox", "count", count, "shard", shard, "seq", d.Seq, "id", d.Message.ID,
		"topic", d.Message.Topic, "attempts", o.Attempts, "error", o.Error,
		"fix", f.summary.fix)
}

func (r *route) newFailedSummary() *summaryLog {
	fix := "fix the cause, then retry or discard them"
	if r.keyed && r.OnFailure == Hold {
		fix = "they block the later messages of their keys (on_failure: hold); fix the cause, then retry them to keep the order, " +
			"or release or discard them to send the later ones first"
	}
	return &summaryLog{
		log:      r.log,
		text:     "more messages failed and are not retried automatically; they stay in the outbox",
		fix:      fix + "; to see them, run " + r.listCommand(outbox.StateFailed),
		ownLines: failedLines,
	}
}

// listCommand returns the command that lists the route's messages of a state.
func (r *route) listCommand(state outbox.State) string {
	return r.relay.config.Command("list --route " + shellword.Quote(r.Name) + " --state " + string(state))
}
