package simulation

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/outbox"
)

// receiverState is what all relays meet at the receiver of a route. The world's mutex guards it.
type receiverState struct {
	recent []time.Duration // when it took the messages of the last second
	epochs map[int]int     // of the newest producer, by shard
}

// request is a message in a running call.
type request struct {
	*attempt
	message *message
	planned answer
}

// call publishes a batch, or a run, which ends at its first error.
func (p *publisher) call(ctx context.Context, msgs []outbox.Message, run bool) []outbox.Result {
	w := p.p.w
	requests, takes := p.begin(ctx, msgs, run)
	defer p.occupy(msgs, run)()
	if slices.ContainsFunc(requests, func(r request) bool { return r.planned == crashed }) {
		w.crash(p.p)
	}
	began := w.now()
	// A call that a freeze interrupts still arrives afterwards, whatever its context says by then.
	timedOut := !backoff.Pause(ctx, w.scale(takes)) || p.awaitLostTransaction(ctx, began)
	if !p.p.alive() {
		p.end(requests, crashed)
		return slices.Repeat([]outbox.Result{{Err: unreachable.err()}}, len(msgs))
	}
	if timedOut || slices.ContainsFunc(requests, func(r request) bool { return r.planned == hang }) {
		p.noteUnanswered(msgs)
	}
	switch {
	case timedOut:
		w.locked(func() {
			for _, r := range requests {
				r.cancelled = errors.Is(ctx.Err(), context.Canceled)
			}
		})
		return p.end(requests, hang)
	case slices.ContainsFunc(requests, func(r request) bool { return r.planned == panicked }):
		p.end(requests, panicked)
		panic("simulated bug in a publisher")
	}
	return p.end(requests, unanswered)
}

// noteUnanswered records all messages of a call that has got no answer, also those of a run that the receiver has not seen.
func (p *publisher) noteUnanswered(msgs []outbox.Message) {
	w := p.p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range msgs {
		p.p.unanswered = append(p.p.unanswered, unansweredMessage{w.byID[m.ID], p.index, w.now()})
	}
}

// begin records the attempts of a call, and decides their answers and its duration.
func (p *publisher) begin(ctx context.Context, msgs []outbox.Message, run bool) (requests []request, takes time.Duration) {
	w := p.p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.p.dead {
		return nil, 0
	}
	takes = max(p.Receiver.Latency, time.Millisecond)
	if run { // a run may stop anywhere
		m := w.byID[msgs[0].ID]
		msgs = msgs[:min(w.random("run", m.name, len(m.on[p.index].attempts)).IntN(3*len(msgs)), len(msgs))]
	}
	began := w.now() // the checker recognizes the messages of one call by it
	for i, sent := range msgs {
		m := w.byID[sent.ID]
		if !bytes.Equal(sent.Payload, m.payload()) || sent.Key != m.key || sent.Topic != m.topic {
			w.errors = append(w.errors, violation{rule: ruleUnchanged, route: p.index, message: m, text: fmt.Sprintf("is published as %+v", sent)})
		}
		d := &m.on[p.index]
		r := request{attempt: &attempt{span: span{began, forever}, by: p.p.lifetime, replay: sent.Replay, readAt: d.readAt}, message: m}
		r.wasParked, r.reloaded = d.wasParked, d.reloaded
		r.told = contract.AttemptOf(ctx, i)
		r.waited, _ = ctx.Value(waitedKey{}).(time.Duration)
		r.planned, r.blameless = p.decide(m, r.attempt)
		if r.isGiveUp() && !r.skipped && !r.blameless {
			r.told.Failure.Reach()
		}
		if p.Mode.perMessage() && len(d.attempts) == 0 && !r.planned.refusal() {
			takes = max(takes, m.takes)
		}
		d.attempts, requests = append(d.attempts, r.attempt), append(requests, r)
		switch {
		case r.planned == hang:
			takes = callTimeout
		case r.planned == long:
			takes = max(takes, w.plan.lease()+5*time.Second)
		case m.topic == p.Receiver.SlowTopic:
			takes = max(takes, p.Receiver.Latency+time.Second)
		}
		if run && r.planned != accepted {
			break
		}
	}
	if p.Mode == handler && len(requests) > 1 {
		shareAnswer(requests)
	}
	return requests, takes
}

// end answers a call. If all is set, each message gets that answer.
func (p *publisher) end(requests []request, all answer) (results []outbox.Result) {
	w := p.p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if f, epochs := p.fence, w.receivers[p.index].epochs; f != nil && all == unanswered {
		if f.epoch == 0 {
			epochs[f.shard]++
			f.epoch = epochs[f.shard]
		} else if f.epoch < epochs[f.shard] {
			all = replaced
			p.p.fault(0)
		}
	}
	for _, r := range requests {
		r.to, r.answer = w.now(), cmp.Or(all, r.planned)
		if r.answer == long {
			r.answer = accepted
		}
		if d := &r.message.on[p.index]; r.answer == accepted || r.answer == lostAck {
			w.arrivals++
			r.arrival = w.arrivals
			if !slices.ContainsFunc(d.attempts, func(a *attempt) bool { return a != r.attempt && a.arrival > 0 && a.replay == r.replay }) {
				w.progressed = w.now()
			}
			if d.first == nil && r.replay == 0 {
				d.first = r.attempt
			}
		}
		text := string(r.answer)
		if r.isGiveUp() {
			text = giveUpError + text
		}
		w.logf("%s sends %s on %s, since %v: %s", p.p.name, r.message, p.Settings.Name, r.from, text)
		err := r.answer.classify(errors.New(text))
		if r.answer == snoozed {
			err = outbox.Snooze(w.scale(snoozeDelay), err)
		}
		results = append(results, outbox.Result{Err: err})
	}
	return results
}

// occupy counts a running call, and records it if the relay has no room for another.
//
// Guarantee 5: "one whose running calls hold a quarter of the memory may get no further call".
func (p *publisher) occupy(msgs []outbox.Message, run bool) (release func()) {
	w, destination, size := p.p.w, p.Receiver.destination(msgs[0].Topic, msgs[0].Key), len(msgs)
	w.mu.Lock()
	defer w.mu.Unlock()
	p.calls[destination]++
	*p.held += size
	p.watchCall(msgs, run, p.calls[destination])
	from := w.now()
	room := w.plan.window() // a third of the memory
	if destination != "" {
		room -= room / 4
	}
	busy := p.Mode == fenced || p.calls[destination] >= cmp.Or(p.Settings.Concurrency, defaults.Concurrency) || *p.held >= room
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		p.calls[destination]--
		*p.held -= size
		if busy || (w.now()-from > longestIdle && p.followersFillMemory(msgs)) {
			p.p.busy[p.index] = append(p.p.busy[p.index], span{from, w.now()})
		}
	}
}

// followersFillMemory reports whether the relay holds many messages of these keys that it cannot defer, because they
// were parked. It needs the world's mutex.
func (p *publisher) followersFillMemory(msgs []outbox.Message) bool {
	followers := 0
	for _, m := range p.p.w.messages {
		d := &m.on[p.index]
		sameKey := func(sent outbox.Message) bool { return m.key != "" && sent.Key == m.key }
		if d.wasParked && d.first == nil && slices.ContainsFunc(msgs, sameKey) {
			followers++
		}
	}
	return followers > max(p.p.w.plan.window(), 1)
}

// decide returns the answer to the next attempt. Apart from outages and the rate limit, it depends only
// on the seed, the message and the number of the attempt.
func (p *publisher) decide(m *message, next *attempt) (_ answer, blameless bool) {
	if p.p.refused != unanswered {
		return p.p.refused, true
	}
	if next.skipped = m.on[p.index].inboxSkips(next); next.skipped {
		return accepted, false
	}
	if o := p.p.w.outageFor(p.index, m); o != nil {
		p.p.w.crashReceiver(o)
		return o.Answer, !o.selective()
	}
	if p.overLimit() {
		return throttled, true
	}
	if next.isGiveUp() {
		return p.decideGiveUp(m), false
	}
	r, random := p.Receiver, p.p.w.random("fault", p.index, m.name)
	number := m.on[p.index].faultsMet()
	if number == 0 && m.firstAnswer != unanswered {
		return m.firstAnswer, false
	}
	for _, f := range []struct {
		answer        answer
		percent, most int // of the messages; attempts in a row
	}{
		{crashed, r.Crash, 4}, {panicked, r.Panic, 1}, {hang, r.Hang, 2}, {gateway, r.Gateway, 6},
		{retryable, r.Retry, 4}, {permanent, r.Fail, 3}, {lostAck, r.LostAck, 1}, {long, r.Long, 1},
		{snoozed, r.Snooze, 4},
	} {
		hit, times := random.IntN(100) < f.percent, 1+random.IntN(f.most)
		if !hit || f.answer == long && !p.Mode.perMessage() {
			continue
		}
		if number -= times; number < 0 {
			return f.answer, false
		}
	}
	return accepted, false
}

func (p *publisher) overLimit() bool {
	if p.Receiver.Limit == 0 {
		return false
	}
	w := p.p.w
	s := &w.receivers[p.index]
	s.recent = slices.DeleteFunc(s.recent, func(at time.Duration) bool { return w.now()-at >= w.scale(time.Second) })
	if len(s.recent) >= p.Receiver.Limit {
		return true
	}
	s.recent = append(s.recent, w.now())
	return false
}

func (a answer) err() error { return a.classify(errors.New(string(a))) }

// classify gives an error the class that our publishers give it after this answer.
func (a answer) classify(err error) error {
	switch a {
	case accepted:
		return nil
	case permanent:
		return outbox.Permanent(err)
	case gateway:
		return outbox.Ambiguous(err)
	case forbidden:
		return outbox.Ambiguous(outbox.Refused(contract.Denied(err)))
	case hang:
		return outbox.TimedOut(err)
	case unavailable:
		return outbox.Unavailable(err)
	case throttled:
		return contract.Throttled(outbox.Unavailable(err))
	case unreachable:
		return outbox.Unsent(outbox.Unavailable(err))
	case replaced:
		return outbox.Fenced(err)
	}
	return outbox.Retryable(err)
}
