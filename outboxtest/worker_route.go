package outboxtest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

type messageState int

const (
	fresh messageState = iota
	snoozed
	retrying
	holding // it has failed, and blocks its key
	finished
)

// pendingMessage is a message on one route. Its durations are values of Worker.elapsed.
type pendingMessage struct {
	outbox.Message
	state    messageState
	attempts int
	seen     time.Duration // when it was enqueued
	due      time.Duration // when its snooze or backoff ends
	position time.Time     // among the messages of its key

	failure *contract.Failure // not nil: its next attempt is for the give-up function
}

func (p *pendingMessage) delayed() bool { return p.NotBefore.After(p.CreatedAt) }

// workerRoute is the state of one route of a Worker.
type workerRoute struct {
	relay.Route
	worker *Worker
	reader reader
	inbox  contract.Inbox // zero unless the route has a handler
	known  map[uuid.UUID]*pendingMessage
}

func newWorkerRoute(w *Worker, route relay.Route, r reader) *workerRoute {
	wr := &workerRoute{Route: route, worker: w, reader: r, known: map[uuid.UUID]*pendingMessage{}}
	if handler, ok := wrap.As[contract.HandlerPublisher](route.Publisher); ok {
		wr.inbox = handler.Inbox()
	}
	return wr
}

// mayGiveUp reports whether the message has a give-up function that is still to be tried.
func (r *workerRoute) mayGiveUp(p *pendingMessage) bool {
	return p.failure == nil && r.inbox.GivesUp != nil && r.inbox.GivesUp(contract.EventOf(&p.Message))
}

// load reads the committed messages, and returns the unfinished ones in their order. As in a relay, a
// delayed message is ordered as if it was enqueued when its delay ends.
func (r *workerRoute) load() (pending []*pendingMessage) {
	t := r.worker.t
	t.Helper()
	messages, err := r.worker.from.committed(t.Context(), r.reader.consumer)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	listed := map[uuid.UUID]bool{}
	latest := map[string]time.Time{} // by key, because CreatedAt need not grow with the order of enqueueing
	for _, m := range messages {
		if listed[m.ID] || !r.reader.wants(m.Topic) {
			continue
		}
		listed[m.ID] = true
		if r.known[m.ID] == nil {
			r.known[m.ID] = &pendingMessage{Message: m, seen: r.worker.elapsed}
		}
		p := r.known[m.ID]
		if created := m.CreatedAt.Add(p.seen); created.After(latest[m.Key]) {
			latest[m.Key] = created
		}
		p.position = latest[m.Key]
		if p.delayed() {
			p.position = m.NotBefore.Add(p.seen)
		}
		if p.state != finished {
			pending = append(pending, p)
		}
	}
	slices.SortStableFunc(pending, func(a, b *pendingMessage) int { return a.position.Compare(b.position) })
	return pending
}

// deliverDue reports whether any message was due.
func (r *workerRoute) deliverDue(out *report) bool {
	r.worker.t.Helper()
	due := r.due()
	blocked := map[string]bool{}
	for rest := due; len(rest) > 0; {
		n := r.batchLength(rest)
		r.deliver(rest[:n], blocked, out)
		rest = rest[n:]
	}
	return len(due) > 0
}

// batchLength returns how many of the messages the next call gets. One that is given up is alone.
func (r *workerRoute) batchLength(due []*pendingMessage) int {
	n := min(len(due), r.inbox.BatchSize)
	if i := slices.IndexFunc(due[:n], func(p *pendingMessage) bool { return p.failure != nil }); i >= 0 {
		n = i
	}
	return max(n, 1)
}

// due returns the messages that may be delivered now, and finishes those that have expired.
func (r *workerRoute) due() (due []*pendingMessage) {
	r.worker.t.Helper()
	blocked := map[string]bool{}
	pending := r.load()
	for i, p := range pending {
		if isSuperseded(p, pending[i+1:]) {
			r.finish(p)
			continue
		}
		now := time.Now().Add(r.worker.elapsed - p.seen)
		expired := !p.Expires.IsZero() && !p.Expires.After(now)
		if expired && r.mayGiveUp(p) {
			p.failure, p.due = contract.NewExpiry(), 0
		}
		switch {
		case p.state == holding:
			r.block(blocked, p)
		case expired && p.failure == nil:
			r.finish(p)
		case p.due > r.worker.elapsed:
			r.block(blocked, p)
		case !blocked[p.Key] && !p.NotBefore.After(now):
			due = append(due, p)
		}
	}
	return due
}

func (r *workerRoute) block(blocked map[string]bool, p *pendingMessage) {
	if p.Key != "" && r.Order != relay.OrderNone {
		blocked[p.Key] = true
	}
}

// deliver makes one call with the messages whose keys are not blocked. If it fails, each is tried alone.
func (r *workerRoute) deliver(batch []*pendingMessage, blocked map[string]bool, out *report) {
	t := r.worker.t
	t.Helper()
	batch = slices.DeleteFunc(slices.Clone(batch), func(p *pendingMessage) bool { return blocked[p.Key] })
	if len(batch) == 0 {
		return
	}
	var msgs []outbox.Message
	var attempts []contract.Attempt
	for _, p := range batch {
		msgs = append(msgs, p.Message)
		attempt := attemptOf(r.Route, p.Message, p.attempts+1)
		attempt.Last = (attempt.Last || p.failure != nil) && len(batch) == 1 // the error of a batch fails no message
		attempt.Failure = p.failure
		attempts = append(attempts, attempt)
	}
	err := publish(contract.WithAttempts(t.Context(), attempts), r.Route, msgs...)
	incomplete, isIncomplete := errors.AsType[*contract.IncompleteBatch](err)
	if err != nil && len(batch) > 1 && !isIncomplete {
		for _, p := range batch {
			r.deliver([]*pendingMessage{p}, blocked, out)
		}
		if !out.retries && outbox.SnoozeDelay(err) == 0 {
			t.Fatalf("outboxtest: a batch of %d messages failed, although none failed alone: %s", len(batch), withStack(err))
		}
		return
	}
	for _, p := range batch {
		hasFailed := err != nil
		if isIncomplete {
			hasFailed = incomplete.Take(p.ID)
		}
		if !hasFailed {
			r.finish(p)
			if !r.inbox.Events.Ignores(contract.EventOf(&p.Message)) {
				out.sent[r.Name] = append(out.sent[r.Name], p.Message)
			}
			continue
		}
		r.refused(p, err, out)
		if p.state != finished {
			r.block(blocked, p)
		}
	}
}

// refused deals with an error that counts against a message.
func (r *workerRoute) refused(p *pendingMessage, err error, out *report) {
	t := r.worker.t
	t.Helper()
	if delay := outbox.SnoozeDelay(err); delay > 0 {
		p.state, p.due = snoozed, r.worker.elapsed+delay
		return
	}
	class := outbox.ClassOf(err)
	if !out.retries || class == outbox.ClassUnavailable || errors.Is(err, contract.ErrNoFunction) {
		var advice string
		if !out.retries && r.mayGiveUp(p) {
			advice = "\nto reach its give-up function, call DeliverWithRetries"
		}
		t.Fatalf("outboxtest: the handler failed: %s\nmessage: %s%s", withStack(err), describe(p.Message), advice)
	}
	p.attempts++
	own := cmp.Or(errors.Unwrap(err), err) // without the route's name
	isLast := p.failure != nil || attemptOf(r.Route, p.Message, p.attempts).Last
	switch {
	case class == outbox.ClassRetryable && !isLast:
		p.state, p.due = retrying, r.worker.elapsed+backoff(retryPolicyOf(r.Route, p.Message), p.attempts)
		return
	case r.mayGiveUp(p) && !contract.IsIncomplete(err):
		p.state, p.failure = retrying, contract.NewFailure(clean.ErrorText(own))
		return
	case p.failure != nil:
		err = fmt.Errorf("route %s: %w", r.Name, p.failure.Followed(own))
	}
	out.failures = append(out.failures, Failure{Handler: r.Name, Message: p.Message, Attempts: p.attempts, Err: err})
	if r.OnFailure != relay.Release && !schedules.IsRun(&p.Message) {
		p.state = holding
		return
	}
	r.finish(p)
}

func (r *workerRoute) finish(p *pendingMessage) {
	t := r.worker.t
	t.Helper()
	p.state = finished
	if _, err := r.worker.from.take(t.Context(), r.reader.consumer, p.ID); err != nil {
		t.Fatalf("outboxtest: record message %s: %v", p.ID, err)
	}
}

// backoff returns the wait after an attempt, without jitter.
func backoff(policy relay.RetryPolicy, attempt int) time.Duration {
	initial := cmp.Or(policy.Initial, defaults.RetryInitial)
	longest := cmp.Or(policy.Max, max(defaults.RetryMax, initial))
	growth := math.Pow(cmp.Or(policy.Factor, defaults.RetryFactor), float64(attempt-1))
	return time.Duration(min(float64(initial)*growth, float64(longest)))
}

func withStack(err error) string {
	if panicked, ok := errors.AsType[*inbox.PanicError](err); ok {
		return fmt.Sprintf("%v\n%s", err, panicked.Stack)
	}
	return err.Error()
}
