package cli_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/natsserver"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// brokers are those whose destinations are URLs: each returns where to send to, by
// the message's topic, which is "orders", and what consumes that.
var brokers = map[string]func(t *testing.T) (to string, consumer inbox.Consumer){
	"kafka": func(t *testing.T) (string, inbox.Consumer) {
		server, err := kafkaserver.Start(kafkaserver.Config{Options: []kfake.Opt{kfake.SeedTopics(3, "orders")}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		at := "kafka://" + strings.Join(server.Seeds(), ",") + "/"
		c, end, err := kafkabroker.OpenConsumer(at+"orders?group=mail", kafkabroker.ConsumerConfig{})
		return at + "{topic}", opened(t, c, end, err)
	},
	"nats": func(t *testing.T) (string, inbox.Consumer) {
		server := startNATS(t)
		if err := server.Stream(t.Context(), "ORDERS", "shop.>"); err != nil {
			t.Fatal(err)
		}
		c, end, err := natsbroker.OpenConsumer(server.URL()+"?stream=ORDERS&group=mail", natsbroker.ConsumerConfig{})
		return server.URL() + "/shop.{topic}?stream=ORDERS", opened(t, c, end, err)
	},
	"redis": func(t *testing.T) (string, inbox.Consumer) {
		server := redisserver.ForTest(t, redisserver.Options{})
		c, end, err := redisbroker.OpenConsumer(server.URL()+"?stream=of-orders&group=mail", redisbroker.ConsumerConfig{})
		return server.URL() + "?stream=of-{topic}", opened(t, c, end, err)
	},
}

// startNATS starts a server that ends with the test. TestMain removes its program.
func startNATS(t *testing.T) *natsserver.Server {
	t.Helper()
	server, err := natsserver.Start(t.Context(), natsserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	return server
}

func opened(t *testing.T, c inbox.Consumer, end func() error, err error) inbox.Consumer {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := end(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// A relay sends to each broker by its URL alone.
func TestRelayToBrokers(t *testing.T) {
	for name, start := range brokers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to, consumer := start(t)
			s := openShop(t, migratedPostgres(t))
			s.enqueue(50)
			p := s.world().start(t, "relay", "--db", s.db, "--to", to, "--http", "off")
			var mu sync.Mutex
			got := map[string]int{}
			ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
			ended := make(chan error, 1)
			go func() {
				ended <- consumer.Consume(ctx, func(_ context.Context, m outbox.Message) error {
					mu.Lock()
					defer mu.Unlock()
					got[m.Topic+" "+m.Key+" "+string(m.Payload)]++
					return nil
				})
			}()
			count := func() int {
				mu.Lock()
				defer mu.Unlock()
				return len(got)
			}
			for deadline := time.Now().Add(patience); count() < 50; time.Sleep(10 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("%d of 50 messages came", count())
				}
			}
			p.signal(syscall.SIGTERM)
			p.wantExit(0, "all sent messages are recorded")
			cancel()
			if err := <-ended; err != nil {
				t.Error(err)
			}
			for i := range 50 {
				if what := fmt.Sprintf(`orders %d {"n":%d}`, i, i); got[what] != 1 {
					t.Errorf("%s came %d times", what, got[what])
				}
			}
		})
	}
}

// What is wrong with a broker's URL is said before anything is done, without the
// password in it.
func TestBrokersURLsThatAreWrong(t *testing.T) {
	for to, says := range map[string]string{
		"kafka://u:" + canary + "@h/t?colour=blue":               "colour",
		"amqp://u:" + canary + "@h/v?exchange=x&heartbeat=often": "heartbeat",
		"kafka://u:" + canary + "@h:port/t":                      "a port that is not",
		"nats://u:" + canary + "@h/orders?colour=blue":           "colour",
		"pubsub://u:" + canary + "@shop/orders":                  "must not contain a user",
		"redis://u:" + canary + "@h/0?stream=s&maxlen=few":       "maxlen",
	} {
		p := world{}.run(t, "relay", "--db", "postgres://shop@127.0.0.1:1/shop", "--to", to, "--http", "off")
		p.wantExit(2, says)
		if strings.Contains(p.stdout.String()+p.stderr.String(), canary) {
			t.Errorf("%s shows the password", p.stderr.String())
		}
	}
}
