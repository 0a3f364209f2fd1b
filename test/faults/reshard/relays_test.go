package reshard

import (
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

func eachSource(t *testing.T, test func(t *testing.T, source string)) {
	t.Parallel()
	for _, source := range []string{"poll", "wal"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			test(t, source)
		})
	}
}

func TestRelayThatStartsDuringASplitWaits(t *testing.T) {
	eachSource(t, func(t *testing.T, source string) {
		steps := []step{stateDivided, someTables, mostMoved, gateClosed, numberSet}
		for _, at := range steps[:testsize.Pick(1, len(steps))] {
			t.Run(at.name, func(t *testing.T) {
				s := newShop(t)
				s.park()
				producers := s.produce(s.somePaths()...)
				split := s.splitUntil(8, at)
				relay := s.startRelay("--source " + source)
				relay.Said("shards are being added")
				split.succeed()
				producers.awaitWrites()
				producers.stop()
				s.awaitArrival(notParked)
				if source == "wal" {
					s.expectStreaming()
				}
				s.unpark()
				s.finish(relay)
			})
		}
	})
}

func TestRelayThatWasFrozenDuringASplitExits(t *testing.T) {
	eachSource(t, func(t *testing.T, source string) {
		s := newShop(t)
		s.park()
		frozen := s.startRelay("--lease 2s --source " + source)
		s.write(s.functionPath(), "shared")
		s.awaitArrival(notParked)
		if source == "wal" {
			s.expectStreaming()
		}
		s.awaitNone("the relay has recorded what it has sent", `SELECT FROM postrider.messages WHERE state = 'pending'`)
		frozen.Signal(syscall.SIGSTOP)
		s.receiver.forgetRepeats() // a busy machine may have let the short lease expire

		producers := s.produce(s.somePaths()...)
		programs.Eventually(t, "the leases expire", nil, func() error {
			plan := decode[postgres.ReshardPlan](s, s.run(owner, "reshard --shards 8 --dry-run --json"))
			return programs.Unless(len(plan.MustStop) == 0, "%v must stop", plan.MustStop)
		})
		s.run(owner, "reshard --shards 8 --yes")
		producers.awaitWrites()

		frozen.End(syscall.SIGCONT)
		s.expectEnd(frozen, 1, "from 4 to 8, so this process must be restarted")
		producers.stop()
		s.unpark()
		s.finish(s.startRelay("--source " + source))
	})
}
