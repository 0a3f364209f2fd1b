package relay

import (
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// After the second crash in a row, what may have been in flight is dangerous, and stays so
// while it is blocked.
func TestWhatIsDangerous(t *testing.T) {
	again := storage.Delivery{Seq: 1, State: outbox.StatePending, Again: true}
	fresh := storage.Delivery{Seq: 2, State: outbox.StatePending}
	expired := storage.Delivery{Seq: 3, State: outbox.StateExpired, Again: true}
	for crashes, want := range map[int]bool{1: false, 2: true, 3: true} {
		if got := newTrials(crashes).takeCandidate(&again); got != want {
			t.Errorf("after %d crashes: %t, want %t", crashes, got, want)
		}
	}
	var none *trials
	trials := newTrials(2)
	if none.takeCandidate(&again) || trials.takeCandidate(&fresh) || trials.takeCandidate(&expired) {
		t.Error("something harmless is dangerous")
	}
	trials.record(&item{}, &storage.Outcome{Delivery: storage.Delivery{Seq: 2, State: outbox.StatePending, Again: true}, State: outbox.StateBlocked})
	if !trials.takeCandidate(&fresh) {
		t.Error("a blocked message is harmless when it comes again")
	}
	if trials.takeCandidate(&fresh) {
		t.Error("it was blocked once, and is dangerous twice")
	}
}

// The store counts crashes from zero again only when nothing dangerous is left.
func TestDangerousMessagesAreLeft(t *testing.T) {
	trials := newTrials(2)
	if trials.left() {
		t.Error("there were none")
	}
	it := &item{delivery: &storage.Delivery{}}
	trials.add(it)
	if !trials.left() {
		t.Error("one waits")
	}
	trials.next(func(*item) *destination { return &destination{} })
	trial := trials.begin(it)
	if !trials.left() {
		t.Error("one is tried")
	}
	if over := trials.record(it, &storage.Outcome{State: outbox.StateSent}); over != trial.over {
		t.Error("the end of the trial is not told")
	}
	if trials.left() {
		t.Error("the trial is over")
	}
}
