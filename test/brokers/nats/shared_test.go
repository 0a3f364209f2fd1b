package nats_test

import (
	"cmp"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/natsserver"
)

func TestConsumers(t *testing.T) {
	brokertest.Consumers(t, func(t testing.TB, own bool) *brokertest.Stream {
		if own {
			r := ownRig(t, natsserver.Options{})
			return r.shared(r.stream(nil))
		}
		r := newRig(t)
		return r.shared(r.stream(nil))
	})
}

// shared is a stream for the tests that several brokers share.
func (r *rig) shared(name string) *brokertest.Stream {
	return &brokertest.Stream{
		Name: name, Addr: r.server.Addr(), Publisher: r.to(name), Dead: name + "-dead",
		Consumer: func(s brokertest.Settings) inbox.Consumer {
			server := r.at(cmp.Or(s.Addr, r.server.Addr()))
			if s.Password != "" {
				server.URLs = strings.Replace(server.URLs, r.server.Password(), s.Password, 1)
			}
			return r.consumer(natsbroker.ConsumerConfig{
				Server: server, Stream: name, Handlers: s.Handlers, Prefetch: s.Prefetch, MaxDeliveries: s.MaxDeliveries,
				ClaimTimeout: s.ClaimTimeout, RetryInitial: s.RetryInitial, StopTimeout: s.StopTimeout, Logger: s.Logger,
			})
		},
		Left:   func() (int, error) { return r.left(r.t.Context(), name) },
		Held:   func() int { return r.held(name) },
		Server: r.server, Denied: "Authorization Violation",
		Refuse: func() (mend func()) {
			r.delete(name + "-dead")
			return func() { r.create(streamConfig(name+"-dead", "dead."+name)) }
		},
		Read: func(stream string) (all []map[string]string) {
			for _, m := range r.messages(stream) {
				headers := map[string]string{"payload": string(m.Data), "postrider-source-subject": m.Subject, "postrider-source-sequence": strconv.FormatUint(m.Sequence, 10)}
				for name := range m.Header {
					if !strings.HasPrefix(name, "Nats-") {
						headers[name] = m.Header.Get(name)
					}
				}
				all = append(all, headers)
			}
			return all
		},
		Put: func(subject string, headers map[string]string) {
			m := &nats.Msg{Subject: subject, Header: nats.Header{}, Data: []byte(headers["payload"])}
			for name, value := range headers {
				if name != "payload" {
					m.Header.Set(name, value)
				}
			}
			if _, err := r.js.PublishMsg(r.t.Context(), m); err != nil {
				r.t.Fatal(err)
			}
		},
	}
}
