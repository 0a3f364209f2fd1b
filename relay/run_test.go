package relay_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// pipelined takes runs with the given function.
type pipelined struct {
	outbox.Publisher
	run wrap.Run
}

func (p pipelined) Unwrap() outbox.Publisher { return p.Publisher }

func (p pipelined) Pipeline(outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	return p.run
}

// untilError publishes a run up to its first error.
func untilError(ctx context.Context, p outbox.Publisher, run []outbox.Message) (results []outbox.Result) {
	for i := range run {
		if results = append(results, p.Publish(ctx, run[i:i+1])...); results[i].Err != nil {
			break
		}
	}
	return results
}

// busyKey is a backlog of one key, and a broker whose answers take 2 ms.
type busyKey struct {
	store       *memstore.Store
	broker      *membroker.Publisher
	route       relay.Route
	run         wrap.Run
	log         strings.Builder // read it after the stop
	calls, runs atomic.Int64
}

const busyMessages = 3000

// newBusyKey lets change see each message, with its number from 1.
func newBusyKey(t *testing.T, change func(int, *outbox.Message)) *busyKey {
	k := &busyKey{store: memstore.New(memstore.Options{Shards: 1}), broker: &membroker.Publisher{Broker: membroker.New()}}
	for n := 1; n <= busyMessages; n++ {
		m := message("busy", n)
		if change != nil {
			change(n, &m)
		}
		enqueue(t, k.store, m)
	}
	k.run = func(ctx context.Context, run []outbox.Message) []outbox.Result { return untilError(ctx, k.broker, run) }
	inner := pipelined{k.broker, func(ctx context.Context, run []outbox.Message) []outbox.Result {
		k.runs.Add(1)
		return k.run(ctx, run)
	}}
	k.route = orders(wrap.Publisher(inner, func(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
		k.calls.Add(1)
		time.Sleep(2 * time.Millisecond)
		return next.Publish(ctx, msgs)
	}))
	return k
}

func (k *busyKey) relay(t *testing.T, span time.Duration) (arrived []outbox.Message, stats relay.RouteStats) {
	r, stop := start(t, relay.Config{Store: k.store, Routes: []relay.Route{k.route}, Logger: slog.New(slog.NewTextHandler(&k.log, nil))})
	time.Sleep(span)
	if err := stop(); err != nil {
		t.Error(err)
	}
	return k.broker.Broker.Messages("orders"), r.Stats().Routes[0]
}

func isPoison(m outbox.Message) bool { return string(m.Payload) == "1000" }

func TestABusyKeyGoesInRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, nil)
		arrived, _ := k.relay(t, time.Minute)
		wantInOrder(t, arrived, busyMessages)
		if calls := k.calls.Load(); calls > 20 {
			t.Errorf("%d calls", calls)
		}
	})
}

// Whatever a message does to its runs, it alone is blamed, and its followers wait.
func TestAMessageThatSpoilsItsRuns(t *testing.T) {
	for name, spoiled := range map[string]wrap.Run{
		"refused whole": func(context.Context, []outbox.Message) []outbox.Result { return nil },
		"panic":         func(context.Context, []outbox.Message) []outbox.Result { panic("on purpose") },
		"no answer": func(ctx context.Context, _ []outbox.Message) []outbox.Result {
			<-ctx.Done()
			return []outbox.Result{{Err: outbox.TimedOut(ctx.Err())}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := newBusyKey(t, nil)
				k.route.OnFailure = relay.Hold
				k.broker.Before = func(_ context.Context, m outbox.Message) error {
					if isPoison(m) {
						return outbox.Permanent(errTest)
					}
					return nil
				}
				usual, tries := k.run, 0
				k.run = func(ctx context.Context, run []outbox.Message) []outbox.Result {
					if !slices.ContainsFunc(run, isPoison) {
						return usual(ctx, run)
					}
					tries++
					return spoiled(ctx, run)
				}
				arrived, stats := k.relay(t, 5*time.Minute)
				wantInOrder(t, arrived, 999)
				if stats.Failed != 1 || stats.Retried != 0 || tries == 0 || tries > 12 {
					t.Errorf("%d spoiled runs: %+v", tries, stats)
				}
			})
		})
	}
}

func TestALostAnswerRepeatsOneRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, nil)
		usual, lost := k.run, 0
		k.run = func(ctx context.Context, run []outbox.Message) []outbox.Result {
			results := usual(ctx, run)
			if lost == 0 && slices.ContainsFunc(run, isPoison) {
				lost, results = len(run), []outbox.Result{{Err: outbox.TimedOut(errTest)}}
			}
			return results
		}
		arrived, stats := k.relay(t, time.Minute)
		if lost == 0 || len(arrived) != busyMessages+lost || stats.DuplicatesPossible != uint64(lost) || k.calls.Load() > 100 {
			t.Errorf("%d arrived in %d calls, and the answer for %d was lost: %+v", len(arrived), k.calls.Load(), lost, stats)
		}
	})
}

func TestRunsThatAreAlwaysRefusedBecomeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, nil)
		k.run = func(context.Context, []outbox.Message) []outbox.Result { return nil }
		arrived, _ := k.relay(t, time.Minute)
		wantInOrder(t, arrived, busyMessages)
		if runs := k.runs.Load(); runs > 20 || strings.Count(k.log.String(), "rejects ordered batches") != 1 {
			t.Errorf("%d runs:\n%s", runs, &k.log)
		}
	})
}

func TestRunsComeBackSoonAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, back := newBusyKey(t, nil), time.Now().Add(time.Second)
		k.broker.Before = func(context.Context, outbox.Message) error {
			if time.Now().Before(back) {
				return outbox.Unavailable(errAway)
			}
			return nil
		}
		usual := k.run
		k.run = func(ctx context.Context, run []outbox.Message) []outbox.Result {
			return slices.DeleteFunc(usual(ctx, run), func(r outbox.Result) bool { return r.Err != nil })
		}
		arrived, _ := k.relay(t, time.Minute)
		wantInOrder(t, arrived, busyMessages)
		if calls := k.calls.Load(); calls > 100 || strings.Contains(k.log.String(), "rejects ordered batches") {
			t.Errorf("%d calls:\n%s", calls, &k.log)
		}
	})
}

func TestARunEndsBeforeAnExpiredMessageOrAnotherDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, func(n int, m *outbox.Message) {
			switch n {
			case 1000:
				m.Topic = "other"
			case 2000:
				m.Expires = time.Now().Add(3 * time.Millisecond)
			}
		})
		k.route.Topics = []string{"**"}
		usual := k.run
		k.run = func(ctx context.Context, run []outbox.Message) []outbox.Result {
			if slices.ContainsFunc(run, isPoison) {
				t.Error("a run has two destinations")
			}
			return usual(ctx, run)
		}
		if arrived, stats := k.relay(t, time.Minute); len(arrived) != busyMessages-2 || stats.Expired != 1 {
			t.Errorf("%d arrived: %+v", len(arrived), stats)
		}
	})
}

func TestRunsKeepTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, nil)
		k.route.Rate = 1000
		if arrived, _ := k.relay(t, time.Second); len(arrived) < 900 || len(arrived) > 1100 {
			t.Errorf("%d arrived in a second", len(arrived))
		}
	})
}

func TestABusyKeyLetsOthersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, func(n int, m *outbox.Message) {
			if n == busyMessages {
				m.Key = "quiet"
			}
		})
		k.route.Concurrency = 1
		arrived, _ := k.relay(t, time.Minute)
		if at := slices.IndexFunc(arrived, func(m outbox.Message) bool { return m.Key == "quiet" }); at < 0 || at > 1000 {
			t.Errorf("the other key came at place %d", at)
		}
	})
}

// unaware wraps a publisher, and knows nothing of runs.
type unaware struct{ outbox.Publisher }

func (u unaware) Unwrap() outbox.Publisher { return u.Publisher }

func TestRunsBypassNoWrapper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, nil)
		k.route.Publisher = unaware{k.route.Publisher}
		if arrived, _ := k.relay(t, time.Minute); len(arrived) != busyMessages || k.runs.Load() > 0 {
			t.Errorf("%d arrived, with %d runs", len(arrived), k.runs.Load())
		}
	})
}

// A wrapper refuses a message in the middle of a run, as those for CloudEvents and S3 can.
func TestAWrapperEndsARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newBusyKey(t, nil)
		k.route.OnFailure = relay.Hold
		k.route.Publisher = wrap.Publisher(k.route.Publisher, func(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
			results := make([]outbox.Result, len(msgs))
			if at := slices.IndexFunc(msgs, isPoison); at >= 0 {
				results[at].Err = outbox.Permanent(errTest)
			}
			return wrap.PublishRest(ctx, next, msgs, results)
		})
		arrived, _ := k.relay(t, time.Minute)
		wantInOrder(t, arrived, 999)
	})
}
