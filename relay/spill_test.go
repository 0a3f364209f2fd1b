package relay_test

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// act applies an operator's action to the route's messages in a state.
func (n *neighbourhood) act(action admin.Action, state outbox.State) {
	n.Helper()
	n.actOn(action, admin.Filter{States: []outbox.State{state}})
}

func (n *neighbourhood) actOn(action admin.Action, filter admin.Filter) {
	n.Helper()
	filter.Route = n.route.Name
	request := admin.Request{Action: action, Filter: filter}
	result, err := admin.New(memstore.NewAdmin(n.store)).Act(n.Context(), request)
	if err != nil || result.Changed == 0 {
		n.Fatalf("%s: %+v, %v", action, result, err)
	}
}

// crashAfter runs a relay until it dies, and waits for its leases to end.
func (n *neighbourhood) crashAfter(life time.Duration) {
	store := &faultyStore{Store: n.store}
	n.config.Store, n.config.Lease = store, time.Second
	n.start()
	time.Sleep(life)
	store.die()
	_ = n.stop()
	time.Sleep(2 * time.Second)
	n.config.Store = n.store
}

// toQueues gives the route a destination for each topic.
func (n *neighbourhood) toQueues() {
	*n.route = queues(&membroker.Publisher{Broker: n.broker, Before: n.receive})
}

func ofTopic(topic string) func(*outbox.Message) { return func(m *outbox.Message) { m.Topic = topic } }

func (n *neighbourhood) wantNoneParked() {
	n.Helper()
	if left := n.store.Parked(n.route.Name); len(left) > 0 {
		n.Errorf("%d messages are still parked, such as %+v", len(left), left[0])
	}
}

func TestNewLeaseKnowsWhyMessagesAreParked(t *testing.T) {
	testsize.Slow(t)
	withTenants(t, "for their turn", func(n *neighbourhood) {
		n.burst(4000, ofTenant("big"), inASecond)
		n.crashAfter(2 * time.Second)
		n.start()
		time.Sleep(time.Second)
		n.wantQuietWithin(3 * receiverTime)
		time.Sleep(3 * time.Second)
		n.wantNoneParked()
	})
	withNeighbour(t, "for an outage", func(n *neighbourhood) {
		var back atomic.Bool
		n.toQueues()
		n.noisy = func(context.Context, outbox.Message) error {
			if back.Load() {
				return nil
			}
			return errUnavailable
		}
		n.burst(4000, ofTopic("q1"), func(m *outbox.Message) { m.Key = fmt.Sprint(n.enqueued % 3000) })
		n.crashAfter(2 * time.Second)
		n.start()
		time.Sleep(2 * time.Second)
		if got, want := n.stats().Destinations, len(n.store.Parked(n.route.Name)); len(got) != 1 || got[0].Parked < want-100 || got[0].Parked > want {
			n.Errorf("%d messages are parked, but the relay reports %+v", want, got)
		}
		back.Store(true)
		time.Sleep(15 * time.Second)
		wantInOrder(n, n.broker.Messages("q1"), n.enqueued)
	})
}

func TestOwnersThatOutnumberTheCallsTakeTurns(t *testing.T) {
	testsize.Slow(t)
	const calls, latency = 16, 250 * time.Millisecond
	for _, keys := range []int{40, testsize.Pick(60, 500)} {
		withNeighbour(t, fmt.Sprint(keys, " keys"), func(n *neighbourhood) {
			n.latency, n.config.Limits.InFlightMessages = latency, 5*keys+1000
			n.burst(keys*40, func(m *outbox.Message) { m.Key = fmt.Sprint(n.enqueued % keys) })
			n.start()
			time.Sleep(2 * time.Second)
			round := time.Duration(keys+40) * latency / calls
			n.wantQuietWithin(2 * round)
			n.wantAllAfter(40 * round)
		})
	}
	for name, change := range map[string]func(*outbox.Message){"tenants": func(*outbox.Message) {}, "scheduled tenants": inASecond} {
		withTenants(t, name, func(n *neighbourhood) {
			tenants := testsize.Pick(120, 400)
			n.latency, n.config.Limits.InFlightMessages = latency, tenants*5/2
			n.burst(tenants*8, change, func(m *outbox.Message) { ofTenant(fmt.Sprint(n.enqueued % tenants))(m) })
			n.start()
			time.Sleep(2 * time.Second)
			round := time.Duration(tenants) * latency / calls
			n.wantQuietWithin(2*round, func(m *outbox.Message) { ofTenant(fmt.Sprint("quiet", n.enqueued))(m) })
			n.wantAllAfter(8 * round)
		})
	}
}

func TestTenantOnFewShardsGetsAsManyTurns(t *testing.T) {
	withTenants(t, "eight shards", func(n *neighbourhood) {
		const tenants, latency = 60, 250 * time.Millisecond
		n.store = memstore.New(memstore.Options{Shards: 8})
		n.latency, n.config.Store, n.config.Limits.InFlightMessages = latency, n.store, 250
		n.burst(3*tenants, func(m *outbox.Message) { ofTenant(fmt.Sprint(n.enqueued % tenants))(m) })
		n.burst(4, isQuiet, ofTenant("quiet"))
		n.burst(30*tenants, func(m *outbox.Message) { ofTenant(fmt.Sprint(n.enqueued % tenants))(m) })
		n.start()
		time.Sleep(8 * tenants * latency / 16) // two rounds for each of its messages
		arrived := 0
		n.arrivals.Range(func(_, _ any) bool { arrived++; return true })
		if arrived != 4 {
			n.Errorf("%d of 4 quiet messages have arrived", arrived)
		}
	})
}

func TestRetriedMessagesKeepTheirOrder(t *testing.T) {
	// fail lets 400 messages of 40 keys fail, and then has the receiver ask answer.
	fail := func(n *neighbourhood, topic string, answer func() error) {
		var repaired atomic.Bool
		n.noisy = func(context.Context, outbox.Message) error {
			if repaired.Load() {
				return answer()
			}
			return outbox.Permanent(errAway)
		}
		n.burst(400, ofTopic(topic), ofTenant("big"), func(m *outbox.Message) { m.Key = strconv.Itoa(n.enqueued % 40) })
		n.start()
		time.Sleep(10 * time.Second)
		repaired.Store(true)
	}
	withTenants(t, "parked for their turn", func(n *neighbourhood) {
		fail(n, "orders", func() error { time.Sleep(time.Second); return nil })
		n.act(admin.Retry, outbox.StateFailed)
		n.wantAllAfter(time.Minute)
		n.wantParking(true)
	})
	withTenants(t, "after an undone discard", func(n *neighbourhood) {
		n.route.OnFailure = relay.Hold
		fail(n, "orders", func() error { time.Sleep(time.Second); return nil })
		n.act(admin.Discard, outbox.StateBlocked)
		n.act(admin.Discard, outbox.StateFailed)
		time.Sleep(5 * time.Second)
		n.act(admin.Retry, outbox.StateDiscarded)
		n.wantAllAfter(time.Minute)
	})
	withNeighbour(t, "a single run does not wait for those behind a refused one", func(n *neighbourhood) {
		n.noisy = refuseWith(outbox.Permanent(errAway))
		n.burst(3, ofKey("k"))
		runOnce(n.T, n.store, *n.route)
		n.noisy = refuseWith(errGateway)
		n.act(admin.Retry, outbox.StateFailed)
		n.burst(20, isQuiet, ofKey("other"))
		began := time.Now()
		result, _, _ := runOnce(n.T, n.store, *n.route)
		if took := time.Since(began); result.Sent != 20 || took > 10*time.Second {
			n.Errorf("%+v after %v", result, took)
		}
	})
	for _, err := range []error{errUnavailable, errGateway} {
		withNeighbour(t, fmt.Sprint("parked in an outage with ", err, ", across a restart"), func(n *neighbourhood) {
			var outage outageSwitch
			n.toQueues()
			fail(n, "q1", outage.answer)
			outage.begin(err, 15*time.Second)
			n.act(admin.Retry, outbox.StateFailed)
			time.Sleep(10 * time.Second)
			_ = n.stop()
			n.start()
			time.Sleep(time.Minute)
			wantInOrder(n, n.broker.Messages("q1"), n.enqueued)
		})
	}
}

func TestDiscardedMessagesLeaveTheCounts(t *testing.T) {
	withNeighbour(t, "without keys", func(n *neighbourhood) {
		n.toQueues()
		n.noisy = refuseWith(errUnavailable)
		n.burst(600, ofTopic("q1"), ofKey(""))
		n.start()
		time.Sleep(5 * time.Second)
		if s := n.stats(); len(s.Destinations) != 1 || s.Destinations[0].Parked < 400 {
			n.Fatalf("the messages should be parked: %+v", s)
		}
		var parked admin.Filter // discarding others would revoke the lease, and the record with it
		for _, p := range n.store.Parked(n.route.Name) {
			parked.IDs = append(parked.IDs, p.Message.ID)
		}
		n.actOn(admin.Discard, parked)
		time.Sleep(10 * time.Second)
		if got := n.stats().Destinations; len(got) == 1 && got[0].Parked > n.enqueued-len(parked.IDs) {
			n.Errorf("%d of %d messages are discarded, but the relay reports %+v", len(parked.IDs), n.enqueued, got)
		}
		n.act(admin.Discard, outbox.StatePending)
		time.Sleep(time.Minute)
		if s := n.stats(); len(s.Destinations) > 0 || s.BreakerOpen || s.InFlight > 0 {
			n.Errorf("nothing is left, but the relay reports %+v", s.Destinations)
		}
	})
}
