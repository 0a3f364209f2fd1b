package sqlitestore_test

import (
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Customers who order at the same moment all get their turn.
func TestManyTransactionsAtOnce(t *testing.T) {
	s := open(t, filepath.Join(t.TempDir(), "shop.db"), sqlitestore.Options{})
	writer := outbox.NewWriter(sqlitestore.SQL{})
	order := func() error {
		tx, err := s.DB().BeginTx(t.Context(), nil)
		if err != nil {
			return err
		}
		defer func() { _ = tx.Rollback() }()
		if err := writer.Enqueue(t.Context(), tx, outbox.Message{Topic: "orders"}); err != nil {
			return err
		}
		return tx.Commit()
	}
	var orders sync.WaitGroup
	for range testsize.Pick(200, 2000) {
		orders.Go(func() {
			if err := order(); err != nil {
				t.Error(err)
			}
		})
	}
	orders.Wait()
	if n := s.DB().Stats().OpenConnections; n > 32 {
		t.Errorf("%d connections are open", n)
	}
}

// Every route of a relay is served, however many there are.
func TestManyRoutes(t *testing.T) {
	s := open(t, filepath.Join(t.TempDir(), "shop.db"), sqlitestore.Options{})
	conformance.ManyRoutes(t, s, testsize.Pick(25, 500), time.Minute, func() { enqueue(t, s.DB(), "one") })
}
