package redis_test

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/redisserver"
)

func TestConsumers(t *testing.T) {
	brokertest.Consumers(t, func(t testing.TB, own bool) *brokertest.Stream {
		if own {
			return ownRig(t, redisserver.Options{}).shared()
		}
		return newRig(t).shared()
	})
}

// shared is a new stream for the tests that several brokers share.
func (r *rig) shared() *brokertest.Stream {
	name := r.stream()
	return &brokertest.Stream{
		Name: name, Addr: r.server.Addr(), Publisher: r.to(name), Dead: name + ":dead",
		Consumer: func(s brokertest.Settings) inbox.Consumer {
			client := r.clientAs(cmp.Or(s.Password, r.server.Password()), cmp.Or(s.Addr, r.server.Addr()))
			return r.consumer(redisbroker.ConsumerConfig{
				Client: client, Stream: name, Handlers: s.Handlers, Prefetch: s.Prefetch, MaxDeliveries: s.MaxDeliveries,
				ClaimTimeout: s.ClaimTimeout, RetryInitial: s.RetryInitial, StopTimeout: s.StopTimeout, Logger: s.Logger,
			})
		},
		Left:   func() (int, error) { return r.left(r.t.Context(), name) },
		Held:   func() int { return r.held(name) },
		Server: r.server, Denied: "WRONGPASS", Resumes: true,
		Refuse: func() (mend func()) {
			r.do("set", name+":dead", "no stream")
			return func() { r.do("del", name+":dead") }
		},
		Read: func(stream string) (all []map[string]string) {
			for _, e := range r.entries(stream) {
				headers := map[string]string{"postrider-source-id": e.ID}
				for name, value := range e.Values {
					headers[name] = fmt.Sprint(value)
				}
				all = append(all, headers)
			}
			return all
		},
		Put: func(stream string, headers map[string]string) {
			if err := r.admin.XAdd(r.t.Context(), &redis.XAddArgs{Stream: stream, Values: headers}).Err(); err != nil {
				r.t.Fatal(err)
			}
		},
	}
}
