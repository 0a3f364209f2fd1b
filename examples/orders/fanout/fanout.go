// Package fanout gives each service that reacts to orders a copy of every one on
// brokers other than AWS's (for those there is package cloud): on Kafka, NATS and Redis by
// a consumer group for each service, on RabbitMQ by a queue for each.
package fanout

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/postrider/postrider/inbox"
)

// Broker is a topic at one broker. Its methods are safe for concurrent use.
type Broker interface {
	// Name is what people call the broker, such as Kafka.
	Name() string
	// To is where a relay sends, as `postrider relay --to` takes it. It has a password
	// in it if the broker's URL had one.
	To() string
	// Provision creates what is missing for the services, dead letters included. It is
	// safe to run again: what exists keeps its settings.
	Provision(ctx context.Context, services ...string) error
	// Remove deletes what Provision creates, with all messages.
	Remove(ctx context.Context, services ...string) error
	// Consumer hands a service its messages. The function closes it.
	Consumer(service string, o Options) (inbox.Consumer, func() error, error)
	// Depth is how many messages a service is not done with, and how many dead letters
	// it has.
	Depth(ctx context.Context, service string) (waiting, dead int, err error)
	// Close ends the connections of the Broker itself.
	Close() error
}

// Options of a consumer.
type Options struct {
	// Handlers is the most messages that are handled at the same time. 0: 20.
	Handlers int
	// Retry is when a message comes again after it failed for the first time; each
	// further time takes four times as long. 0: 1 s.
	Retry time.Duration
	// Takeover is when others get the messages of a consumer that died. RabbitMQ sees it
	// by itself, and NATS has it from Provision. 0: as the broker has it.
	Takeover time.Duration
	// Logger takes what goes wrong. Default: slog.Default.
	Logger *slog.Logger
}

// retention is how long messages stay where the broker does not know when all services are
// done with them: as long as Kafka keeps them by default.
const retention = 7 * 24 * time.Hour

// maxDeliveries is how often a message is handled before it is a dead letter, and
// deadRetention how long dead letters are kept where the broker deletes what is old.
// Both are as on AWS.
const (
	maxDeliveries = 5
	deadRetention = 14 * 24 * time.Hour
)

// Forms are the URLs that Open takes, for people.
const Forms = "kafka://HOST:9092, nats://HOST:4222, amqp://USER@HOST/VHOST or redis://HOST:6379/0"

// with adds parameters to a URL.
func with(url, parameters string) string {
	if strings.Contains(url, "?") {
		return url + "&" + parameters
	}
	return url + "?" + parameters
}

// withPath gives a URL that has none a path.
func withPath(url, path string) string {
	address, parameters, found := strings.Cut(url, "?")
	url = strings.TrimSuffix(address, "/") + "/" + path
	if found {
		url += "?" + parameters
	}
	return url
}

// checkNoPath refuses a URL that has one, where it would name the topic.
func checkNoPath(url string) error {
	address, _, _ := strings.Cut(url, "?")
	_, rest, _ := strings.Cut(address, "://")
	if _, path, _ := strings.Cut(rest, "/"); path != "" {
		return fmt.Errorf("the broker's URL names the topic %q: leave it out", path)
	}
	return nil
}

// Error is one of a broker that was to be provisioned or looked at.
type Error struct {
	broker string
	err    error
}

func (e *Error) Error() string { return e.broker + ": " + e.err.Error() }
func (e *Error) Unwrap() error { return e.err }

// Hint says how to mend it.
func (e *Error) Hint() string {
	return "is " + e.broker + " running at the address in --broker, and may this user do that?"
}
