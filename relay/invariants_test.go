package relay

import (
	"errors"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestInvariantsAreCheckedOnlyOnRequest(t *testing.T) {
	r := &route{Route: Route{Name: "orders"}, relay: &Relay{}}
	r.check(func() error { panic("an application runs no check") })

	var reported error
	r.relay.reportInvariant = func(err error) { reported = err }
	broken := errors.New("broken")
	r.check(func() error { return broken })
	if !errors.Is(reported, broken) {
		t.Errorf("reported: %v", reported)
	}
}

func TestBrokenInvariantsAreFound(t *testing.T) {
	lineOfThree := func(damage func(o *keyOrder, head *item)) error {
		o := newKeyOrder(false, nil)
		for seq := range int64(3) {
			it := itemOfKey("k", seq+1)
			o.enter(it)
			o.admit(it)
		}
		if err := o.checkInvariants(); err != nil {
			t.Fatal(err)
		}
		damage(&o, o.heads["k"])
		return o.checkInvariants()
	}
	oneCall := func(damage func(r *route, c *call)) error {
		r := &route{relay: &Relay{}}
		w := &worker{r: r, publishing: 1}
		c := &call{batch: batch{items: []*item{itemOfKey("", 1)}}, queue: &sendQueue{w: w}, state: callRunning}
		r.destinations = map[string]*destination{"": {calls: []*call{c}}}
		r.calls.add(c, 1, +1)
		if err := errors.Join(r.checkCalls(), w.checkCalls()); err != nil {
			t.Fatal(err)
		}
		damage(r, c)
		return errors.Join(r.checkCalls(), w.checkCalls())
	}
	sent := storage.Outcome{Delivery: storage.Delivery{Seq: 1}, State: outbox.StateSent}

	for want, err := range map[string]error{
		`a call goes from "ended" to "ended"`:      checkTransition("call", callTransitions, callEnded, callEnded),
		`a shard goes from "waiting" to "serving"`: checkTransition("shard", shardTransitions, shardWaiting, shardServing),
		"a worker goes from state 0 to 2":          new(worker).checkTransition(workerEnding),

		"it has ended, but takes a slot": oneCall(func(_ *route, c *call) { c.state = callEnded }),
		"is not the first of its key":    oneCall(func(_ *route, c *call) { c.items[0].key = "k" }),
		"the calls are counted as":       oneCall(func(r *route, _ *call) { r.calls.running++ }),
		"a worker counts 2 messages":     oneCall(func(_ *route, c *call) { c.queue.w.publishing++ }),

		"counts 3 of 2 followers":     lineOfThree(func(_ *keyOrder, head *item) { head.turn.behind++ }),
		"belongs to another line":     lineOfThree(func(_ *keyOrder, head *item) { head.turn.next.turn.head = true }),
		"closed by no parked message": lineOfThree(func(o *keyOrder, _ *item) { o.closed["k"] = &closedKey{} }),

		"two outcomes of message 1":    checkOneOutcomeEach([]storage.Outcome{sent, sent}),
		"frees the room of 2 messages": (&entries{outcomes: []storage.Outcome{sent}, ended: 2}).checkInvariants(),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
