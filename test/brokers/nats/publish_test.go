package nats_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// What a message looks like to other programs.
func TestHeaders(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	m := brokertest.Orders(t, 1)[0]
	m.Headers = map[string]string{"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "tracestate": "x=y", "baggage": "a=1"}
	results := r.publisher(natsbroker.PublisherConfig{Subject: stream + ".{type}", Stream: stream}).Publish(t.Context(), []outbox.Message{m})
	if results[0].Err != nil || results[0].BrokerID != stream+"/1" {
		t.Errorf("%+v", results[0])
	}
	got := r.messages(stream)[0]
	if got.Subject != stream+".order.created" || !bytes.Equal(got.Data, m.Payload) {
		t.Errorf("%s: %s", got.Subject, got.Data)
	}
	want := map[string][]string{
		"postrider-id": {m.ID.String()}, "postrider-topic": {m.Topic}, "postrider-key": {m.Key}, "EventType": {m.Type}, "content-type": {m.ContentType},
		"traceparent": {m.Headers["traceparent"]}, "tracestate": {"x=y"}, "baggage": {"a=1"},
		"Nats-Msg-Id": {fmt.Sprintf("%s/%.8x", m.ID, sha256.Sum256([]byte(got.Subject)))}, "Nats-Expected-Stream": {stream},
	}
	if !maps.EqualFunc(want, map[string][]string(got.Header), slices.Equal) {
		t.Errorf("headers %v, want %v", got.Header, want)
	}
}

// What is sent again is there once; what an operator sends again is there again.
func TestDeduplication(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	p, msgs := r.to(stream), brokertest.Orders(t, 10)
	brokertest.Publish(t, p, msgs...)
	brokertest.Publish(t, p, msgs...)
	r.once(stream, msgs...)
	for i := range msgs {
		msgs[i].Replay = 7
	}
	brokertest.Publish(t, p, msgs...)
	brokertest.Publish(t, p, msgs...)
	if n := len(r.messages(stream)); n != 20 {
		t.Errorf("%d messages, want each twice", n)
	}
}

// JetStream deduplicates per stream. Yet each of its subjects gets each message and each replay, once.
func TestSubjectsOfOneStream(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, msgs := r.stream(nil), brokertest.Orders(t, 5)
	long := stream + "." + strings.Repeat("é", 1900)
	subjects := []string{stream, stream + ".mail", stream + ".Mail", stream + ".{type}", long + "a", long + "b"}
	for round, replay := range []int64{0, 1, 11} {
		for i := range msgs {
			msgs[i].Replay = replay
		}
		for _, subject := range subjects {
			brokertest.Publish(t, r.to(subject), msgs...)
			brokertest.Publish(t, r.to(subject), msgs...) // as the next relay does after a crash
		}
		copies := map[[2]string]int{}
		for _, m := range r.messages(stream) {
			copies[[2]string{m.Subject, m.Header.Get("postrider-id")}]++
		}
		for _, subject := range subjects {
			for _, m := range msgs {
				if n := copies[[2]string{strings.Replace(subject, "{type}", m.Type, 1), m.ID.String()}]; n != round+1 {
					t.Fatalf("replay %d: subject %.60s has message %s %d times, want %d", replay, subject, m.ID, n, round+1)
				}
			}
		}
	}
}

// A message that is too large for the server, or for the stream, or that has too many
// headers, fails alone.
func TestOversizedMessageFailsAlone(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(func(cfg *jetstream.StreamConfig) { cfg.MaxMsgSize = 200 << 10 })
	msgs := brokertest.Orders(t, 50)
	msgs[11].Payload = bytes.Repeat([]byte("x"), 12<<20)
	msgs[12].Payload = bytes.Repeat([]byte("x"), 201<<10)
	msgs[13].Payload = bytes.Repeat([]byte("x"), 199<<10) // just fits
	msgs[14].Headers = map[string]string{"long": strings.Repeat("x", 65<<10)}
	results := r.to(stream).Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{11, 12, 14}) {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[11:12], brokertest.Invalid, "max_payload", "1048576")
	brokertest.Wants(t, results[12:13], brokertest.Permanent, "exceeds maximum")
	brokertest.Wants(t, results[14:15], brokertest.Permanent, "header")
	r.once(stream, slices.Concat(msgs[:11], msgs[13:14], msgs[15:])...)
}

// Of a hundred one goes to a subject that no stream takes, another to one of a stream
// that is not meant.
func TestUnknownSubjectLosesOnlyItself(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, other := r.stream(nil), r.stream(nil)
	msgs := brokertest.Orders(t, 100)
	for i := range msgs {
		msgs[i].Topic = stream
	}
	msgs[42].Topic, msgs[77].Topic = r.name("gone"), other
	results := r.publisher(natsbroker.PublisherConfig{Subject: "{topic}", Stream: stream}).Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{42, 77}) {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[42:43], brokertest.Permanent, "no stream captures this subject")
	brokertest.Wants(t, results[77:78], brokertest.Permanent, "expected stream does not match")
	r.once(stream, slices.Concat(msgs[:42], msgs[43:77], msgs[78:])...)
	r.once(other)
}

// A fixed subject without a stream is nobody's message's fault: somebody makes it, and
// everything goes on.
func TestMissingStream(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	subject, other := r.name("orders"), r.stream(nil)
	p, msgs := r.to(subject), brokertest.Orders(t, 3)
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.Halted, "no stream captures this subject", subject)
	brokertest.Wants(t, r.publisher(natsbroker.PublisherConfig{Subject: other, Stream: subject}).Publish(t.Context(), msgs), brokertest.Halted, "expected stream")
	derived := r.publisher(natsbroker.PublisherConfig{Subject: subject + ".{key}", Stream: subject})
	brokertest.Wants(t, derived.Publish(t.Context(), msgs), brokertest.Halted, "there is no stream")
	r.create(streamConfig(subject, subject))
	brokertest.Wants(t, derived.Publish(t.Context(), msgs), brokertest.Permanent, "no stream captures this subject")
	brokertest.Publish(t, p, msgs...)
	r.once(subject, msgs...)
	r.delete(subject)
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.Halted, "no stream captures this subject")
}

// What a message lacks for the subject, or has too much, is its own fault.
func TestSubjectOfTheMessage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	keys := []string{"", "a b", "*", ">", "a..b", ".a", "a.", "a\tb", "a\rb\n", "\x7f", strings.Repeat("x", 4000), "é🐎", "a.b", `"'\`, "$x/y"}
	const bad = 11
	msgs := brokertest.Orders(t, len(keys))
	for i := range msgs {
		msgs[i].Key = keys[i]
	}
	p := r.publisher(natsbroker.PublisherConfig{Subject: stream + ".{key}"})
	results := p.Publish(t.Context(), msgs)
	brokertest.Wants(t, results[:bad], brokertest.Invalid)
	if got := brokertest.Failed(results); len(got) != bad {
		t.Fatalf("%v failed: %v", got, results[got[len(got)-1]].Err)
	}
	stored := r.messages(stream)
	if len(stored) != len(msgs)-bad {
		t.Fatalf("the stream has %d of %d messages", len(stored), len(msgs)-bad)
	}
	for i, m := range stored {
		if want := stream + "." + keys[bad+i]; m.Subject != want || p.Destination(&msgs[bad+i]) != want {
			t.Errorf("subject %q, want %q", m.Subject, want)
		}
	}
}

// A message must not give orders to the server, or answer a client's request.
func TestMessageNamesNoCommand(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	brokertest.Publish(t, r.to(stream), brokertest.Orders(t, 3)...)
	topics := []string{"$JS.API.STREAM.PURGE." + stream, "$SYS.REQ.SERVER.PING", "_INBOX.x", "_R_.x", stream}
	msgs := brokertest.Orders(t, len(topics))
	for i := range msgs {
		msgs[i].Topic = topics[i]
	}
	results := r.to("{topic}").Publish(t.Context(), msgs)
	brokertest.Wants(t, results[:len(topics)-1], brokertest.Invalid, "reserved for the broker's own use")
	if last := results[len(topics)-1].Err; last != nil {
		t.Errorf("an ordinary subject: %v", last)
	}
	if n := len(r.messages(stream)); n != 4 {
		t.Errorf("%d messages are in the stream, want 4", n)
	}
}

// A key's later messages wait for one that is to be tried again: the stream is full.
func TestStreamIsFull(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(func(cfg *jetstream.StreamConfig) { cfg.MaxMsgs, cfg.Discard = 3, jetstream.DiscardNew })
	msgs := brokertest.Orders(t, 8)
	for i := range msgs {
		msgs[i].Key = fmt.Sprint(i % 2)
	}
	p := r.to(stream)
	results := p.Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{3, 4, 5, 6, 7}) {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[3:5], brokertest.Halted, "maximum messages exceeded")
	brokertest.Wants(t, results[5:], brokertest.ShutOut, "same key", "maximum messages exceeded")
	s, err := r.js.Stream(t.Context(), stream)
	if err == nil {
		err = s.Purge(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, msgs[3:6]...)
	r.once(stream, msgs[3:6]...)
}

// More messages than the window has room for, of several calls at the same time.
func TestManyMessages(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(nil)
	msgs := brokertest.Orders(t, 2000)
	for i := range msgs {
		msgs[i].Key = ""
	}
	p := r.publisher(natsbroker.PublisherConfig{Subject: stream, Window: 7})
	results := make(chan []outbox.Result)
	for part := range slices.Chunk(msgs, 500) {
		go func() { results <- p.Publish(t.Context(), part) }()
	}
	for range 4 {
		if got := brokertest.Failed(<-results); len(got) > 0 {
			t.Errorf("%d have failed", len(got))
		}
	}
	r.once(stream, msgs...)
}
