package mysqlstore

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// payloadRecorder is a publisher that calls reached when it has got a number of messages.
type payloadRecorder struct {
	count   int
	reached func()

	mu       sync.Mutex
	payloads []string
}

func (p *payloadRecorder) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range msgs {
		if p.payloads = append(p.payloads, string(m.Payload)); len(p.payloads) == p.count {
			p.reached()
		}
	}
	return make([]outbox.Result, len(msgs))
}

// The test plays another sequencer, which has numbered the start of a backlog and keeps the lock.
func TestASingleRunSendsWhileABacklogIsNumbered(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		const early = 5
		var want []string
		for i := range early + 3*usualBatch {
			want = append(want, strconv.Itoa(i))
		}
		run, _ := r.session()
		run(put("delayed"), put(want[:early]...), "UPDATE postrider_outbox SET message_key = 'k'")
		r.moves(1+early, 1+early)
		run(put(want[early:]...), "UPDATE postrider_outbox SET message_key = 'k'")
		// It is due, but must follow all that was committed before its time.
		run(`UPDATE postrider_log_0 SET created_at = created_at - 1000000,
			not_before = timestampdiff(MICROSECOND, '1970-01-01', utc_timestamp(6)) WHERE seq = 1`)
		holder, disconnect := r.session()
		holder("BEGIN", numberingLockSQL)

		runOnce := func(route string, reached func(stop func())) (relay.Result, []string) {
			ctx, stop := context.WithTimeout(r.ctx, time.Minute)
			defer stop()
			store, err := Open(ctx, r.config)
			r.must(err)
			defer func() { r.must(store.Close()) }()
			publisher := &payloadRecorder{count: early, reached: func() { reached(stop) }}
			once, err := relay.New(relay.Config{Store: store, Logger: slog.New(slog.DiscardHandler),
				Routes: []relay.Route{{Name: route, Topics: []string{"t"}, Publisher: publisher}}})
			r.must(err)
			result, err := once.RunOnce(ctx)
			r.must(err)
			return result, publisher.payloads
		}

		// The pause lets a run end that takes the last number for the end of the backlog.
		result, got := runOnce("stopped", func(stop func()) { time.AfterFunc(200*time.Millisecond, stop) })
		r.equal(got, want[:early]...)
		if !result.More {
			t.Errorf("the run has left messages without numbers, but returned %+v", result)
		}

		result, got = runOnce("finished", func(func()) { _ = disconnect() })
		r.equal(got, slices.Concat(want, []string{"delayed"})...)
		if result.More {
			t.Errorf("the run has sent all messages, but returned %+v", result)
		}
	})
}
