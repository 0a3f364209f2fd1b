package conformance

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

type acceptAll struct{}

func (acceptAll) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	return make([]outbox.Result, len(msgs))
}

// ManyRoutes checks that one relay with count routes sends a message on all of them within the
// given time. enqueue must commit one message with the topic "orders", which every route matches.
func ManyRoutes(t *testing.T, store storage.Store, count int, within time.Duration, enqueue func()) {
	t.Helper()
	routes := make([]relay.Route, count)
	for i := range routes {
		routes[i] = relay.Route{Name: fmt.Sprintf("route-%03d", i), Topics: []string{"orders"}, Publisher: acceptAll{}}
	}
	r, err := relay.New(relay.Config{Store: store, Routes: routes})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	enqueue()
	served := 0
	began := time.Now()
	for served < count && time.Since(began) < within {
		time.Sleep(50 * time.Millisecond)
		served = 0
		for _, route := range r.Stats().Routes {
			if route.Sent == 1 && len(route.ShardsFailing) == 0 {
				served++
			}
		}
	}
	t.Logf("%d of %d routes after %s", served, count, time.Since(began))
	if served < count {
		t.Errorf("%d of %d routes have sent the message", served, count)
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
