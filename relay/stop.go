package relay

import (
	"context"
	"slices"
	"time"
)

// A stop has these steps. It ends as soon as all workers and left calls have ended, which is usually in the first.
//
//	when                      what ends             effect
//	at once                   Relay.run             workers start no call, and wait for the running ones
//	the cut-off (cutOffAt)    Relay.publishing      running calls are cancelled
//	a fifth of the rest later Relay.stopsWaiting    nobody waits for calls any more. A handler's messages are parked (cutoff.go)
//	after Config.Drain        Relay.recording       requests to the store are cancelled
//
// With the default lease and a handler, the drain is 28 s. These steps then come at 0, 23, 24 and 28 s.

const (
	// handlersDrain is the default drain of a relay whose calls can take any time. The process then exits within the 30 s
	// that Kubernetes, ECS and Heroku wait.
	handlersDrain = 28 * time.Second
	// expectKillAfter is when such a stop prepares for a kill, because Docker waits only 10 s. It releases the shards and
	// leaves its calls behind, so that a kill is no crash of the shards' holder, and delays only the keys of those calls.
	expectKillAfter = 7500 * time.Millisecond
)

// idsPerLine keeps a line of the log short enough for log collectors.
const idsPerLine = 100

// stopping reports whether a stop has begun.
func (r *Relay) stopping() bool { return r.run.Err() != nil }

// drainOfRun returns the drain of Run. A single run has its own deadline, and keeps Config.Drain.
func (r *Relay) drainOfRun() time.Duration {
	hasNoTimeout := func(route Route) bool {
		return callRulesOf(&route, resolvePublisher(route.Publisher).limiter, r.config.Lease).noTimeout
	}
	if r.explicit.drain == 0 && slices.ContainsFunc(r.config.Routes, hasNoTimeout) {
		return max(r.config.Drain, handlersDrain)
	}
	return r.config.Drain
}

// expectsKill reports whether a stop has lasted for so long that a supervisor may end it, and the user has not said how
// long that waits.
func (r *Relay) expectsKill() bool {
	return r.stopping() && r.drain > r.config.Drain && time.Since(r.stoppedAt()) >= expectKillAfter
}

// cutOffAt returns when a stop that has begun cancels the running calls.
func (r *Relay) cutOffAt() time.Time { return r.stoppedAt().Add(r.drain - recordingTime(r.drain)) }

// watchStop limits the duration of a stop. It ends running Publish calls early enough to
// leave time for recording their results.
func (r *Relay) watchStop(ctx context.Context, finished <-chan struct{}, cutPublishing, cutRecording func()) {
	select {
	case <-ctx.Done():
	case <-finished:
		return
	}
	rest := recordingTime(r.drain)
	for _, step := range []struct {
		wait time.Duration
		then func()
	}{
		{time.Until(r.cutOffAt()), func() { r.cutOffCalls(cutPublishing) }},
		{rest / 5, func() { close(r.stopsWaiting) }},
		{rest - rest/5, cutRecording},
	} {
		timer := time.NewTimer(step.wait)
		select {
		case <-timer.C:
			step.then()
		case <-finished:
			timer.Stop()
			return
		}
	}
}

// recordingTime returns how much of a drain is left after the cut-off, for recording outcomes.
func recordingTime(drain time.Duration) time.Duration { return min(drain/2, 5*time.Second) }

// cutOffCalls cancels the running calls, and logs the messages of handlers and webhooks.
func (r *Relay) cutOffCalls(cancel func()) {
	ids := map[*route][]string{}
	for _, route := range r.running() {
		ids[route] = route.idsInCalls()
	}
	cancel()
	for _, route := range r.running() {
		for part := range slices.Chunk(ids[route], idsPerLine) {
			route.log.Warn("the drain has ended, so running calls are cut off; their messages are delivered again unless they still succeed",
				"ids", part, "fix", "make the drain longer than your longest call")
		}
	}
}

// idsInCalls returns the ids of the messages in running per-message calls.
func (r *route) idsInCalls() (ids []string) {
	if !r.rules.perMessage {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.destinations {
		for _, c := range d.calls {
			if c.state == callQueued {
				continue
			}
			for _, it := range c.items {
				ids = append(ids, it.delivery.Message.ID.String())
			}
		}
	}
	return ids
}
