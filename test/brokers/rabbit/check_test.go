package rabbit_test

import (
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Whether messages can be published is told without publishing one, and to a user who may
// do no more than that.
func TestCheck(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	exchange, queue, gone := r.exchange(amqp.ExchangeFanout), r.queue(classic), r.name("gone")
	s := r.at(r.server.Addr())
	user := r.user(exchange, "")
	s.User, s.Password = user, func() (string, error) { return user, nil }
	to := func(exchange, key string, unrouted bool) *rabbitbroker.Publisher {
		return r.publisher(rabbitbroker.PublisherConfig{Server: s, Exchange: exchange, RoutingKey: key, Unrouted: unrouted})
	}
	for _, p := range []*rabbitbroker.Publisher{to(exchange, "", false), to("", queue, false), to("", queue, true)} {
		if found := brokertest.Check(t, p); found.Partly || found.Unknown != "" || len(found.Warnings) > 0 {
			t.Errorf("%+v", found)
		}
	}
	for _, p := range []*rabbitbroker.Publisher{to("{topic}", "", false), to("", "{topic}", false)} {
		if found := brokertest.Check(t, p); !found.Partly {
			t.Errorf("%+v", found)
		}
	}
	brokertest.CheckFails(t, to(gone, "", false), brokertest.Halted, gone)
	brokertest.CheckFails(t, to("", gone, false), brokertest.Halted, gone)
	s.Addrs = []string{brokertest.ClosedAddr(t)}
	brokertest.CheckFails(t, to(exchange, "", false), brokertest.Unavailable, "refused")
}

// Where messages that no queue takes count as sent, it is told that they are dropped.
func TestCheckWarnsWhereMessagesAreDropped(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	gone := r.name("gone")
	p := r.publisher(rabbitbroker.PublisherConfig{RoutingKey: gone, Unrouted: true})
	if found := brokertest.Check(t, p); len(found.Warnings) != 1 || !strings.Contains(found.Warnings[0].Problem, "messages are dropped while queue") {
		t.Errorf("%+v", found)
	}
	p = r.publisher(rabbitbroker.PublisherConfig{Exchange: r.exchange(amqp.ExchangeFanout), Unrouted: true})
	if found := brokertest.Check(t, p); len(found.Warnings) > 0 || !strings.Contains(found.Unknown, "whether a queue is bound") {
		t.Errorf("%+v", found)
	}
}
