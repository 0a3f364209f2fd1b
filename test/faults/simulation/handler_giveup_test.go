package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// giveUpFunction describes the give-up functions of a handler.
type giveUpFunction struct {
	Topics  []string // that have one
	Answers []answer // the messages get these in turn, as its first answer
	Repeats int      // how many further calls get that answer
}

// addedType is the type of the messages for which a handler can lack a function.
const addedType = "added"

// giveUpError begins the errors of give-up functions, so that the checker can tell them from those of handlers.
const giveUpError = "give-up: "

func (m *message) event() contract.Event { return contract.Event{Topic: m.topic, Type: m.eventType} }

func (r route) lacksFunction(e contract.Event) bool {
	return r.Mode == handler && r.LacksAddedType && e.Type != "" // it lacks the types of timers too
}

// events returns what the handler tells its relay.
func (r route) events() *contract.Events {
	if !r.LacksAddedType {
		return nil
	}
	var events contract.Events
	for _, topic := range append([]string{newTopic}, topics...) { // all that a plan writes to
		events.Taken = append(events.Taken, contract.Event{Topic: topic})
	}
	return &events
}

func (r route) givesUp(e contract.Event) bool {
	return r.Mode == handler && slices.Contains(r.GiveUp.Topics, e.Topic) && !r.lacksFunction(e)
}

// isGiveUp reports whether the attempt is for the give-up function.
func (a *attempt) isGiveUp() bool { return a.told.Failure != nil }

// gaveUp reports whether the attempt has committed the give-up function.
func (a *attempt) gaveUp() bool { return a.isGiveUp() && !a.skipped && a.arrival > 0 }

// inboxSkips reports whether an inbox would keep a call from its function. It is false if only the handler is involved,
// whose repetitions meet faults like those of any receiver.
func (d *delivery) inboxSkips(next *attempt) bool {
	return slices.ContainsFunc(d.attempts, func(a *attempt) bool { return a.arrival > 0 && (a.isGiveUp() || next.isGiveUp()) })
}

// decideGiveUp returns the answer of a give-up function that no outage refuses.
func (p *publisher) decideGiveUp(m *message) answer {
	f, calls := p.GiveUp, 0
	for _, a := range m.on[p.index].attempts {
		if a.isGiveUp() {
			calls++
		}
	}
	if len(f.Answers) == 0 || calls > f.Repeats {
		return accepted
	}
	return f.Answers[m.index%len(f.Answers)]
}

// leadsToGiveUp reports whether an outcome has spent the handler's attempt, and leaves the next one to the give-up function.
func (a *attempt) leadsToGiveUp(r route, m *message, o storage.Outcome) bool {
	return !a.isGiveUp() && r.givesUp(m.event()) && a.answer.costs() && o.GiveUp != nil && o.Attempts == a.told.Number
}

// noteEnding records an outcome that leaves a message failed or expired. It needs the world's mutex.
func (l *lease) noteEnding(m *message, o storage.Outcome) {
	isNewFailure := o.State == outbox.StateFailed && o.Delivery.State != outbox.StateFailed
	if isNewFailure || o.State == outbox.StateExpired {
		d := &m.on[l.route]
		d.endings = append(d.endings, ending{l.store.p.w.now(), l.store.p.lifetime, o.State, o.Error, l.hasBegun(m, &o.Delivery)})
	}
}

// noteGivenUp records what the relays of a process have counted when it exits. It needs the world's mutex.
func (p *process) noteGivenUp(stats []relay.RouteStats) {
	p.givenUp = map[string]uint64{}
	for _, s := range stats {
		p.givenUp[s.Name] = s.GivenUp
	}
}

// drawGiveUp returns give-up functions of which about half succeed at once.
func drawGiveUp(r *rand.Rand, forTopics []string) giveUpFunction {
	f := giveUpFunction{Topics: forTopics, Repeats: pick(r, 0, 0, 1, 3)}
	for range 5 {
		fault := pick(r, retryable, permanent, snoozed, snoozed, unavailable, gateway, lostAck, long, long, pick(r, hang, panicked, crashed))
		f.Answers = append(f.Answers, pick(r, accepted, fault))
	}
	return f
}

// generateGiveUp gives half of the routes give-up functions. For a handler it returns messages that fail or expire
// shortly before a step of the plan.
func generateGiveUp(r *rand.Rand, p *plan) (doomed []step) {
	for i := range p.Routes {
		route := &p.Routes[i]
		if r.IntN(2) == 0 {
			continue
		}
		route.GiveUp = drawGiveUp(r, topics[r.IntN(len(topics)):])
		if route.Mode != handler {
			continue
		}
		at := max(p.Steps[r.IntN(len(p.Steps))].At-upTo(r, 2*time.Second), 0)
		doomed = append(doomed, step{at, load{
			Name: "doomed-" + route.Settings.Name, Topics: topics[1:], Count: 12, PerTransaction: pick(r, 1, 12), Keys: pick(r, 2, 4), OwnKeys: r.IntN(2) == 0,
			Answers:  []answer{permanent, accepted, pick(r, retryable, snoozed, lostAck)},
			Expiring: pick(r, 0, 50), Lifetime: upTo(r, 3*time.Second), Takes: rarely(r, 3, upTo(r, 3*time.Second)),
		}})
	}
	return doomed
}

// generateAddedType sometimes returns messages of a type that a handler lacks, and the deploy that adds its function.
func generateAddedType(r *rand.Rand, p *plan) []step {
	index := slices.IndexFunc(p.Routes, func(r route) bool { return r.Mode == handler && !r.Off })
	if index < 0 || r.IntN(4) > 0 {
		return nil
	}
	p.Routes[index].LacksAddedType = true
	at := upTo(r, horizon/2)
	added := load{
		Name: "added", Type: addedType, Topics: topics[1:], Count: 12, Over: upTo(r, horizon/2), Keys: pick(r, 3, 20),
		Expiring: rarely(r, 3, 30), Lifetime: upTo(r, 20*time.Second),
	}
	return []step{{at, added}, {at + upTo(r, horizon/2), deploy{Route: index, Change: "Function", Overlap: upTo(r, 5*time.Second)}}}
}
