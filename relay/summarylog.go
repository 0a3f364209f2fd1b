package relay

import (
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/incident"
)

// gatherSummary is how long a summary waits at least for more messages.
const gatherSummary = time.Second

// summaryLog counts a route's messages of one kind for the log, in at most one line a minute. It is safe for
// concurrent use.
type summaryLog struct {
	log       *slog.Logger
	text, fix string
	ownLines  int // how many lines the caller may write each minute, before the summary takes over

	mu     sync.Mutex
	minute time.Time   // when the first line of this minute was written
	lines  int         // lines that the caller has written in this minute
	count  int         // messages since the last summary
	total  int         // messages since the relay started
	first  []any       // log attributes of the first message since the last summary
	timer  *time.Timer // nil: count is 0
}

// add counts n messages for the next summary. If it returns false instead, the caller logs them.
func (s *summaryLog) add(n int, first *storage.Outcome) (summarized bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total += n
	if s.timer != nil {
		s.count += n
		return true
	}
	if s.ownLines > 0 && time.Since(s.minute) >= incident.RemindEvery {
		s.minute, s.lines = time.Now(), 0
	}
	if s.lines < s.ownLines {
		s.lines++
		return false
	}
	m := &first.Delivery.Message
	s.count, s.first = n, []any{"first_id", m.ID.String(), "first_topic", m.Topic}
	if first.Error != "" {
		s.first = append(s.first, "first_error", first.Error)
	}
	s.timer = time.AfterFunc(max(gatherSummary, time.Until(s.minute.Add(incident.RemindEvery))), s.flush)
	return true
}

// flush logs what was counted since the last summary, if anything.
func (s *summaryLog) flush() {
	s.mu.Lock()
	if s.timer == nil {
		s.mu.Unlock()
		return
	}
	s.timer.Stop()
	attrs := append([]any{"count", s.count, "total", s.total}, s.first...)
	s.count, s.timer = 0, nil
	if s.ownLines == 0 {
		s.minute = time.Now()
	}
	s.mu.Unlock()
	s.log.Warn(s.text, append(attrs, "fix", s.fix)...)
}

// failedLines is how many lines about failed messages a route logs each minute. A summary counts the rest.
const failedLines = 5

// failedLog collects failed messages for the log. All that fail together make one line. It is
// safe for concurrent use. Its mutex may be taken while holding the route's.
type failedLog struct {
	summary *summaryLog

	mu    sync.Mutex
	count int
	first storage.Outcome
	shard int  // shard of first
	keyed bool // one of them has a place in its key's order
}

func (f *failedLog) add(shard int, d *storage.Delivery, o storage.Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count++
	o.Delivery = *d
	f.keyed = f.keyed || o.Closes(true)
	if f.count == 1 {
		f.first, f.shard = o, shard
	}
}

// logFailed logs the messages that have failed since its last call. The caller must not hold route.mu,
// because a log may block.
func (r *route) logFailed() {
	f := &r.failed
	f.mu.Lock()
	count, shard, o, keyed := f.count, f.shard, f.first, f.keyed
	f.count, f.first, f.keyed = 0, storage.Outcome{}, false
	f.mu.Unlock()
	if count == 0 {
		return
	}
	summarized := f.summary.add(count, &o)
	if summarized {
		return
	}
	d := &o.Delivery
	r.log.Warn("messages failed and are not retried automatically; they stay in the outbox", "count", count, "shard", shard, "seq", d.Seq, "id", d.Message.ID,
		"topic", d.Message.Topic, "attempts", o.Attempts, "error", o.Text(),
		"fix", r.failedFix(keyed))
}

func (r *route) newFailedSummary() *summaryLog {
	return &summaryLog{
		log:      r.log,
		text:     "more messages failed and are not retried automatically; they stay in the outbox",
		fix:      r.failedFix(true),
		ownLines: failedLines,
	}
}

// failedFix returns the advice about failed messages. keyed means that some may have a place in their key's order.
func (r *route) failedFix(keyed bool) string {
	fix := "fix the cause, then retry or discard them"
	if keyed && r.keyed && r.OnFailure == Hold {
		fix = "they block the later messages of their keys, if they have one; fix the cause, then retry them to keep the order, " +
			"or release or discard them to send the later ones first"
	}
	return fix + "; to see them, run " + r.listCommand(outbox.StateFailed)
}

// listCommand returns the command that lists the route's messages of a state.
func (r *route) listCommand(state outbox.State) string {
	return r.relay.config.Command("list --route " + cmdline.Quote(r.Name) + " --state " + string(state))
}
