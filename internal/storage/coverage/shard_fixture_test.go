package coverage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	fixtureLease = 10 * time.Second
	// fixtureGrace is how long a subscription with rivals lasts after its last heartbeat.
	fixtureGrace = (GraceLeases + 1) * fixtureLease
)

var errFixture = errors.New("the store fails")

// shardFixture is a store with the one shard 0. Its methods do what relays and applications would do.
type shardFixture struct {
	Writer // nil: the tests call only what is implemented below

	t       *testing.T
	cursors []*Cursor // only their columns
	row     ShardRow
	topics  []string // of the messages, from number 1 on
	expired Set

	writes      []string // the names of the calls that lock or write
	rowsRead    int      // by Topics and Messages
	calls       int
	failingCall int // counted from 1
	beforeWrite func()
}

func newShardFixture(t *testing.T) *shardFixture {
	return &shardFixture{t: t, row: ShardRow{Now: time.Hour.Microseconds()}}
}

// subscriberOf returns a relay's configuration of a route with these topics.
func subscriberOf(topics ...string) Subscriber {
	return Subscriber{Owner: strings.Join(topics, "+"), Topics: topics, Lease: fixtureLease}
}

// printerOf is subscriberOf for a route that only prints.
func printerOf(deletePrinted bool, topics ...string) Subscriber {
	s := subscriberOf(topics...)
	s.Debug, s.DeletePrinted = true, deletePrinted
	return s
}

func (f *shardFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *shardFixture) pass(d time.Duration) { f.row.Now += d.Microseconds() }

func (f *shardFixture) enqueue(n int, topics ...string) {
	f.topics = append(f.topics, slices.Repeat(topics, n)...)
	f.row.Tail = int64(len(f.topics))
}

// columns returns the stored row of a route, or nil.
func (f *shardFixture) columns(route string) *Cursor {
	for _, c := range f.cursors {
		if c.Route == route {
			return c
		}
	}
	return nil
}

// acquire takes a route's lease and gives it up. A new route begins at the first message.
func (f *shardFixture) acquire(route string, s Subscriber) {
	f.t.Helper()
	isNew := f.columns(route) == nil
	if isNew {
		f.cursors = append(f.cursors, &Cursor{Route: route, Topics: s.Topics})
		if s.Debug {
			f.columns(route).To = Stdout
		}
	}
	stored := f.columns(route)
	c := *stored
	c.Now, c.New = f.row.Now, isNew
	_, err := c.Acquire(&Request{Subscriber: s}, s.Topics)
	f.must(err)
	writes := f.writes // the tests look only at those of Update and of operators
	_, err = c.InheritDiscards(f.t.Context(), nil, &Discards{Writer: f})
	f.must(err)
	f.writes = writes
	stored.Stored, stored.Topics, stored.TopicsFrom = c.Stored, c.Topics, c.TopicsFrom
}

// startNow adds a route that leaves out the messages so far.
func (f *shardFixture) startNow(route string, s Subscriber) {
	f.cursors = append(f.cursors, &Cursor{Route: route, Topics: s.Topics, Started: f.row.Tail, Pos: f.row.Tail})
	f.acquire(route, s)
}

// readAll moves a route to the last message, and settles all but the given numbers.
func (f *shardFixture) readAll(route string, unsettled ...int64) {
	c := f.columns(route)
	c.Pos, c.Unsettled = f.row.Tail, setOfSorted(unsettled)
}

// send adds a route, which reads and settles the messages so far.
func (f *shardFixture) send(route string, s Subscriber) {
	f.acquire(route, s)
	f.readAll(route)
}

func (f *shardFixture) update(route string, change func(c *Cursor, tail int64)) {
	f.t.Helper()
	f.must(Update(f.t.Context(), f, 0, []string{route}, change))
}

func (f *shardFixture) heartbeat(route string, s Subscriber) {
	f.update(route, func(c *Cursor, tail int64) {
		c.Subscribe(s, tail)
		c.Expire(tail)
	})
}

// deploy replaces the relays of a route, and waits until the earlier subscription has ended.
func (f *shardFixture) deploy(route string, s Subscriber) {
	f.heartbeat(route, s)
	f.pass(fixtureGrace + time.Second)
	f.heartbeat(route, s)
}

// selectAll returns these messages as an operator's selection.
func (f *shardFixture) selectAll(seqs ...int64) Selection {
	selected := Selection{}
	for _, seq := range seqs {
		selected[seq] = f.topics[seq-1]
	}
	return selected
}

func (f *shardFixture) cursor(route string) *Cursor {
	f.t.Helper()
	c, err := ReadCursor(f.t.Context(), f, 0, route)
	f.must(err)
	return c
}

func (f *shardFixture) shard() *Shard {
	f.t.Helper()
	s, err := ReadShard(f.t.Context(), f, 0)
	f.must(err)
	return s
}

// want compares the printed form of a value. See numbersText for sets, and statesText for states.
func (f *shardFixture) want(what string, got any, want string) {
	f.t.Helper()
	text := fmt.Sprint(got)
	switch got := got.(type) {
	case Set:
		text = numbersText(got)
	case States:
		text = statesText(got, f.row.Tail)
	}
	if text != want {
		f.t.Errorf("%s: got %q, want %q", what, text, want)
	}
}

// numbersText returns a text such as "1-3 5 8-". The last range there has no end.
func numbersText(s Set) string {
	var parts []string
	for _, r := range s {
		switch r[1] {
		case End:
			parts = append(parts, fmt.Sprintf("%d-", r[0]))
		case r[0]:
			parts = append(parts, fmt.Sprint(r[0]))
		default:
			parts = append(parts, fmt.Sprintf("%d-%d", r[0], r[1]))
		}
	}
	return strings.Join(parts, " ")
}

// statesText returns a text such as "pending 3, sent 1-2", for the listed numbers up to tail.
func statesText(states States, tail int64) string {
	numbers := map[State]Set{}
	for seq := int64(1); seq <= tail; seq++ {
		numbers[states.At(seq)] = numbers[states.At(seq)].Union(Set{{seq, seq}})
	}
	names := []string{Pending: "pending", Sent: "sent", Unknown: "unknown", Skipped: "skipped", Unrouted: "unrouted", Discarded: "discarded", StartNow: "start now"}
	var parts []string
	for state, name := range names {
		if name != "" && numbers[State(state)] != nil {
			parts = append(parts, name+" "+numbersText(numbers[State(state)]))
		}
	}
	return strings.Join(parts, ", ")
}

// call counts a call of the store, and returns its error.
func (f *shardFixture) call() error {
	f.calls++
	if f.calls == f.failingCall {
		return errFixture
	}
	return nil
}

// write is call for those that lock or write.
func (f *shardFixture) write(name string) error {
	f.writes = append(f.writes, name)
	return f.call()
}

func (f *shardFixture) Write(_ context.Context, fn func(Writer) error) error {
	if other := f.beforeWrite; other != nil {
		f.beforeWrite = nil
		other()
	}
	f.writes = nil
	return fn(f)
}

func (f *shardFixture) Cursors(_ context.Context, _ int, routes []string) ([]*Cursor, error) {
	var all []*Cursor
	for _, stored := range f.cursors {
		if routes == nil || slices.Contains(routes, stored.Route) {
			c := *stored
			c.Now = f.row.Now
			all = append(all, &c)
		}
	}
	return all, f.call()
}

func (f *shardFixture) Shard(context.Context, int) (ShardRow, error) { return f.row, f.call() }

func (f *shardFixture) Topics(_ context.Context, _ int, in Range, limit int) ([]Group, error) {
	var groups []Group
	first := max(in[0], f.row.Floor+1)
	for seq := first; seq <= min(in[1], int64(len(f.topics)), first+int64(limit)-1); seq++ {
		f.rowsRead++
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Topic == f.topics[seq-1] })
		if i < 0 {
			i, groups = len(groups), append(groups, Group{Topic: f.topics[seq-1], Range: Range{seq, seq}})
		}
		groups[i].Range[1] = seq
		groups[i].All++
		if !f.expired.Has(seq) {
			groups[i].Unexpired++
		}
	}
	return groups, f.call()
}

func (f *shardFixture) Messages(_ context.Context, _ int, in Range, topic string, each func(Message)) error {
	for seq := max(in[0], f.row.Floor+1); seq <= min(in[1], int64(len(f.topics))); seq++ {
		f.rowsRead++
		if f.topics[seq-1] == topic {
			each(Message{Seq: seq, Expired: f.expired.Has(seq)})
		}
	}
	return f.call()
}

func (f *shardFixture) LockCursors(context.Context, int, []string) error {
	return f.write("LockCursors")
}
func (f *shardFixture) LockShard(context.Context, int) error   { return f.write("LockShard") }
func (f *shardFixture) Outdate(context.Context, *Cursor) error { return f.write("Outdate") }

func (f *shardFixture) SaveCursor(_ context.Context, c *Cursor) error {
	f.columns(c.Route).Stored = c.Stored
	return f.write("SaveCursor")
}

func (f *shardFixture) SaveTopics(_ context.Context, c *Cursor) error {
	stored := f.columns(c.Route)
	stored.Topics, stored.TopicsFrom = c.Topics, c.TopicsFrom
	return f.write("SaveTopics")
}

func (f *shardFixture) SaveShard(_ context.Context, _ int, stored string) error {
	f.row.Stored = stored
	return f.write("SaveShard")
}
