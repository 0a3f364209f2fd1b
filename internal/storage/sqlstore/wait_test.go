package sqlstore_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqlstore"
)

func TestIdleLeasesShareTheirWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const routes = 50
		s := open(t)
		leases := make([]storage.Lease, routes)
		for i := range leases {
			var err error
			if leases[i], err = s.Acquire(t.Context(), storage.Claim{Route: fmt.Sprint(i), Owner: "test", TTL: time.Hour, Topics: []string{"**"}}); err != nil {
				t.Fatal(err)
			}
		}
		questions := sqlstore.CountQuestions(leases[0])
		var received atomic.Int64
		for _, lease := range leases {
			go func() {
				got, _ := lease.Receive(t.Context(), 1)
				received.Add(int64(len(got)))
			}()
			synctest.Wait()
		}
		questions.Store(0)
		time.Sleep(2500 * time.Millisecond)
		if n := questions.Load(); n > 10*routes {
			t.Errorf("%d idle leases have asked %d times", routes, n)
		}
		if _, err := s.DB().Exec(`INSERT INTO postrider_log_0 (id, topic, key, type, content_type, headers, payload) VALUES (randomblob(16), 'orders', '', '', '', '{}', x'')`); err != nil {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
		if n := received.Load(); n != routes {
			t.Errorf("%d of %d leases have the message after two polls", n, routes)
		}
	})
}
