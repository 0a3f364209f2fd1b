//go:build !awsonly

package fanout

import (
	"context"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
)

// redisStream is a stream with a consumer group for each service.
type redisStream struct {
	url, stream string
	client      *redis.Client
}

func openRedis(url, topic string) (Broker, error) {
	client, err := redisbroker.OpenClient(url)
	if err != nil {
		return nil, err
	}
	return &redisStream{url: url, stream: topic, client: client}, nil
}

func (*redisStream) Name() string { return "Redis" }

func (r *redisStream) To() string {
	return with(r.url, fmt.Sprintf("stream=%s&maxage=%.0fh", r.stream, retention.Hours()))
}

func (r *redisStream) dead(service string) string { return r.stream + ":" + service + ":dead" }

// Provision makes the stream and its groups, which begin with the oldest message. The
// streams of dead letters come with the first one.
func (r *redisStream) Provision(ctx context.Context, services ...string) error {
	for _, service := range services {
		err := r.client.XGroupCreateMkStream(ctx, r.stream, service, "0").Err()
		if err != nil && !strings.HasPrefix(err.Error(), "BUSYGROUP") {
			return &Error{r.Name(), fmt.Errorf("create group %q of stream %q: %w", service, r.stream, err)}
		}
	}
	return nil
}

func (r *redisStream) Remove(ctx context.Context, services ...string) error {
	keys := []string{r.stream}
	for _, service := range services {
		keys = append(keys, r.dead(service))
	}
	if err := r.client.Del(ctx, keys...).Err(); err != nil {
		return &Error{r.Name(), fmt.Errorf("delete stream %q: %w", r.stream, err)}
	}
	return nil
}

func (r *redisStream) Consumer(service string, o Options) (inbox.Consumer, func() error, error) {
	return redisbroker.OpenConsumer(r.url, redisbroker.ConsumerConfig{
		Stream: r.stream, Group: service, DeadLetters: r.dead(service),
		Handlers: o.Handlers, MaxDeliveries: maxDeliveries, RetryInitial: o.Retry, ClaimTimeout: o.Takeover, Logger: o.Logger,
	})
}

func (r *redisStream) Depth(ctx context.Context, service string) (waiting, dead int, err error) {
	groups, err := r.client.XInfoGroups(ctx, r.stream).Result()
	var letters int64
	if err == nil {
		letters, err = r.client.XLen(ctx, r.dead(service)).Result()
	}
	if err != nil {
		return 0, 0, &Error{r.Name(), fmt.Errorf("count the messages of stream %q: %w", r.stream, err)}
	}
	for _, g := range groups {
		if g.Name == service {
			waiting = int(g.Pending + max(g.Lag, 0)) // Redis does not always know the lag
		}
	}
	return waiting, int(letters), nil
}

func (r *redisStream) Close() error { return r.client.Close() }
