package demo

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/analytics"
	"github.com/postrider/postrider/examples/orders/demo/relayprocess"
	"github.com/postrider/postrider/examples/orders/event"
	"github.com/postrider/postrider/examples/orders/fanout"
	"github.com/postrider/postrider/examples/orders/search"
	"github.com/postrider/postrider/outbox"
)

// parts are what differs between the whole shop and the plain one.
type parts struct {
	reactions []*reaction
	services  []string           // names of the reactions
	broker    fanout.Broker      // between the relay and them
	mail      *mail              // nil: plain
	analytics *analytics.Service // nil: plain
	search    *search.Service    // nil: plain
	// away: the broker is cut off.
	away atomic.Bool
	// poisoned is how many messages have bypassed the outbox.
	poisoned atomic.Int64
	// hushed: an experiment is running, and what goes wrong is no news.
	hushed atomic.Bool
	log    *slog.Logger // of the services
}

func (p *parts) make(ctx context.Context, s *shop) error {
	p.log = slog.New(hush{s.Logger.Handler(), &p.hushed})
	add := func(r *reaction, err error) error {
		if err == nil {
			p.reactions = append(p.reactions, r)
		}
		return err
	}
	if err := add(newFulfilment(ctx, s.peers, p.log)); err != nil {
		return err
	}
	if s.Plain {
		return p.connect(ctx, s)
	}
	var err error
	if p.mail, err = newMail(s.peers.folder); err != nil {
		return err
	}
	if err := add(newNotification(ctx, s.peers.folder, p.mail, p.log)); err != nil {
		return err
	}
	r, analytics, err := newAnalytics(ctx, s.peers.folder, p.log)
	if err := add(r, err); err != nil {
		return err
	}
	p.analytics = analytics
	r, search, err := newSearch(s.peers.folder, p.log)
	if err := add(r, err); err != nil {
		return err
	}
	p.search = search
	return p.connect(ctx, s)
}

// connect gives the services their part of the broker.
func (p *parts) connect(ctx context.Context, s *shop) error {
	for _, r := range p.reactions {
		p.services = append(p.services, r.name)
	}
	if s.Broker == "" {
		p.broker = &awsBroker{peers: s.peers, plain: s.Plain}
		return p.broker.Provision(ctx, p.services...)
	}
	url := s.Broker
	if s.peers.nats != nil {
		url = s.peers.nats.URL()
	}
	broker, err := fanout.Open(url, s.peers.folder.topic())
	if err != nil {
		return &SetupError{err, "choose another with --broker"}
	}
	if err := broker.Provision(ctx, p.services...); err != nil {
		return errors.Join(err, broker.Close())
	}
	p.broker = broker
	return nil
}

// onAWS reports whether the broker is the emulated AWS.
func (p *parts) onAWS() bool {
	_, is := p.broker.(*awsBroker)
	return is
}

// queue is what people call the part of the broker that a service has.
func (p *parts) queue(r *reaction) string {
	if p.onAWS() {
		return queues[r.name]
	}
	return r.name
}

// poison sends a message that nobody can read to where the relay sends.
func (s *shop) poison(ctx context.Context) error {
	publisher, end, err := relayprocess.OpenPublisher(s.broker.To(), s.peers.aws.Endpoint)
	if err != nil {
		return err
	}
	sent := publisher.Publish(ctx, []outbox.Message{{ID: uuid.New(), Topic: event.Topic, Payload: []byte(halfAnOrder)}})
	if sent[0].Err == nil {
		s.poisoned.Add(1)
	}
	return errors.Join(sent[0].Err, end())
}

// halfAnOrder cannot be read.
const halfAnOrder = `{"orderId": "none", "customerId`

func (p *parts) introduce(say func(format string, args ...any)) {
	say("  relay         topic %s → %s", event.Topic, config.Redact(p.broker.To()))
	from := p.broker.Name()
	if p.onAWS() {
		from = "SQS queue"
	}
	for _, r := range p.reactions {
		say("  %-13s %s %s → %s", r.name, from, p.queue(r), r.store)
	}
}

// removeTimeout bounds how long a broker may take to forget what the demo had there.
const removeTimeout = 15 * time.Second

// close closes what the services have, which have stopped. What a broker holds for
// them goes if nothing is kept.
func (p *parts) close(keep bool) error {
	err := closeAll(p.reactions)
	if p.mail != nil {
		err = errors.Join(err, p.mail.close())
	}
	if p.broker == nil {
		return err
	}
	if !keep {
		ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
		defer cancel()
		err = errors.Join(err, p.broker.Remove(ctx, p.services...))
	}
	return errors.Join(err, p.broker.Close())
}
