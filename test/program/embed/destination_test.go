package embed_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/program"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
	"github.com/postrider/postrider/tracing"
)

// Two embedded relays serve a route. One was given a URL, and the other one a client.
func TestEmbeddedRouteIsGuardedAgainstARelayThatPrints(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	address := redisserver.ForTest(t, redisserver.Options{}).Addr()
	byURL, closePublisher, err := redisbroker.OpenPublisher("redis://" + address + "/0?stream=orders")
	must(t, err)
	t.Cleanup(func() { _ = closePublisher() })
	client := redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1, ContextTimeoutEnabled: true})
	t.Cleanup(func() { _ = client.Close() })
	byClient, err := redisbroker.NewPublisher(redisbroker.PublisherConfig{Client: client, Stream: "orders"})
	must(t, err)
	for _, p := range []outbox.Publisher{byURL, tracing.Publisher(byClient, tracing.Config{})} {
		r, err := pgrelay.New(s.pool, "", relay.Config{Logger: quiet, Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: p}}})
		must(t, err)
		runRelay(t, r)
	}

	var status admin.Status
	programs.Eventually(t, "both relays report their destination", nil, func() error {
		status, err = admin.New(pgstore.NewAdmin(s.pool, "")).Status(t.Context(), admin.StatusOptions{})
		var reported []string
		if route := status.Route("orders"); route != nil {
			for _, traffic := range route.Traffic {
				reported = append(reported, traffic.To)
			}
		}
		slices.Sort(reported)
		want := []string{"redis:///?stream=orders", "redis://" + address + "/0?stream=orders"}
		return errors.Join(err, programs.Unless(slices.Equal(reported, want), "%q", reported))
	})
	for _, finding := range status.Findings(time.Minute) {
		if finding.Kind == admin.KindMixed {
			t.Errorf("status says: %s", finding.Text)
		}
	}

	printing, err := settings("stdout:", "database: "+s.url)
	must(t, err)
	var refusal programs.Output
	go func() { fmt.Fprint(&refusal, program.Run(t.Context(), printing, program.Options{Logger: quiet})) }()
	has(t, &refusal, "route orders sends to redis://")
}
