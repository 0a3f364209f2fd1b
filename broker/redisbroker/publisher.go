package redisbroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/destination"
	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/outbox"
)

// PublisherConfig configures a Publisher.
type PublisherConfig struct {
	// Client is the caller's client: for one server, for a primary behind sentinels, or for a
	// cluster. Required. Leave its timeouts on, as they are by default.
	//
	// Switch its retries off (MaxRetries: -1). If a connection breaks, go-redis otherwise sends
	// the whole pipeline again. Then all its messages are in the stream twice, also those that
	// Redis had acknowledged. A client for a cluster needs retries to follow slots that move.
	Client redis.UniversalClient
	// Stream is the name of the stream. Required. {topic}, {key} and {type} are replaced by the
	// message's values.
	Stream string
	// MustExist makes Publish fail if the stream does not exist. By default Redis creates it. If
	// Stream has a placeholder, the error is permanent. Otherwise it affects all messages: their
	// errors have the class outbox.ClassUnavailable, and an alarm is raised.
	MustExist bool
	// MaxLen and MaxAge limit the stream. Only one of them may be set. Whenever a message is
	// added, Redis drops the oldest entries beyond about MaxLen entries, or those older than
	// about MaxAge by this machine's clock. It also drops entries that nobody has read. The
	// default is to drop nothing.
	MaxLen int64
	MaxAge time.Duration
	// WaitReplicas is how many replicas must have a message before it counts as sent (WAIT). It
	// does not work with a client for a cluster. The default is 0.
	WaitReplicas int
	// WaitTimeout is how long to wait for the replicas. It must be shorter than the client's
	// ReadTimeout. The default is 1 second.
	WaitTimeout time.Duration
}

const defaultWaitTimeout = time.Second

// Publisher sends messages to Redis streams. It implements outbox.Publisher.
type Publisher struct {
	to     string // see RouteTo
	cfg    PublisherConfig
	stream *destination.Template

	scriptRefused atomic.Pointer[time.Time] // when the server last refused EVAL
}

var (
	_ outbox.Publisher = (*Publisher)(nil)
	_ outbox.Pipeliner = (*Publisher)(nil)
	_ outbox.Resolver  = (*Publisher)(nil)
)

// NewPublisher creates a Publisher. Its error lists all problems in the configuration. NewPublisher
// sends nothing: the client connects when the first message is published.
func NewPublisher(cfg PublisherConfig) (*Publisher, error) {
	var errs []error
	report := func(err error) {
		if err != nil {
			errs = append(errs, err)
		}
	}
	report(checkClient(cfg.Client))
	stream, err := destination.New(cfg.Stream, streamRules)
	report(err)
	if cfg.MaxLen < 0 || cfg.MaxAge < 0 {
		report(fmt.Errorf("max length %d and max age %v: neither may be negative", cfg.MaxLen, cfg.MaxAge))
	}
	if cfg.MaxLen > 0 && cfg.MaxAge > 0 {
		report(errors.New("max length and max age: give only one of them, because Redis supports only one"))
	}
	report(cfg.checkWait())
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("redisbroker: publisher: %w", err)
	}
	return &Publisher{to: brokerurl.Hostless("redis", "", paramStream, cfg.Stream), cfg: cfg, stream: stream}, nil
}

func (cfg *PublisherConfig) checkWait() error {
	if cfg.WaitTimeout != 0 && cfg.WaitReplicas == 0 {
		return fmt.Errorf("wait %v for replicas: also give their number", cfg.WaitTimeout)
	}
	cfg.WaitTimeout = cmp.Or(cfg.WaitTimeout, defaultWaitTimeout)
	if cfg.WaitReplicas < 0 || cfg.WaitTimeout < time.Millisecond {
		return fmt.Errorf("wait for %d replicas for %v: neither may be negative, nor the time shorter than 1ms", cfg.WaitReplicas, cfg.WaitTimeout)
	}
	if cfg.WaitReplicas == 0 {
		return nil
	}
	switch client := cfg.Client.(type) {
	case *redis.Client:
		if limit := client.Options().ReadTimeout; limit > 0 && cfg.WaitTimeout >= limit {
			return fmt.Errorf("wait for replicas for %v: the client's ReadTimeout of %v must be longer", cfg.WaitTimeout, limit)
		}
	case *redis.ClusterClient, *redis.Ring:
		return errors.New("wait for replicas: this needs a client for one server, not for a cluster")
	}
	return nil
}

func checkClient(client redis.UniversalClient) error {
	if client == nil {
		return errors.New("a client is required")
	}
	return nil
}

// streamRules are the rules of Redis: any text but an empty one is a valid key.
var streamRules = destination.Rules{
	Kind: "stream",
	Check: func(name string) error {
		if name == "" {
			return errors.New("a stream is required (in a URL: ?stream=NAME)")
		}
		return nil
	},
	Character: func(rune) bool { return true },
}

// Publish implements outbox.Publisher. It sends messages in pipelines. Each message has its own
// result. BrokerID is the entry's id.
//
// Publish returns when ctx ends. Messages that were sent by then may still arrive later, so do
// not change the payloads afterwards.
//
// Messages of one call with the same key are sent in order, each after the acknowledgement of the
// previous one. If one of them must be retried, the later ones are not sent, and get errors of the
// same class. A permanent failure does not stop the later ones.
func (p *Publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	c := &call{Publisher: p, results: make([]outbox.Result, len(msgs))}
	items := make([]item, 0, len(msgs))
	for i := range msgs {
		it, err := p.item(&msgs[i])
		if err != nil {
			c.results[i].Err = outbox.Unsent(outbox.Permanent(fmt.Errorf("redisbroker: %w", err)))
			continue
		}
		it.index = i
		items = append(items, it)
	}
	waves.InOrder(c.results, items, errorPrefix, func(wave []item) { c.send(ctx, wave) })
	return c.results
}

// Destination implements outbox.Resolver. It returns the message's stream, or an empty string
// if all messages go to one stream.
func (p *Publisher) Destination(m *outbox.Message) string { return p.stream.Destination(m) }

// Endpoint implements outbox.Endpointer.
func (p *Publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "redis", Destination: p.stream.String()}
}

// RouteTo returns the destination's URL without secrets, which is the default of relay.Route.To.
// Applications do not need it.
func (p *Publisher) RouteTo() string { return p.to }

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that the stream exists only if MustExist is set,
// because otherwise Redis creates a missing stream.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found, stream := outbox.Checked{Partly: p.stream.Derived()}, p.stream.String()
	var pinged *redis.StatusCmd
	var there *redis.IntCmd // nil: Check did not ask
	if !answer.Await(ctx, func() {
		pinged = p.cfg.Client.Ping(ctx)
		if pinged.Err() == nil && p.cfg.MustExist && !found.Partly {
			there = p.cfg.Client.Exists(ctx, stream)
		}
	}) {
		return found, answer.ClassifyContextEnd(ctx, fmt.Errorf("redisbroker: no answer: %w", ctx.Err()))
	}
	switch err := pinged.Err(); {
	case isDenied(err, "ping"): // we are logged in, but may run few commands
		return found, nil
	case err != nil:
		return found, classify(fmt.Errorf("redisbroker: %w", err), false)
	case there == nil:
		return found, nil
	}
	switch n, err := there.Result(); {
	case isDenied(err, "exists"):
		found.Unknown = fmt.Sprintf("whether stream %q exists: %v", stream, err)
		return found, nil
	case err != nil:
		return found, classify(fmt.Errorf("%s: %w", errorPrefix(stream), err), false)
	case n == 0:
		return found, outbox.Refused(&missingStream{stream})
	}
	return found, nil
}

// isDenied reports whether the user has no permission to run this command.
func isDenied(err error, command string) bool {
	return err != nil && strings.HasPrefix(err.Error(), "NOPERM") && strings.Contains(err.Error(), "'"+command+"'")
}
