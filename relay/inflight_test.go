package relay

import (
	"reflect"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
)

type recyclingLease struct {
	storage.Lease
	got [][]storage.Delivery
}

func (l *recyclingLease) Recycle(empty []storage.Delivery) { l.got = append(l.got, empty) }

func TestAPageGoesBackWhenNoMessageIsInIt(t *testing.T) {
	var lease recyclingLease
	rows := []storage.Delivery{numbered(1), numbered(2), numbered(3), numbered(4)} // the lease still needs the last one
	p := newPage(&lease, rows[:3], time.Now())
	a, b, c := newItem(&rows[0], p, true), newItem(&rows[1], p, true), newItem(&rows[2], p, true)
	a.detach().ended()
	follower := b.detach()
	if lease.got != nil {
		t.Fatal("the page went back with a message in it")
	}
	c.ended()
	if !reflect.DeepEqual(lease.got, [][]storage.Delivery{make([]storage.Delivery, 3)}) || cap(lease.got[0]) != 3 {
		t.Fatalf("the lease got %v, want three empty rows and no room beyond them", lease.got)
	}
	rows[1], rows[2] = numbered(5), numbered(6)
	if follower.delivery.Seq != 2 || c.delivery.Seq != 0 {
		t.Errorf("items have the messages %d and %d, want 2 and none", follower.delivery.Seq, c.delivery.Seq)
	}
	if follower.ended(); len(lease.got) != 1 || !p.done() {
		t.Errorf("the page went back %d times, and is done: %t", len(lease.got), p.done())
	}
}

func TestSettledPagesAreForgotten(t *testing.T) {
	var f inFlight
	slow, quick := &page{left: 1}, &page{left: 1}
	f.add(slow, 1, 1)
	f.add(quick, 1, 1)
	quick.ended()
	f.remove(1, 1)
	if len(f.pages) != 1 || f.pages[0] != slow {
		t.Errorf("it keeps %d pages, want only the one with a message", len(f.pages))
	}
}
