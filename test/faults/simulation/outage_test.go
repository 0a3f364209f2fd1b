package simulation

import (
	"cmp"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// outage makes a receiver refuse all messages, or those of one destination, key or load. A load can
// stand for a tenant.
type outage struct {
	Route            int
	Topic, Key, Load string
	Answer           answer
	For              time.Duration
	Until            string        // it ends sooner once all messages of this load have arrived
	Crashes          time.Duration // after each message that it refuses, the receiver is down for this long
}

func (o outage) run(w *world) {
	var r *refusing
	w.locked(func() { r = w.beginOutage(o, w.scale(o.For)) })
	if o.Until == "" {
		w.sleep(o.For)
		return
	}
	for w.now() < r.to && !w.hasArrived(o.Route, o.Until) {
		w.sleep(time.Second)
	}
	w.locked(func() { r.to = min(r.to, w.now()) })
}

// selective reports whether the destination accepts other messages meanwhile.
func (o *outage) selective() bool { return o.Key != "" || o.Load != "" }

func (o *outage) hits(m *message) bool {
	return cmp.Or(o.Topic, m.topic) == m.topic && cmp.Or(o.Key, m.key) == m.key && cmp.Or(o.Load, m.load) == m.load
}

// beginOutage needs the mutex.
func (w *world) beginOutage(o outage, length time.Duration) *refusing {
	if w.plan.Routes[o.Route].Receiver.Placeholder != perTopic {
		o.Topic = ""
	}
	r := &refusing{outage: o, span: span{w.now(), w.now()}.plus(length)}
	history := w.routes[o.Route]
	history.outages = append(history.outages, r)
	return r
}

// outageFor returns the outage that refuses a message now, or nil. One of the whole destination goes first.
// It needs the mutex.
func (w *world) outageFor(route int, m *message) (found *refusing) {
	for _, o := range w.routes[route].outages {
		if w.now() >= o.to || !o.hits(m) {
			continue
		}
		if !o.selective() {
			return o
		}
		found = cmp.Or(found, o)
	}
	return found
}

// crashReceiver takes the receiver down if the messages of this outage do that. It needs the mutex.
func (w *world) crashReceiver(o *refusing) {
	if o.Crashes > 0 {
		w.beginOutage(outage{Route: o.Route, Topic: o.Topic, Answer: unreachable}, w.scale(o.Crashes)).crash = true
	}
}

// hasArrived reports whether a load has all its messages, and the route's receiver has them too.
func (w *world) hasArrived(route int, name string) bool {
	missing := 0
	for _, s := range w.plan.Steps {
		if l, ok := s.Do.(load); ok && l.Name == name {
			missing = l.Count
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range w.messages {
		if m.load == name && m.on[route].first != nil {
			missing--
		}
	}
	return missing == 0
}

// gone takes one destination of a route away for good. Later, an operator discards half of its messages, and then
// the rest. The relays' counts must follow each time, so the route must be at rest by then.
type gone struct {
	Route        int
	Topic        string
	DiscardAfter time.Duration
}

// verdictLifetime is how long a relay may report an outage without a message to probe with. It covers the relay's
// 45 s, and a probe that is under way.
const verdictLifetime = 45*time.Second + probeInterval

func (g gone) run(w *world) {
	var r *refusing
	w.locked(func() { r = w.beginOutage(outage{Route: g.Route, Topic: g.Topic, Answer: unavailable}, forever) })
	unsent := []outbox.State{outbox.StatePending, outbox.StateBlocked}
	parkedCounts := func(c *checker) { c.parkedCounts(g.Route) }

	w.sleep(g.DiscardAfter)
	w.audit(parkedCounts)
	w.act(g.Route, admin.Discard, unsent, func(m *message) bool { return r.hits(m) && m.index%2 == 0 })
	time.Sleep(verdictLifetime)
	w.audit(parkedCounts)
	w.act(g.Route, admin.Discard, unsent, r.hits)
	time.Sleep(verdictLifetime)
	w.audit((*checker).relayCounts)
}
