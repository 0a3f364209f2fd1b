//go:build !awsonly

package fanout

import (
	"context"
	"errors"
	"fmt"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/inbox"
)

// rabbit is an exchange with a queue for each service.
type rabbit struct {
	url, exchange string

	mu   sync.Mutex
	conn *amqp.Connection // nil until it is needed
}

// deadLetterLooks is how often somebody may look at a dead letter before RabbitMQ deletes it.
// Each look can count as a delivery. Since RabbitMQ 4.0 the default is 20. -1 means no limit
// there, but before 4.0 it deletes a message at the first look.
const deadLetterLooks = 1_000_000

func openRabbit(url, topic string) (Broker, error) {
	r := &rabbit{url: url, exchange: topic}
	_, end, err := rabbitbroker.OpenPublisher(r.To()) // reads the URL, and connects to nothing
	if err != nil {
		return nil, err
	}
	return r, end()
}

func (*rabbit) Name() string { return "RabbitMQ" }

// To has a fixed routing key, so that the relay waits while no queue is bound.
func (r *rabbit) To() string {
	return with(r.url, "exchange="+r.exchange+"&routing_key="+r.exchange)
}

func (r *rabbit) queue(service string) string { return r.exchange + "." + service }
func (r *rabbit) dead(service string) string  { return r.queue(service) + ".dead" }

// Provision declares quorum queues. After as many deliveries as on AWS a message moves
// to the dead letters, and leaves its queue once it is there.
func (r *rabbit) Provision(ctx context.Context, services ...string) error {
	return r.do(ctx, func(conn *amqp.Connection) error {
		err := ensure(conn, "exchange "+r.exchange,
			func(c *amqp.Channel) error {
				return c.ExchangeDeclarePassive(r.exchange, amqp.ExchangeTopic, true, false, false, false, nil)
			},
			func(c *amqp.Channel) error {
				return c.ExchangeDeclare(r.exchange, amqp.ExchangeTopic, true, false, false, false, nil)
			})
		if err != nil {
			return err
		}
		for _, service := range services {
			err := r.ensureQueue(conn, r.dead(service), amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": int32(deadLetterLooks)})
			if err != nil {
				return err
			}
			err = r.ensureQueue(conn, r.queue(service), amqp.Table{
				amqp.QueueTypeArg:           amqp.QueueTypeQuorum,
				"x-delivery-limit":          int32(maxDeliveries),
				"x-dead-letter-exchange":    "",
				"x-dead-letter-routing-key": r.dead(service),
				"x-dead-letter-strategy":    "at-least-once",
				amqp.QueueOverflowArg:       amqp.QueueOverflowRejectPublish, // which that strategy asks for
			})
			if err != nil {
				return err
			}
			if err := inChannel(conn, func(c *amqp.Channel) error {
				return c.QueueBind(r.queue(service), "#", r.exchange, false, nil)
			}); err != nil {
				return fmt.Errorf("bind queue %q to exchange %q: %w", r.queue(service), r.exchange, err)
			}
		}
		return nil
	})
}

func (r *rabbit) ensureQueue(conn *amqp.Connection, name string, arguments amqp.Table) error {
	return ensure(conn, "queue "+name,
		func(c *amqp.Channel) error {
			_, err := c.QueueDeclarePassive(name, true, false, false, false, nil)
			return err
		},
		func(c *amqp.Channel) error {
			_, err := c.QueueDeclare(name, true, false, false, false, arguments)
			return err
		})
}

// ensure declares what is not there. RabbitMQ refuses to declare what is there with
// other settings, and closes the channel whenever it refuses something.
func ensure(conn *amqp.Connection, what string, look, declare func(*amqp.Channel) error) error {
	err := inChannel(conn, look)
	if refusal, ok := errors.AsType[*amqp.Error](err); ok && refusal.Code == amqp.NotFound {
		err = inChannel(conn, declare)
	}
	if err != nil {
		return fmt.Errorf("declare %s: %w", what, err)
	}
	return nil
}

func inChannel(conn *amqp.Connection, do func(*amqp.Channel) error) error {
	channel, err := conn.Channel()
	if err != nil {
		return err
	}
	defer channel.Close()
	return do(channel)
}

// do runs f on the Broker's connection, which ends if ctx does before.
func (r *rabbit) do(ctx context.Context, f func(*amqp.Connection) error) error {
	conn, err := r.connection(ctx)
	if err != nil {
		return &Error{r.Name(), err}
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := f(conn); err != nil {
		return &Error{r.Name(), errors.Join(err, ctx.Err())}
	}
	return nil
}

func (r *rabbit) connection(ctx context.Context) (*amqp.Connection, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conn == nil || r.conn.IsClosed() {
		conn, err := rabbitbroker.Dial(ctx, r.url)
		if err != nil {
			return nil, err
		}
		r.conn = conn
	}
	return r.conn, nil
}

func (r *rabbit) Remove(ctx context.Context, services ...string) error {
	return r.do(ctx, func(conn *amqp.Connection) error {
		return inChannel(conn, func(c *amqp.Channel) error {
			err := c.ExchangeDelete(r.exchange, false, false)
			for _, service := range services {
				for _, queue := range []string{r.queue(service), r.dead(service)} {
					if err == nil {
						_, err = c.QueueDelete(queue, false, false, false)
					}
				}
			}
			return err
		})
	})
}

func (r *rabbit) Consumer(service string, o Options) (inbox.Consumer, func() error, error) {
	return rabbitbroker.OpenConsumer(r.url, rabbitbroker.ConsumerConfig{
		Queue: r.queue(service), Handlers: o.Handlers, RetryInitial: o.Retry, Logger: o.Logger,
	})
}

// Depth does not count messages that a consumer has in hand: RabbitMQ tells them by its
// management plugin alone.
func (r *rabbit) Depth(ctx context.Context, service string) (waiting, dead int, err error) {
	err = r.do(ctx, func(conn *amqp.Connection) error {
		return inChannel(conn, func(c *amqp.Channel) error {
			queue, err := c.QueueDeclarePassive(r.queue(service), true, false, false, false, nil)
			if err != nil {
				return err
			}
			letters, err := c.QueueDeclarePassive(r.dead(service), true, false, false, false, nil)
			waiting, dead = queue.Messages, letters.Messages
			return err
		})
	})
	return waiting, dead, err
}

func (r *rabbit) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conn == nil || r.conn.IsClosed() {
		return nil
	}
	return r.conn.Close()
}
