package memstore_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/timertest"
)

func TestTimers(t *testing.T) {
	timertest.Run(t, timertest.Options{FakeTime: true}, func(*testing.T) timertest.Store[*memstore.Tx] {
		s := memstore.New(memstore.Options{})
		return timertest.Store[*memstore.Tx]{
			Inserter: s, Relay: s, Admin: memstore.NewAdmin(s),
			Begin:  func() (*memstore.Tx, error) { return s.Begin(), nil },
			Commit: (*memstore.Tx).Commit, Rollback: (*memstore.Tx).Rollback,
			Age: func(d time.Duration) error {
				time.Sleep(d)
				return nil
			},
		}
	})
}
