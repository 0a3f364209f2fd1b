package poll_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// poisonRefuser refuses messages of topic poison.
type poisonRefuser struct {
	*sink
	refused atomic.Int64
}

func (p *poisonRefuser) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := p.sink.Publish(ctx, msgs)
	for i := range msgs {
		if msgs[i].Topic == "poison" {
			results[i].Err = outbox.Retryable(errors.New("never"))
			p.refused.Add(1)
		}
	}
	return results
}

// More messages than are handed out of the parked set at a time fail again and
// again, and are due nearly always: new ones are read and sent all the same.
func TestDuePoisonDoesNotStarveTheLog(t *testing.T) {
	testsize.Slow(t)
	const mostRetries = 10_000 // a hundred times what fits into memory
	poison := testsize.Pick(1500, 5000)
	o := newOutboxRig(t, openPool(t), "poison", 1, "route")
	o.limits.InFlightMessages = 100
	publisher := &poisonRefuser{sink: o.routes["route"]}
	o.startRelay(func(r *relay.Route) {
		r.Publisher = publisher
		r.Retry = relay.RetryPolicy{MaxAttempts: 1_000_000, Initial: 5 * time.Millisecond, Max: 5 * time.Millisecond, Factor: 1, Jitter: -1}
	})
	o.enqueue(poison, "poison")
	o.await("the poison comes again", func() bool { return publisher.refused.Load() > int64(2*poison) })
	for i := range 20 {
		o.enqueue(1, fmt.Sprint("new ", i))
		atCommit := publisher.refused.Load()
		// The wait is counted in retries, because a busy machine slows those down, too.
		o.await("a new message is sent", func() bool {
			retries := publisher.refused.Load() - atCommit
			sent := o.missing("route") == 0
			if !sent && retries > mostRetries {
				t.Fatalf("new message %d still waits after %d retries", i, retries)
			}
			return sent
		})
	}
}
