//go:build !awsonly

package fanout

import (
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9/logging"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
)

// Quiet stops go-redis from writing to standard error what its errors say, too.
func Quiet() { logging.Disable() }

// Open returns the topic at the broker of the URL, which has the parameters of the
// adapter that are about the connection (password_file, ca_file and so on), and names no
// topic, exchange or stream itself. It connects to nothing.
func Open(url, topic string) (Broker, error) {
	scheme, _, _ := strings.Cut(url, "://")
	switch scheme {
	case "kafka":
		return openKafka(url, topic)
	case "nats", "tls":
		return openNATS(url, topic)
	case "amqp", "amqps":
		return openRabbit(url, topic)
	case "redis", "rediss":
		return openRedis(url, topic)
	}
	return nil, fmt.Errorf("the broker's URL has none of the forms %s", Forms)
}

// OpenPublisher returns a publisher to what a Broker's To says, and how to close it.
func OpenPublisher(to string) (outbox.Publisher, func() error, error) {
	scheme, _, _ := strings.Cut(to, "://")
	switch scheme {
	case "kafka":
		return opened(kafkabroker.OpenPublisher(to))
	case "nats", "tls":
		return opened(natsbroker.OpenPublisher(to))
	case "amqp", "amqps":
		return opened(rabbitbroker.OpenPublisher(to))
	case "redis", "rediss":
		return opened(redisbroker.OpenPublisher(to))
	}
	return nil, nil, fmt.Errorf("there is no publisher to %s://", scheme)
}

func opened[P outbox.Publisher](p P, end func() error, err error) (outbox.Publisher, func() error, error) {
	return p, end, err
}
