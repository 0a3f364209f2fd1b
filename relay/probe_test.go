package relay_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

var (
	errRefusedConnection = outbox.Unsent(outbox.Unavailable(errors.New("connection refused")))
	errThrottled         = contract.Throttled(outbox.Unavailable(errors.New("429")))
	errUnavailable       = outbox.Unavailable(errors.New("503"))
)

// outageSwitch answers all messages with an error until some time.
type outageSwitch struct {
	mu    sync.Mutex
	err   error
	until time.Time
}

func (s *outageSwitch) begin(err error, length time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err, s.until = err, time.Now().Add(length)
}

func (s *outageSwitch) answer() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.until) {
		return s.err
	}
	return nil
}

// withOutages puts a switch in front of the receiver.
func (n *neighbourhood) withOutages() *outageSwitch {
	s := &outageSwitch{}
	n.route.Publisher = likeWebhook{&membroker.Publisher{Broker: n.broker, Queue: "orders", Before: func(ctx context.Context, m outbox.Message) error {
		if err := s.answer(); err != nil {
			return err
		}
		return n.receive(ctx, m)
	}}}
	return s
}

func (n *neighbourhood) wantSent(want uint64) {
	n.Helper()
	if s := n.stats(); s.Sent != want {
		n.Errorf("%d of %d messages were sent; %+v", s.Sent, want, s)
	}
}

func refuseWith(err error) func(context.Context, outbox.Message) error {
	return func(context.Context, outbox.Message) error { return err }
}

func TestGoodMessagesPassBadOnesAfterAnOutage(t *testing.T) {
	for _, during := range []error{errRefusedConnection, errThrottled, errUnavailable} {
		withNeighbour(t, during.Error(), func(n *neighbourhood) {
			n.noisy = refuseWith(errForbidden)
			n.withOutages().begin(during, 5*time.Second)
			n.start()
			n.burst(60)
			time.Sleep(time.Second)
			n.burst(20, isQuiet)
			time.Sleep(time.Minute) // a 429 has lowered the pace
			n.wantSent(20)
		})
	}
	withNeighbour(t, "the bad ones crash the receiver", func(n *neighbourhood) {
		outages := n.withOutages()
		n.noisy = func(context.Context, outbox.Message) error {
			outages.begin(errRefusedConnection, time.Second)
			return errGateway
		}
		n.start()
		n.burst(60)
		time.Sleep(time.Second)
		n.burst(5, isQuiet)
		time.Sleep(time.Minute)
		n.wantSent(5)
	})
	withNeighbour(t, "the bad ones get 503, and fill the memory", func(n *neighbourhood) {
		n.noisy = refuseWith(errUnavailable)
		n.burst(2000)
		time.Sleep(time.Second)
		n.burst(1, isQuiet)
		n.start()
		time.Sleep(2 * time.Minute)
		n.wantSent(1)
	})
}

func TestProbesFindMessagesThatAnOutageHasRefused(t *testing.T) {
	for _, during := range []error{errRefusedConnection, errUnavailable, errGateway} {
		withNeighbour(t, fmt.Sprint("the newest, after ", during), func(n *neighbourhood) {
			n.noisy = refuseWith(errForbidden)
			n.burst(200)
			n.burst(1, isQuiet, func(*outbox.Message) { time.Sleep(time.Second) })
			n.withOutages().begin(during, 30*time.Second)
			n.start()
			time.Sleep(4 * time.Minute)
			n.wantSent(1)
		})
	}
	withTenants(t, "one large tenant among small bad ones", func(n *neighbourhood) {
		n.noisy, n.config.Limits.InFlightMessages = refuseWith(errForbidden), 2000
		n.burst(100, func(m *outbox.Message) { ofTenant(fmt.Sprint(n.enqueued))(m) })
		n.burst(500, isQuiet, ofTenant("good"))
		n.withOutages().begin(errUnavailable, 5*time.Second)
		n.start()
		time.Sleep(10 * time.Minute)
		if n.stats().Sent == 0 {
			n.Error("nothing has arrived")
		}
	})
}

func TestProbesReachTheMiddleOfABacklog(t *testing.T) {
	for name, room := range map[string]int{"in memory": 20_000, "deferred": 400} {
		withNeighbour(t, name, func(n *neighbourhood) {
			n.noisy, n.config.Limits.InFlightMessages = refuseWith(errForbidden), room
			n.start()
			n.burst(400)
			for range 160 { // these use up the probes for new arrivals
				time.Sleep(100 * time.Millisecond)
				n.burst(1)
			}
			n.burst(500, isQuiet)
			time.Sleep(time.Millisecond)
			n.burst(440)
			before := n.calls.Load()
			// A quarter of the probes is random, and a third of those gets through. So 200 all fail once in 10^8 runs.
			for len(n.broker.Messages("orders")) == 0 && n.calls.Load() < before+200 {
				time.Sleep(time.Second)
			}
			if len(n.broker.Messages("orders")) == 0 {
				n.Errorf("nothing has arrived after %d requests", n.calls.Load())
			}
		})
	}
}

func TestRefusedTenantDelaysNoOther(t *testing.T) {
	withTenants(t, "502", func(n *neighbourhood) {
		n.noisy = refuseWith(errGateway)
		n.start()
		for range 15 {
			for range 20 {
				n.burst(5, ofTenant("bad"))
				time.Sleep(100 * time.Millisecond)
			}
			want := n.stats().Sent + 1
			n.burst(1, ofTenant("good"), isQuiet)
			time.Sleep(5 * receiverTime)
			if n.wantSent(want); n.Failed() {
				return
			}
		}
	})
}

func TestHungProbeIsNotTheLast(t *testing.T) {
	withNeighbour(t, "without a timeout", func(n *neighbourhood) {
		var hung atomic.Bool
		end := time.Now().Add(time.Second)
		n.route.Publisher = withoutTimeout{&membroker.Publisher{Broker: n.broker, Queue: "orders", Before: func(ctx context.Context, _ outbox.Message) error {
			if time.Now().Before(end) {
				return errRefusedConnection
			}
			if hung.CompareAndSwap(false, true) {
				<-ctx.Done()
			}
			return ctx.Err()
		}}}
		n.burst(10)
		n.start()
		time.Sleep(time.Minute)
		n.wantSent(9)
	})
}

type withoutTimeout struct{ outbox.Publisher }

func (withoutTimeout) CallLimits(int) (int, time.Duration) { return 16, 0 }

// The limits are twice the requests of version 0.4.0.
func TestLongOutageGetsFewRequests(t *testing.T) {
	testsize.Slow(t)
	const length = 10 * time.Minute
	always := func(err error) func(int64) error { return func(int64) error { return err } }
	for _, c := range []struct {
		name        string
		answer      func(request int64) error
		maxRequests int64
	}{
		{"connection refused", always(errRefusedConnection), 160},
		{"503", always(errUnavailable), 160},
		{"502", always(errGateway), 370},
		{"502 and 503 in turn", func(i int64) error { return []error{errGateway, errUnavailable}[i%2] }, 160},
		{"502 after a refused connection", func(i int64) error { return []error{errRefusedConnection, errGateway}[min(i, 1)] }, 160},
	} {
		for _, tenants := range []int{100, 1, 10_000}[:testsize.Pick(1, 3)] {
			withTenants(t, fmt.Sprint(c.name, ", tenants: ", tenants), func(n *neighbourhood) {
				backlog := testsize.Pick(300, 100_000)
				n.config.Limits.InFlightMessages = backlog / 10
				var requests atomic.Int64
				end := time.Now().Add(length)
				n.noisy = func(context.Context, outbox.Message) error {
					if time.Now().Before(end) {
						return c.answer(requests.Add(1) - 1)
					}
					return nil
				}
				n.burst(backlog, func(m *outbox.Message) { ofTenant(fmt.Sprint(n.enqueued % tenants))(m) })
				n.start()
				time.Sleep(length)
				n.Logf("%d requests", requests.Load())
				if requests.Load() > c.maxRequests {
					n.Errorf("%d requests, want at most %d", requests.Load(), c.maxRequests)
				}
				n.wantAllAfter(time.Minute + time.Duration(backlog)*receiverTime/8)
				if s := n.stats(); s.Retried+s.Failed > 0 {
					n.Errorf("attempts were spent: %+v", s)
				}
			})
		}
	}
}
