package nats_test

import (
	"context"
	"slices"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/natsserver"
)

// published runs Publish and hands over its results.
func published(ctx context.Context, p outbox.Publisher, msgs []outbox.Message) <-chan []outbox.Result {
	results := make(chan []outbox.Result, 1)
	go func() { results <- p.Publish(ctx, msgs) }()
	return results
}

// taken publishes until everything is taken, as a relay does.
func taken(t *testing.T, p outbox.Publisher, msgs []outbox.Message) {
	t.Helper()
	brokertest.Until(t, "everything is taken", func() bool { return len(brokertest.Failed(p.Publish(t.Context(), msgs))) == 0 })
}

// A server that is away at the start is no error of the configuration.
func TestAwayAtTheStart(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, way := r.stream(nil), r.proxy()
	way.Stop()
	p := r.publisher(natsbroker.PublisherConfig{Server: r.at(way.Listen), Subject: stream})
	msgs := brokertest.Orders(t, 3)
	results := p.Publish(t.Context(), msgs)
	brokertest.Wants(t, results, brokertest.Unreached, way.Listen)
	silent(t, r.server.Password(), results[0].Err.Error())
	if err := way.Start(); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, msgs...)
	way.Stop()
	brokertest.Until(t, "it is noticed", func() bool {
		results := p.Publish(t.Context(), msgs)
		return results[0].Err != nil && brokertest.ClassOf(results[0].Err) == brokertest.Unreached
	})
	if err := way.Start(); err != nil {
		t.Fatal(err)
	}
	taken(t, p, msgs)
	r.once(stream, msgs...)
}

// The server has stored the messages and is killed before its answers have come. They are
// sent again and there once.
func TestKilledBeforeTheAnswer(t *testing.T) {
	t.Parallel()
	r := ownRig(t, natsserver.Options{})
	stream, way := r.stream(nil), r.proxy()
	p := r.publisher(natsbroker.PublisherConfig{Server: r.at(way.Listen), Subject: stream})
	msgs := brokertest.Orders(t, 100)
	brokertest.Publish(t, p, msgs[:1]...)
	heal := way.Swallow()
	results := published(t.Context(), p, msgs[1:])
	brokertest.Until(t, "all are there", func() bool { return r.mustLeft(stream) == len(msgs) })
	r.server.Kill()
	heal()
	brokertest.Wants(t, <-results, brokertest.Unavailable)
	if err := r.server.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	taken(t, p, msgs[1:])
	r.once(stream, msgs...)
}

// The link is cut in the middle of the answers: those that came count, the others are
// unknown and sent again.
func TestLinkCutMidAnswer(t *testing.T) {
	r := newRig(t)
	stream := r.stream(nil)
	before := goleak.IgnoreCurrent()
	way := r.proxy()
	p, err := natsbroker.NewPublisher(natsbroker.PublisherConfig{Server: r.at(way.Listen), Subject: stream})
	if err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
	heal := way.Cut(10000)
	msgs := brokertest.Orders(t, 200)
	// The client may report the cut before the answers that came with it. With 20 keys, the first
	// answers must have counted, or the next messages would not have been sent.
	for i := range msgs {
		msgs[i].Key = string(rune('a' + i%20))
	}
	results := p.Publish(t.Context(), msgs)
	lost := brokertest.Failed(results)
	if len(lost) == 0 || len(lost) == len(msgs) {
		t.Errorf("%d have failed, want a part", len(lost))
	}
	var again []outbox.Message
	for _, i := range lost {
		if got := brokertest.ClassOf(results[i].Err); got != brokertest.Unavailable && got != brokertest.Unreached { // it may not have left any more
			t.Errorf("message %d: %+v: %v", i, got, results[i].Err)
		}
		again = append(again, msgs[i])
	}
	heal()
	taken(t, p, again)
	if n := len(r.messages(stream)); n != 201 {
		t.Errorf("%d messages, want 201", n)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	brokertest.Wants(t, p.Publish(t.Context(), msgs[:1]), brokertest.Unreached, "closed")
	way.Stop()
	if err := brokertest.Leaks(before); err != nil {
		t.Error(err)
	}
}

// Acknowledgements are dropped, call after call. Each waits no longer than it may, and none
// takes room for ever.
func TestDroppedAcksMakeRoomAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, way := r.stream(nil), r.proxy()
	p := r.publisher(natsbroker.PublisherConfig{Server: r.at(way.Listen), Subject: stream, Window: 30, AckTimeout: 500 * time.Millisecond})
	brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
	heal := way.Swallow()
	// By the context's end, and then by the time for an acknowledgement; the window is full
	// each time, and more messages wait for room in it.
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		brokertest.Wants(t, p.Publish(ctx, brokertest.Orders(t, 50)), brokertest.TimedOut)
		cancel()
	}
	for i, result := range p.Publish(t.Context(), brokertest.Orders(t, 50)) {
		if result.Err == nil || !outbox.IsTimeout(result.Err) {
			t.Errorf("message %d: want a time-out: %v", i, result.Err)
		}
	}
	heal()
	msgs := brokertest.Orders(t, 100)
	taken(t, p, msgs)
}

// A server that hangs takes nothing, and nothing waits for it longer than its context.
func TestServerHangs(t *testing.T) {
	t.Parallel()
	r := ownRig(t, natsserver.Options{})
	stream := r.stream(nil)
	p, msgs := r.to(stream), brokertest.Orders(t, 30)
	for i := range msgs {
		msgs[i].Payload = slices.Repeat([]byte("x"), 500<<10) // more than the network keeps
	}
	brokertest.Publish(t, p, msgs[:1]...)
	if err := r.server.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	begun := time.Now()
	results := p.Publish(ctx, msgs[1:])
	if took := time.Since(begun); took > 10*time.Second {
		t.Errorf("it took %v", took)
	}
	if err := r.server.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	brokertest.Wants(t, results, brokertest.TimedOut)
	taken(t, p, msgs)
	r.once(stream, msgs...)
}
