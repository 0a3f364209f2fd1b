//go:build !awsonly

package fanout

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/inbox"
)

const (
	// natsReplicas is how many servers of a cluster have each message.
	natsReplicas = 3
	// natsTakeover is when others get the messages of a consumer that died.
	natsTakeover = 10 * time.Second
)

// natsStream is a stream with a durable consumer for each service, and another stream for
// the dead letters of all, of which each has a subject.
type natsStream struct {
	url, stream string

	mu   sync.Mutex
	conn *nats.Conn // nil until it is needed
}

func openNATS(url, topic string) (Broker, error) {
	if err := checkNoPath(url); err != nil {
		return nil, err
	}
	n := &natsStream{url: url, stream: topic}
	_, end, err := natsbroker.OpenPublisher(n.To()) // reads the URL, and connects to nothing
	if err != nil {
		return nil, err
	}
	return n, end()
}

func (*natsStream) Name() string { return "NATS" }

func (n *natsStream) To() string { return with(withPath(n.url, n.stream), "stream="+n.stream) }

func (n *natsStream) deadStream() string         { return n.stream + "-dead" }
func (n *natsStream) dead(service string) string { return "dead." + n.stream + "." + service }

// do runs f, and says which broker its error is of.
func (n *natsStream) do(f func(jetstream.JetStream) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var err error
	if n.conn == nil {
		n.conn, err = natsbroker.Dial(n.url, nats.MaxReconnects(-1))
	}
	if err == nil {
		var js jetstream.JetStream
		if js, err = jetstream.New(n.conn); err == nil {
			err = f(js)
		}
	}
	if err != nil {
		return &Error{n.Name(), err}
	}
	return nil
}

func (n *natsStream) Provision(ctx context.Context, services ...string) error {
	return n.do(func(js jetstream.JetStream) error {
		replicas := 1
		if len(n.conn.Servers()) >= natsReplicas {
			replicas = natsReplicas
		}
		for _, stream := range []jetstream.StreamConfig{
			{Name: n.stream, Subjects: []string{n.stream}, MaxAge: retention, Replicas: replicas},
			{Name: n.deadStream(), Subjects: []string{n.dead("*")}, MaxAge: deadRetention, Replicas: replicas},
		} {
			_, err := js.CreateStream(ctx, stream)
			if err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
				return fmt.Errorf("create stream %q: %w", stream.Name, err)
			}
		}
		for _, service := range services {
			_, err := js.CreateConsumer(ctx, n.stream, jetstream.ConsumerConfig{
				Durable: service, AckPolicy: jetstream.AckExplicitPolicy, AckWait: natsTakeover, MaxAckPending: -1,
			})
			if err != nil && !errors.Is(err, jetstream.ErrConsumerExists) {
				return fmt.Errorf("create consumer %q of stream %q: %w", service, n.stream, err)
			}
		}
		return nil
	})
}

func (n *natsStream) Remove(ctx context.Context, _ ...string) error {
	return n.do(func(js jetstream.JetStream) error {
		return errors.Join(js.DeleteStream(ctx, n.stream), js.DeleteStream(ctx, n.deadStream()))
	})
}

func (n *natsStream) Consumer(service string, o Options) (inbox.Consumer, func() error, error) {
	return natsbroker.OpenConsumer(n.url, natsbroker.ConsumerConfig{
		Stream: n.stream, Group: service, DeadLetters: n.dead(service),
		Handlers: o.Handlers, MaxDeliveries: maxDeliveries, RetryInitial: o.Retry, Logger: o.Logger,
	})
}

func (n *natsStream) Depth(ctx context.Context, service string) (waiting, dead int, err error) {
	err = n.do(func(js jetstream.JetStream) error {
		letters, err := js.Stream(ctx, n.deadStream())
		if err != nil {
			return fmt.Errorf("look at stream %q: %w", n.deadStream(), err)
		}
		info, err := letters.Info(ctx, jetstream.WithSubjectFilter(n.dead(service)))
		if err != nil {
			return fmt.Errorf("look at stream %q: %w", n.deadStream(), err)
		}
		dead = int(info.State.Subjects[n.dead(service)])
		group, err := js.Consumer(ctx, n.stream, service)
		if err != nil {
			return fmt.Errorf("look at consumer %q of stream %q: %w", service, n.stream, err)
		}
		state := group.CachedInfo()
		waiting = int(state.NumPending) + state.NumAckPending
		return nil
	})
	return waiting, dead, err
}

func (n *natsStream) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.conn != nil {
		n.conn.Close()
	}
	return nil
}
