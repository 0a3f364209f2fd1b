package relay

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

func numbered(seq int64) Delivery {
	return Delivery{Seq: seq, Message: outbox.Message{ID: uuid.UUID{1}}}
}

// What the broker acknowledged and no settle recorded is known to the next lease, which
// does not publish it again.
func TestLedgerRemembersWhatIsNotRecorded(t *testing.T) {
	var l ledger
	sent := func(seq int64) Outcome { return Outcome{Delivery: numbered(seq), State: outbox.StateSent} }
	l.add(new(sent(1)), 10)
	l.add(&Outcome{Delivery: numbered(2), State: outbox.StateRetrying}, 10)
	l.add(&Outcome{Delivery: numbered(3), State: outbox.StatePending, Kept: true}, 10)
	e := l.take()
	if len(e.outcomes) != 3 || e.ended != 2 || e.bytes != 20 {
		t.Errorf("taken: %+v", e)
	}
	l.putBack(e.outcomes)
	l.add(new(sent(4)), 10)

	next := ledger{acknowledged: l.allAcknowledged()}
	for seq, want := range map[int64]bool{1: true, 2: false, 3: false, 4: true} {
		d := numbered(seq)
		if got := next.takeAcknowledged(&d); got != want {
			t.Errorf("message %d: acknowledged %t, want %t", seq, got, want)
		}
		if next.takeAcknowledged(&d) {
			t.Errorf("message %d is taken for acknowledged twice", seq)
		}
	}
}

func TestLedgerKeepsTheAcknowledgementsOfClosedKeys(t *testing.T) {
	waiting, other := numbered(1), numbered(2)
	waiting.Message.Key, other.Message.Key = "closed", "open"
	var l ledger
	l.acknowledge(&waiting)
	l.acknowledge(&other)
	order := newKeyOrder(false, map[string]int{"closed": 1})

	forgotten := l.forgetAcknowledged(order.isClosed)
	if forgotten != 1 || !l.hasAcknowledged(&waiting) || l.hasAcknowledged(&other) {
		t.Errorf("forgot %d, and kept %v; want only message 1 kept", forgotten, l.acknowledged)
	}
}

// The list of outcomes is used again, and keeps nothing of what it held.
func TestLedgerListIsReused(t *testing.T) {
	var l ledger
	l.add(&Outcome{Delivery: numbered(1)}, 1)
	e := l.take()
	l.restore(e)
	if e.outcomes[0].Delivery.Seq != 0 {
		t.Error("it keeps an outcome")
	}
	l.take()
	l.add(&Outcome{Delivery: numbered(2)}, 1)
	if &l.outcomes[0] != &e.outcomes[0] {
		t.Error("it has made a new list")
	}
}

func TestSettleEndsBeforeASecondOutcomeOfAMessage(t *testing.T) {
	refunded := Outcome{Delivery: Delivery{Seq: 1, Parked: true}, State: outbox.StatePending, RetryAfter: time.Millisecond, Kept: true}
	failed := Outcome{Delivery: Delivery{Seq: 1, Parked: true}, State: outbox.StateFailed}
	other := Outcome{Delivery: Delivery{Seq: 2}, State: outbox.StateSent}
	outcomes := []Outcome{refunded, other, failed}
	if n := settleLength(outcomes, rowsPerSettle); n != 2 {
		t.Errorf("the first settle takes %d outcomes, want 2", n)
	}
	if n := settleLength(outcomes[2:], rowsPerSettle); n != 1 {
		t.Errorf("the second settle takes %d outcomes, want 1", n)
	}
}
