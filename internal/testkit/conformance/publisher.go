package conformance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// Publisher tests implementations of outbox.Publisher. Bytes must arrive unchanged. Every
// message must have its own result. If the broker cannot accept a message, the error must be
// permanent, and the other messages must not be affected. Publish must return when its context
// ends.
func Publisher(t *testing.T, factory BrokerFactory) {
	runBrokerTests(t, factory, false, []brokerTest{
		{"any messages arrive as they were", publishAny},
		{"awkward messages arrive as they were", publishAwkward},
		{"one result for each message", publishCounts},
		{"a refused message harms no neighbour", publishRefused},
		{"an oversized message fails alone", publishOversized},
		{"large messages go in as many requests as they need", publishLarge},
		{"order per key", publishOrder},
		{"concurrent use", publishConcurrently},
		{"a context that has ended", publishEnded},
		{"a broker that is slow", publishSlowly},
		{"a broker that hangs", publishHanging},
		{"a picky destination", publishPicky},
		{"runs of one key", publishRuns},
	})
}

func publishAny(r *brokerRig) {
	c := r.consume(nil)
	want := map[uuid.UUID]outbox.Message{}
	generator := travelling()
	properties(r.t, 40, 1000, func(t *rapid.T) {
		msgs := rapid.SliceOfN(generator, 1, 5).Draw(t, "messages")
		r.arrive(t, c, msgs, want)
	})
	r.onlyThese(c, want)
}

func publishAwkward(r *brokerRig) {
	c := r.consume(nil)
	want := map[uuid.UUID]outbox.Message{}
	for _, m := range awkward() {
		m.NotBefore, m.Expires = time.Time{}, time.Time{}
		r.arrive(r.t, c, []outbox.Message{m}, want)
	}
	r.onlyThese(c, want)
}

// arrive publishes the messages, checks each result, and waits until the accepted messages
// arrive.
func (r *brokerRig) arrive(t failer, c *running, msgs []outbox.Message, want map[uuid.UUID]outbox.Message) {
	t.Helper()
	for i := range msgs {
		if msgs[i].ID == uuid.Nil {
			msgs[i].ID = newID(t)
		}
	}
	for i, result := range r.publish(t, context.Background(), msgs) {
		m := msgs[i]
		if r.Refuses != nil && r.Refuses(m) || r.MaxBytes > 0 && len(m.Payload) > r.MaxBytes {
			permanent(t, result.Err, m)
			continue
		}
		if result.Err != nil {
			t.Fatalf("message %d, %+v: %v", i, m, result.Err)
		}
		want[m.ID] = m
		var got outbox.Message
		deadline := time.Now().Add(brokerPatience)
		for arrived := false; !arrived; got, arrived = c.find(m.ID) {
			if time.Now().After(deadline) {
				t.Fatalf("message %d was acknowledged but did not arrive within %v: %+v", i, brokerPatience, m)
			}
			time.Sleep(time.Millisecond)
		}
		if diff := differArrived(m, got); diff != "" {
			t.Fatalf("a message came changed (-want +got):\n%s", diff)
		}
	}
}

// permanent checks that the error is permanent and has a text.
func permanent(t failer, err error, m outbox.Message) {
	t.Helper()
	if err == nil {
		t.Fatalf("a message that the broker cannot take was acknowledged: %+v", m)
	}
	if outbox.ClassOf(err) != outbox.ClassPermanent {
		t.Fatalf("a message that the broker cannot take is %v, want permanent: %v", outbox.ClassOf(err), err)
	}
	if err.Error() == "" {
		t.Fatalf("the refusal has no text")
	}
}

// onlyThese checks that only acknowledged messages arrived.
func (r *brokerRig) onlyThese(c *running, want map[uuid.UUID]outbox.Message) {
	r.t.Helper()
	r.nothingLeft()
	if len(want) == 0 {
		r.t.Fatalf("the broker took nothing at all")
	}
	for id := range c.times() {
		if _, ok := want[id]; !ok {
			r.t.Fatalf("message %v arrived although it was refused", id)
		}
	}
}

func publishCounts(r *brokerRig) {
	r.publish(r.t, r.t.Context(), nil)
	r.publish(r.t, r.t.Context(), []outbox.Message{})
	c := r.consume(nil)
	var all []outbox.Message
	for _, n := range []int{1, 2, 9, 10, 11, 99} {
		msgs := r.texts(n)
		r.send(msgs...)
		all = append(all, msgs...)
	}
	r.nothingLeft()
	exactlyOnce(r.t, all, c)
}

func publishRefused(r *brokerRig) {
	if r.Refuses == nil {
		return // the broker accepts everything
	}
	c := r.consume(nil)
	msgs := r.texts(25)
	var good []outbox.Message
	for i := range msgs {
		if i%8 == 3 {
			msgs[i].Payload = []byte{'{', 0, 0xff, '}'}
			if !r.Refuses(msgs[i]) {
				r.t.Fatalf("the harness does not refuse %q", msgs[i].Payload)
			}
		} else {
			good = append(good, msgs[i])
		}
	}
	for i, result := range r.publish(r.t, r.t.Context(), msgs) {
		if i%8 == 3 {
			permanent(r.t, result.Err, msgs[i])
		} else if result.Err != nil {
			r.t.Fatalf("message %d suffered from its neighbour: %v", i, result.Err)
		}
	}
	r.nothingLeft()
	exactlyOnce(r.t, good, c)
}

func publishOversized(r *brokerRig) {
	if r.MaxBytes == 0 {
		return // the broker accepts everything
	}
	c := r.consume(nil)
	msgs := r.texts(50)
	msgs[17].Payload = bytes.Repeat([]byte("x"), r.MaxBytes+1)
	for i, result := range r.publish(r.t, r.t.Context(), msgs) {
		if i == 17 {
			permanent(r.t, result.Err, outbox.Message{ID: msgs[i].ID})
		} else if result.Err != nil {
			r.t.Fatalf("message %d suffered from its neighbour: %v", i, result.Err)
		}
	}
	r.nothingLeft()
	exactlyOnce(r.t, append(msgs[:17:17], msgs[18:]...), c)
}

func publishLarge(r *brokerRig) {
	c := r.consume(nil)
	msgs := r.texts(12)
	for i := range msgs {
		msgs[i].Payload = bytes.Repeat([]byte{'a' + byte(i)}, 200<<10)
	}
	r.send(msgs...)
	r.nothingLeft()
	exactlyOnce(r.t, msgs, c)
	for _, m := range msgs {
		if got, _ := c.find(m.ID); !bytes.Equal(m.Payload, got.Payload) {
			r.t.Fatalf("a payload of %d bytes came changed", len(m.Payload))
		}
	}
}

// publishOrder publishes several messages of each key in one call, several times.
func publishOrder(r *brokerRig) {
	if !r.OrderPerKey {
		return // the broker promises no order
	}
	const keys, rounds, each = 3, 4, 3
	var all []outbox.Message
	for round := range rounds {
		msgs := r.texts(keys * each)
		for i := range msgs {
			msgs[i].Key = fmt.Sprintf("key %d", i%keys) // with a space, since not every broker accepts that unchanged
			msgs[i].Payload = fmt.Appendf(nil, `%d`, round*each+i/keys)
		}
		r.send(msgs...)
		all = append(all, msgs...)
	}
	c := r.consume(nil)
	r.nothingLeft()
	exactlyOnce(r.t, all, c)
	next := map[string]int{}
	for _, m := range c.handled {
		if string(m.Payload) != fmt.Sprint(next[m.Key]) {
			r.t.Fatalf("%s: number %s came when %d was due", m.Key, m.Payload, next[m.Key])
		}
		next[m.Key]++
	}
}

func publishConcurrently(r *brokerRig) {
	c := r.consume(nil)
	var all []outbox.Message
	var wg sync.WaitGroup
	for range 8 {
		msgs := r.texts(23)
		all = append(all, msgs...)
		wg.Go(func() {
			for i, result := range r.Publisher.Publish(context.Background(), msgs) {
				if result.Err != nil {
					r.t.Errorf("message %d: %v", i, result.Err)
				}
			}
		})
	}
	wg.Wait()
	r.nothingLeft()
	exactlyOnce(r.t, all, c)
}

func publishEnded(r *brokerRig) {
	ctx, cancel := context.WithCancel(r.t.Context())
	cancel()
	for i, result := range r.publish(r.t, ctx, r.texts(25)) {
		unavailable(r.t, i, result, context.Canceled)
	}
	if n := r.left(); n != 0 {
		r.t.Fatalf("%d messages were sent although the context had ended before", n)
	}
}

func publishHanging(r *brokerRig) {
	if r.Hang == nil {
		return // the broker cannot be made to hang
	}
	r.send(r.texts(1)...) // opens the connections and looks up the names
	resume := r.Hang()
	defer resume()
	for name, end := range map[string]func(context.Context) (context.Context, context.CancelFunc, error){
		"cancelled": func(ctx context.Context) (context.Context, context.CancelFunc, error) {
			ctx, cancel := context.WithCancel(ctx)
			time.AfterFunc(100*time.Millisecond, cancel)
			return ctx, cancel, context.Canceled
		},
		"deadline": func(ctx context.Context) (context.Context, context.CancelFunc, error) {
			ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			return ctx, cancel, context.DeadlineExceeded
		},
	} {
		ctx, cancel, reason := end(r.t.Context())
		started := time.Now()
		results := r.publish(r.t, ctx, r.texts(25))
		cancel()
		if took := time.Since(started); took > 5*time.Second {
			r.t.Fatalf("%s: Publish returned %v after its context ended", name, took)
		}
		for i, result := range results {
			unavailable(r.t, i, result, reason)
		}
	}
}

func unavailable(t failer, i int, result outbox.Result, reason error) {
	t.Helper()
	if result.Err == nil {
		t.Fatalf("message %d counts as acknowledged", i)
	}
	if outbox.ClassOf(result.Err) != outbox.ClassUnavailable {
		t.Fatalf("message %d is %v, want unavailable: %v", i, outbox.ClassOf(result.Err), result.Err)
	}
	if errors.Is(reason, context.DeadlineExceeded) && !outbox.IsTimeout(result.Err) {
		t.Fatalf("message %d: the deadline has passed, and that is no time-out: %v", i, result.Err)
	}
}

// publishPicky has the destination refuse one message, without a reason. The error must neither
// fail the message at once nor deny that it was tried. The other messages must get through, and
// so must this one in the end.
func publishPicky(r *brokerRig) {
	if r.Picky == nil {
		return // the broker cannot be made picky
	}
	const word = "unwelcome"
	msgs := r.texts(4)
	bad := msgs[1:2]
	bad[0].Type = word
	through := func(m outbox.Message) {
		r.until("a message gets through", func() bool { return r.publish(r.t, r.t.Context(), []outbox.Message{m})[0].Err == nil })
	}
	through(msgs[0]) // opens the connections and looks up the names
	end := r.Picky(word)
	defer end()
	for _, good := range msgs[2:] {
		patience := 100 * time.Millisecond // a client may try again by itself until its context ends
		r.until("the refused message is tried", func() bool {
			ctx, cancel := context.WithTimeout(r.t.Context(), patience)
			defer cancel()
			patience *= 2
			err := r.publish(r.t, ctx, bad)[0].Err
			if err == nil || outbox.ClassOf(err) == outbox.ClassPermanent {
				r.t.Fatalf("the result of a message that was refused without a reason: %v", err)
			}
			return !outbox.IsUnsent(err)
		})
		through(good)
	}
	end()
	through(bad[0])
	c := r.consume(nil)
	r.nothingLeft()
	for i, m := range msgs {
		if _, arrived := c.find(m.ID); !arrived {
			r.t.Fatalf("message %d was acknowledged but did not arrive", i)
		}
	}
}

// publishSlowly publishes to a broker that answers late. A late answer is no error, and no reason to
// send a message again. A publisher with a limit on calls gets more calls than it allows.
func publishSlowly(r *brokerRig) {
	if r.Slow == nil {
		return // the broker cannot be made slow
	}
	late := time.Duration(testsize.Pick(100, 4000)) * time.Millisecond // the client of Redis waits 5 s
	calls, each := 2, 5
	if limiter, ok := wrap.As[outbox.CallLimiter](r.Publisher); ok {
		places, _ := limiter.CallLimits(calls)
		calls, each = 3*places, 1
	}
	all := r.texts(1 + calls*each)
	r.send(all[0]) // opens the connections and looks up the names
	began := time.Now()
	end := r.Slow(late)
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*brokerPatience)
	defer cancel()
	var running sync.WaitGroup
	for call := range calls {
		running.Go(func() {
			for _, result := range r.Publisher.Publish(ctx, all[1+call*each:][:each]) {
				if result.Err != nil {
					r.t.Errorf("call %d, after %v: %v", call, time.Since(began), result.Err)
				}
			}
		})
	}
	running.Wait()
	took := time.Since(began)
	end()
	if r.t.Failed() {
		return
	}
	if took < late {
		r.t.Fatalf("Publish returned after %v, but the broker needs %v for an answer", took, late)
	}
	c := r.consume(nil)
	r.nothingLeft()
	exactlyOnce(r.t, all, c)
}
