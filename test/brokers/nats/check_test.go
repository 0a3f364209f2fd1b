package nats_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/natsserver"
)

// A stream that keeps messages for its consumers alone drops them while it has none.
func TestCheckWarnsOfAStreamWithoutConsumers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream(func(cfg *jetstream.StreamConfig) { cfg.Retention = jetstream.InterestPolicy })
	fixed := r.to(stream)
	derived := r.publisher(natsbroker.PublisherConfig{Subject: stream + ".{topic}", Stream: stream})
	for _, p := range []*natsbroker.Publisher{fixed, derived} {
		found := brokertest.Check(t, p)
		if len(found.Warnings) != 1 || !strings.Contains(found.Warnings[0].Problem, "messages are dropped until a consumer subscribes") || found.Partly != (p == derived) {
			t.Errorf("%+v", found)
		}
	}
	brokertest.Publish(t, fixed, brokertest.Orders(t, 1)...)
	if n := len(r.messages(stream)); n != 0 {
		t.Errorf("%d messages were kept: the warning is wrong", n)
	}
	consumer := func(filters ...string) {
		t.Helper()
		if _, err := r.js.CreateConsumer(t.Context(), stream, jetstream.ConsumerConfig{Durable: r.name("group"), FilterSubjects: filters}); err != nil {
			t.Fatal(err)
		}
	}
	consumer(stream + ".>")
	consumer(stream+".new", stream+".*.eu")
	for subject, dropped := range map[string]bool{stream: true, stream + ".old": false} {
		if found := brokertest.Check(t, r.to(subject)); len(found.Warnings) > 0 != dropped {
			t.Errorf("%s with consumers of other subjects: %+v", subject, found)
		}
	}
	brokertest.Publish(t, fixed, brokertest.Orders(t, 1)...)
	if n := len(r.messages(stream)); n != 0 {
		t.Errorf("%d messages were kept that no consumer takes", n)
	}
	consumer()
	if found := brokertest.Check(t, fixed); len(found.Warnings) > 0 || found.Unknown != "" {
		t.Errorf("with a consumer: %+v", found)
	}
	brokertest.Publish(t, fixed, brokertest.Orders(t, 1)...)
	if n := len(r.messages(stream)); n != 1 {
		t.Errorf("%d messages are kept", n)
	}
}

// A subject with a placeholder may reach several streams, although the URL names none.
func TestCheckFindsTheStreamsOfAPlaceholder(t *testing.T) {
	t.Parallel()
	r := ownRig(t, natsserver.Options{})
	for name, subject := range map[string]string{"EU": "shop.eu.>", "US": "shop.us.*", "READ": "shop.read.>", "OTHER": "other"} {
		r.create(jetstream.StreamConfig{Name: name, Subjects: []string{subject}, Retention: jetstream.InterestPolicy})
	}
	r.create(jetstream.StreamConfig{Name: "KEEPS", Subjects: []string{"shop.keeps.>"}})
	if _, err := r.js.CreateConsumer(t.Context(), "READ", jetstream.ConsumerConfig{Durable: "group"}); err != nil {
		t.Fatal(err)
	}
	for subject, want := range map[string]string{
		"{topic}": "EU OTHER US", "shop.{topic}": "EU US", "shop.eu.v1-{type}.{key}": "EU", "shop.keeps.{topic}": "", "none.{topic}": "",
	} {
		var streams []string
		for _, w := range brokertest.Check(t, r.to(subject)).Warnings {
			streams = append(streams, strings.TrimPrefix(w.Mend, "nats consumer add "))
			if !strings.HasPrefix(w.Problem, "if they reach this stream") || !strings.Contains(w.Problem, "?stream=") {
				t.Errorf("%s: the warning takes the stream for certain: %s", subject, w.Problem)
			}
		}
		if slices.Sort(streams); strings.Join(streams, " ") != want {
			t.Errorf("%s: warnings of %q, want %q", subject, streams, want)
		}
	}
}

// What keeps messages from being published is told without publishing one.
func TestCheckFindsWhatIsMissing(t *testing.T) {
	t.Parallel()
	r := ownRig(t, natsserver.Options{})
	stream := r.stream(nil)
	if found := brokertest.Check(t, r.to("{topic}")); !found.Partly || len(found.Warnings) > 0 {
		t.Errorf("%+v", found)
	}
	brokertest.CheckFails(t, r.publisher(natsbroker.PublisherConfig{Subject: "gone"}), brokertest.Halted, "no stream captures this subject")
	brokertest.CheckFails(t, r.publisher(natsbroker.PublisherConfig{Subject: stream, Stream: "other"}), brokertest.Halted, stream, "other")
	brokertest.CheckFails(t, r.publisher(natsbroker.PublisherConfig{Subject: "{topic}", Stream: "other"}), brokertest.Halted, "other", "stream not found")
	if n := len(r.messages(stream)); n != 0 {
		t.Errorf("%d messages were published", n)
	}
	p := r.to(stream)
	r.server.Kill()
	if _, err := p.Check(t.Context()); err == nil || outbox.ClassOf(err) != outbox.ClassUnavailable {
		t.Errorf("the server is gone: %v", err)
	}
}

// A publisher's documented rights do not tell what a stream keeps. That is no fault.
func TestCheckWithoutTheRightToLook(t *testing.T) {
	t.Parallel()
	const users = `{ user: relay, password: secret, permissions: { publish: [orders, "$JS.API.STREAM.NAMES"], subscribe: "_INBOX.>" } }
		{ user: strict, password: secret, permissions: { publish: orders, subscribe: "_INBOX.>" } }`
	r := ownRig(t, natsserver.Options{Users: users})
	r.create(jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}, Retention: jetstream.InterestPolicy})
	for user, denied := range map[string]string{"relay": "$JS.API.STREAM.INFO.ORDERS", "strict": "$JS.API.STREAM.NAMES"} {
		p := r.open("nats://" + user + ":secret@" + r.server.Addr() + "/orders")
		if found := brokertest.Check(t, p); !strings.Contains(found.Unknown, denied) || len(found.Warnings) > 0 {
			t.Errorf("%s: %+v", user, found)
		}
		brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
	}
}
