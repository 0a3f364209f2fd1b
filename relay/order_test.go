package relay

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Each case is a conversation with the keyOrder. "a1" is the first message of key a.
//
//	in a1: goes         a new message comes in, and may be published
//	parked a1: goes     it comes from the parked set, in its key's way
//	replayed a1: goes   it has no place in its key's order
//	sent a1: a2         the broker has acknowledged it, and a2 may be published
//	retrying a1: a2 a3  it is to be parked, and so are a2 and a3 behind it
//	failed a1: a2       as retrying; "open" if the key goes on
//	cut a2: a3 a4       the followers behind a2 are evicted
//	removed a1: a1 a2   the head is evicted with its followers
//	leads a1: true      others of its key wait for it
//	closed a: true      parked messages block key a
//	length a: 3         its messages in flight or parked
//	longer 2: a b       the keys with more than two of them
func TestKeyOrder(t *testing.T) {
	for name, test := range map[string]struct {
		hold   bool
		closed map[string]int
		script string
	}{
		"one of a key at a time": {script: `
			in a1: goes
			in b1: goes
			in a2: follows
			in a3: follows
			sent b1:
			sent a1: a2
			in a4: follows
			sent a2: a3
			sent a3: a4
			sent a4:
			in a5: goes`},
		"no key, no order": {script: `
			in 1: goes
			in 2: goes
			sent 2:
			retrying 1: open`},
		"a retry blocks what came behind": {script: `
			in a1: goes
			in a2: follows
			in a3: follows
			retrying a1: a2 a3
			in a4: blocked
			parked a1: goes
			sent a1:
			parked a2: goes
			parked a3: follows
			sent a2: a3
			sent a3:
			parked a4: goes
			sent a4:
			in a5: goes`},
		"a message that comes again does not pass an earlier one": {script: `
			in a1: goes
			in a2: follows
			retrying a1: a2
			parked a2: blocked
			parked a1: goes`},
		"released: the next goes on after a failure": {script: `
			in a1: goes
			in a2: follows
			failed a1: open
			sent a1: a2`},
		"held: a failure blocks": {hold: true, script: `
			in a1: goes
			in a2: follows
			failed a1: a2
			in a3: blocked`},
		"parked under an earlier lease": {closed: map[string]int{"a": 2}, script: `
			in a3: blocked
			parked a1: goes
			in b1: goes
			sent a1:
			in a4: blocked
			parked a2: goes
			sent a2:
			parked a3: goes`},
		"a replayed message waits for nobody, and nobody for it": {closed: map[string]int{"a": 1}, script: `
			replayed a1: goes
			replayed a2: follows
			in a3: blocked
			retrying a1: open
			sent a1: a2`},
		"replayed messages have their own line": {script: `
			in a1: goes
			replayed a2: goes
			replayed a3: follows
			sent a2: a3
			in a4: follows
			sent a3:
			replayed a5: goes
			sent a1: a4`},
		"only the head leads": {script: `
			in a1: goes
			in a2: follows
			in a3: follows
			leads a1: true
			leads a2: false
			sent a1: a2
			leads a1: false
			leads a2: true
			retrying a2: a3
			leads a2: false`},
		"a key is closed until its last parked message is sent": {script: `
			in a1: goes
			in a2: follows
			closed a: false
			retrying a1: a2
			parked a1: goes
			retrying a1:
			length a: 2
			parked a1: goes
			sent a1:
			closed a: true
			parked a2: goes
			sent a2:
			closed a: false`},
		"a message that stays in flight after its attempt is recorded counts once": {script: `
			in a1: goes
			retrying a1:
			retrying a1:
			length a: 1
			sent a1:
			closed a: false`},
		"a message that was never parked does not open its key": {closed: map[string]int{"a": 1}, script: `
			replayed a2: goes
			sent a2:
			closed a: true`},
		"a parked message of an open key goes": {closed: map[string]int{"b": 1}, script: `
			parked a1: goes
			sent a1:
			in a2: goes`},
		"parked followers come back in their order": {closed: map[string]int{"a": 3}, script: `
			parked a1: goes
			parked a2: follows
			parked a3: follows
			retrying a1: a2 a3
			parked a1: goes
			sent a1:
			parked a3: blocked
			parked a2: goes
			parked a3: follows`},
		"nobody waits for a parked message that has ended": {closed: map[string]int{"a": 2}, script: `
			parked a1: goes
			retrying a1:
			failed a1: open
			parked a2: goes`},
		"new followers join behind a cut": {script: `
			in a1: goes
			in a2: follows
			in a3: follows
			in a4: follows
			cut a2: a3 a4
			length a: 2
			in a5: follows
			sent a1: a2
			sent a2: a5
			sent a5:`},
		"a cut behind the head leaves it alone": {script: `
			in a1: goes
			in a2: follows
			cut a1: a2
			in a3: follows
			sent a1: a3`},
		"a removed head frees its key": {script: `
			in a1: goes
			in a2: follows
			removed a1: a1 a2
			length a: 0
			in a1: goes`},
		"a key's length has its line, its parked and its replayed messages": {closed: map[string]int{"b": 2}, script: `
			in a1: goes
			in a2: follows
			in a3: follows
			length a: 3
			longer 2: a
			sent a1: a2
			length a: 2
			parked b1: goes
			length b: 2
			replayed c1: goes
			replayed c2: follows
			longer 1: a b c
			longer 2:
			replayed a4: goes
			length a: 3`},
	} {
		t.Run(name, func(t *testing.T) {
			o := newKeyOrder(test.hold, test.closed)
			items := make(map[string]*item)
			arrivals := make(map[string]int64)
			for _, line := range strings.Split(strings.TrimSpace(test.script), "\n") {
				said, want, _ := strings.Cut(strings.TrimSpace(line), ":")
				verb, name, _ := strings.Cut(said, " ")
				want = strings.TrimSpace(want)
				if got := converse(&o, verb, name, items, arrivals); got != want {
					t.Fatalf("%s: %q, want %q", said, got, want)
				}
			}
		})
	}
}

// A follower may wait long, so it must not keep its page in memory.
func TestKeyOrderDetachesFollowers(t *testing.T) {
	o := newKeyOrder(false, nil)
	head, follower := itemOfKey("a", 1), itemOfKey("a", 2)
	o.admit(head)
	o.admit(follower)
	if next := o.next(head); next.delivery.Seq != 2 || follower.delivery != &noDelivery {
		t.Errorf("the follower has not moved: %+v", next)
	}
}

func TestKeyOrderLetsRunsGrowWithSentMessages(t *testing.T) {
	o := newKeyOrder(false, nil)
	head := itemOfKey("a", 0)
	o.admit(head)
	for seq := range int64(runGrowth) {
		o.admit(itemOfKey("a", seq+1))
		head = o.next(head)
	}
	if got := head.turn.window.size(); got != firstRun+1 {
		t.Errorf("a run may have %d messages, want %d", got, firstRun+1)
	}
}

func TestKeyOrderUnlinksBlockedFollowers(t *testing.T) {
	o := newKeyOrder(false, nil)
	head := itemOfKey("a", 1)
	for _, it := range []*item{head, itemOfKey("a", 2), itemOfKey("a", 3)} {
		o.admit(it)
	}
	for _, it := range append(o.split(head), head) {
		if it.turn != (turn{}) {
			t.Errorf("message %d is still in the line: %+v", it.delivery.Seq, it.turn)
		}
	}
}

func itemOfKey(key string, seq int64) *item {
	return &item{key: key, detached: true, delivery: &storage.Delivery{Seq: seq, Place: storage.PlaceNext}}
}

func converse(o *keyOrder, verb, name string, items map[string]*item, arrivals map[string]int64) string {
	if arrivals[name] == 0 {
		arrivals[name] = int64(len(arrivals) + 1)
	}
	names := func(list ...*item) string {
		var all []string
		for _, it := range list {
			if it != nil {
				all = append(all, it.delivery.Message.Topic)
			}
		}
		return strings.Join(all, " ")
	}
	refuse := func(state outbox.State) string {
		it := items[name]
		if !o.record(it, &storage.Outcome{Delivery: *it.delivery, State: state, RetryAfter: 1}) {
			return "open"
		}
		followers := o.split(it)
		for _, f := range followers {
			o.record(f, &storage.Outcome{Delivery: *f.delivery, State: outbox.StateBlocked})
		}
		return names(followers...)
	}
	place, parked := storage.PlaceNext, false
	switch verb {
	case "parked":
		place, parked = storage.PlaceKept, true
	case "replayed":
		place, parked = storage.PlaceNone, true
	case "sent":
		it := items[name]
		o.record(it, &storage.Outcome{Delivery: *it.delivery, State: outbox.StateSent})
		return names(o.next(it))
	case "retrying":
		return refuse(outbox.StateRetrying)
	case "failed":
		return refuse(outbox.StateFailed)
	case "cut":
		last := items[name]
		return names(o.cutAfter(cmp.Or(o.heads[last.key], last), last)...)
	case "removed":
		return names(o.remove(items[name], nil)...)
	case "leads":
		return strconv.FormatBool(o.leads(items[name]))
	case "closed":
		return strconv.FormatBool(o.isClosed(name))
	case "length":
		return strconv.Itoa(o.length(name))
	case "longer":
		than, _ := strconv.Atoi(name)
		return strings.Join(slices.Sorted(maps.Keys(o.keysWith(than+1))), " ")
	}
	key := strings.TrimRight(name, "0123456789")
	it := &item{key: key, detached: true, delivery: &storage.Delivery{Seq: arrivals[name], Arrival: arrivals[name], Parked: parked, Place: place,
		Message: outbox.Message{Key: key, Topic: name}}}
	items[name] = it
	o.enter(it)
	may := o.admit(it)
	if may == followHead { // it has moved
		items[name] = o.headsOf(it)[key].turn.last
	}
	if may == blockBehindParked {
		o.record(it, &storage.Outcome{Delivery: *it.delivery, State: outbox.StateBlocked})
	}
	return map[orderDecision]string{publishNow: "goes", followHead: "follows", blockBehindParked: "blocked"}[may]
}
