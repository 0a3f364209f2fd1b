package relay_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/broker/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/memstore"
)

// The last message has overtaken a backlog that is larger than the memory. A discard revokes the lease during its call.
func TestStopRecordsAnAcknowledgementBehindABacklog(t *testing.T) {
	for name, stopAfter := range map[string]time.Duration{"during the call": 0, "after the call": time.Second + time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{Shards: 1})
				backlog := testsize.Pick(2000, 200_000)
				for i := range backlog {
					enqueue(t, store, outbox.Message{Topic: "down", Key: fmt.Sprint(i % 3)})
				}
				enqueue(t, store, outbox.Message{Topic: "up", Key: "last"})
				var calls atomic.Int32
				called := make(chan struct{}, 2)
				publisher := &membroker.Publisher{Broker: membroker.New()}
				publisher.Before = func(_ context.Context, m outbox.Message) error {
					if m.Topic == "down" {
						return outbox.Unsent(outbox.Unavailable(errAway))
					}
					calls.Add(1)
					called <- struct{}{}
					time.Sleep(time.Second)
					return nil
				}
				config := relay.Config{
					Store: store, Limits: relay.Limits{InFlightMessages: 40},
					Routes: []relay.Route{{Name: "orders", Topics: []string{"**"}, Publisher: publisher}},
				}
				_, stop := start(t, config)
				<-called
				enqueue(t, store, outbox.Message{Topic: "up", Key: "last"})
				go discardSeq(t, store, int64(backlog+2))
				time.Sleep(stopAfter)
				synctest.Wait()
				if err := stop(); err != nil {
					t.Error(err)
				}
				status, err := admin.New(memstore.NewAdmin(store)).Status(t.Context(), admin.StatusOptions{})
				if err != nil {
					t.Fatal(err)
				}
				blocked, _ := status.Routes[0].Count(outbox.StateBlocked)
				if unsent := status.Routes[0].Pending + blocked; unsent != int64(backlog) || calls.Load() != 1 {
					t.Errorf("%d messages are unsent after %d calls, want the backlog of %d", unsent, calls.Load(), backlog)
				}
				time.Sleep(time.Minute) // for the discard
			})
		})
	}
}
