package coverage

import (
	"context"
	"slices"
	"testing"
	"time"
)

// cursorsFixture is a store that has only these cursors.
type cursorsFixture struct {
	Reader
	cursors []*Cursor
	now     time.Duration
}

func (f cursorsFixture) Cursors(context.Context, int, []string) ([]*Cursor, error) {
	return f.cursors, nil
}

func (f cursorsFixture) Shard(context.Context, int) (ShardRow, error) {
	return ShardRow{Tail: 10, Now: f.now.Microseconds()}, nil
}

func (f cursorsFixture) read(t *testing.T) *Shard {
	t.Helper()
	s, err := ReadShard(t.Context(), f, 0)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// leaseWith lets a relay with these topics take the cursor's lease.
func leaseWith(t *testing.T, c *Cursor, patterns ...string) {
	t.Helper()
	if _, err := c.Acquire(&Request{Subscriber: Subscriber{Owner: "relay", Topics: patterns, Lease: time.Second}}, nil); err != nil {
		t.Fatal(err)
	}
}

func TestAnOwedMessageStaysAlthoughAnotherRouteHasSentIt(t *testing.T) {
	sender := &Cursor{Route: "sender", Topics: []string{"a"}, Pos: 10}
	debtor := &Cursor{Route: "debtor", Topics: []string{"a", "b"}, Now: 1}
	leaseWith(t, debtor, "a", "b")

	// The topic's grace period ends when there are five messages. The route reads them only after that.
	leaseWith(t, debtor, "b")
	debtor.Now = time.Minute.Microseconds()
	debtor.Subscribe(Subscriber{Owner: "relay", Topics: []string{"b"}, Lease: time.Second}, 5)
	debtor.Expire(5)
	debtor.Encode()
	leaseWith(t, debtor, "b")
	debtor.Pos = 10

	s := cursorsFixture{cursors: []*Cursor{sender, debtor}}.read(t)
	if got, want := s.Deletable("a", 0).Intersect(Between(0, 10)), Between(5, 10); !slices.Equal(got, want) {
		t.Errorf("%v of the topic may be deleted, want %v", got, want)
	}
	if got := s.Deletable(EveryTopic, 0).Intersect(Between(0, 5)); len(got) > 0 {
		t.Errorf("%v may be deleted whatever their topic", got)
	}
}

func TestRetentionOfALateMessageCountsFromItsMark(t *testing.T) {
	const retention = time.Hour
	c := &Cursor{Route: "r", Topics: []string{"a"}, Now: (5 * time.Hour).Microseconds()}
	leaseWith(t, c, "a")
	c.MarkLate(Between(0, 5), retention)
	c.Encode()
	c.Pos = 10

	for now, want := range map[time.Duration]Set{5*time.Hour + retention/2: Between(5, 10), 5*time.Hour + 2*retention: Between(0, 10)} {
		s := cursorsFixture{cursors: []*Cursor{c}, now: now}.read(t)
		if got := s.Deletable("a", retention).Intersect(Between(0, 10)); !slices.Equal(got, want) {
			t.Errorf("at %v, %v may be deleted, want %v", now, got, want)
		}
	}
}
