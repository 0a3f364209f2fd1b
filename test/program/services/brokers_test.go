package services

import (
	"testing"

	"github.com/postrider/postrider/examples/orders/natsserver"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/rabbitserver"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// The whole system on each of the other brokers. At full size, every part but the order
// service is killed once while it has orders to deal with. Each order has every effect once;
// a mail may be sent again only if notification was killed between sending and recording.
func TestBrokers(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(testing.TB) (url string){
		"Kafka":    startKafka,
		"NATS":     startNATS,
		"RabbitMQ": startRabbit,
		"Redis":    startRedis,
	} {
		t.Run(name, func(t *testing.T) {
			if name == "NATS" || name == "RabbitMQ" {
				testsize.Matrix(t)
			}
			t.Parallel()
			each := testsize.Pick(2, 20)
			seed := testsize.Seed(t)
			c := newCampaign(t, seed, start(t))
			services := append([]string{fulfilmentService}, allServices...)
			parts := append([]string{theRelay}, services...)
			wishes := c.orders(seed, each*len(parts))
			orders := wishes[:0:0]
			for i, part := range parts {
				placed := c.placeAll(wishes[i*each : (i+1)*each])
				eventually(t, "the first of these orders arrives", func() error {
					now := c.catcher.Count()
					return programs.Unless(now > i*each, "%d mails", now)
				})
				if testsize.Full() {
					c.replace(part)
				}
				orders = append(orders, placed()...)
			}
			n := len(orders)
			eventually(t, "all orders are everywhere", func() error {
				fulfilled, mailed := len(c.fulfilments()), c.catcher.Count()
				counted, indexed := int(c.running[analyticsService].total().Orders), c.running[searchService].indexed()
				return programs.Unless(min(fulfilled, mailed, counted, indexed) >= n,
					"of %d orders %d are fulfilled, %d mailed, %d counted, %d indexed", n, fulfilled, mailed, counted, indexed)
			})
			for _, service := range services {
				eventually(t, service+" has handled everything", func() error {
					waiting, dead, err := c.broker.Depth(t.Context(), service)
					if err == nil {
						err = programs.Unless(waiting == 0 && dead == 0, "%d messages wait, %d are dead letters", waiting, dead)
					}
					return err
				})
			}
			for part, p := range c.running { // finishes what it has
				if part != analyticsService && part != searchService {
					p.Stop()
				}
			}
			c.checkFulfilments(orders)
			c.checkMails(orders, testsize.Pick(0, 1))
			c.running[analyticsService].checkAnalytics(orders)
			c.running[searchService].checkSearch(orders)
			c.running[analyticsService].Stop()
			c.running[searchService].Stop()
			if err := c.broker.Remove(t.Context(), services...); err != nil {
				t.Error(err)
			}
		})
	}
}

func startKafka(t testing.TB) string {
	s, err := kafkaserver.Start(kafkaserver.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return "kafka://" + s.Seeds()[0]
}

func startNATS(t testing.TB) string {
	s, err := natsserver.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Down)
	return s.URL()
}

func startRabbit(t testing.TB) string {
	s, err := rabbitserver.Start(t.Context(), rabbitserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s.URL()
}

func startRedis(t testing.TB) string {
	s := redisserver.ForTest(t, redisserver.Options{})
	return s.URL()
}
