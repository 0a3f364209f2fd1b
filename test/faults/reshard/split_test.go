package reshard

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestSplitsWhileEveryPathWrites(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	paths := append(s.paths(), s.packagePaths()...)
	if testsize.Wide() {
		paths = append(paths, s.releasedBinaryPath())
	}
	s.park()
	producers := s.produce(paths...)
	relay := s.startRelay("--source wal")
	s.expectStreaming()

	for _, shards := range []int{8, 32} {
		relay.Stop()
		producers.awaitWrites()
		// Each path but the timers' begins a write with the old shards, and ends it with the new ones.
		split := s.splitUntil(shards, gateClosed)
		producers.awaitBlocked(len(paths) - 1)
		split.succeed()
		producers.awaitWrites()
		s.expectStored()
		s.expectParked()

		relay = s.startRelay("--source wal")
		s.awaitArrival(notParked)
		s.expectStreaming()
	}

	s.unpark()
	producers.awaitWrites()
	producers.stop()
	s.finish(relay)
	s.expectStored()
	if unmarked := column[int64](s, `SELECT id FROM invoices WHERE status <> 'sent'`); len(unmarked) > 0 {
		t.Errorf("these rows of the adopted table are not marked as sent: %v", unmarked)
	}
}

// Nothing holds the command here, and it has its default limits.
func TestSplitsUpToTheLargestNumber(t *testing.T) {
	testsize.Soak(t)
	t.Parallel()
	s := newShop(t)
	s.park()
	producers := s.produce(s.paths()...)
	for _, shards := range []string{"8", "16", "32", "64"} {
		s.run(owner, "reshard --yes --shards "+shards)
		producers.awaitWrites()
		s.expectStored()
		relay := s.startRelay("--source poll")
		s.awaitArrival(notParked)
		relay.Stop()
	}
	producers.stop()
	s.unpark()
	s.finish(s.startRelay("--source poll"))
}
