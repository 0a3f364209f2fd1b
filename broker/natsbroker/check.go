package natsbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

var _ outbox.Checker = (*Publisher)(nil)

// Check implements outbox.Checker. It checks that a stream's subjects match the configured subject,
// or that the configured stream exists. It warns if the stream drops messages because no consumer
// matches them. For that warning the user must be allowed to publish to $JS.API.STREAM.INFO.S and
// $JS.API.CONSUMER.LIST.S, where S is the stream.
func (p *Publisher) Check(ctx context.Context) (outbox.Checked, error) {
	found := outbox.Checked{Partly: p.subject.Derived()}
	js, err := p.link.get(ctx)
	if err != nil {
		return found, err
	}
	name := p.cfg.Stream
	if !p.subject.Derived() {
		subject := p.subject.String()
		err = p.ask(ctx, "$JS.API.STREAM.NAMES", func(ctx context.Context) (err error) {
			name, err = js.StreamNameBySubject(ctx, subject)
			return err
		})
		switch {
		case errors.Is(err, jetstream.ErrStreamNotFound):
			return found, classify(fmt.Errorf("%s: no stream captures this subject: %w", errorPrefix(subject), err), false)
		case err != nil:
			return unknown(found, fmt.Errorf("which stream captures subject %q: %w", subject, err))
		case p.cfg.Stream != "" && name != p.cfg.Stream:
			return found, outbox.Refused(fmt.Errorf("%s: it is captured by stream %q, not %q", errorPrefix(subject), name, p.cfg.Stream))
		}
	}
	if name == "" {
		return found, nil
	}
	var stream jetstream.Stream
	err = p.ask(ctx, "$JS.API.STREAM.INFO."+name, func(ctx context.Context) (err error) {
		stream, err = js.Stream(ctx, name)
		return err
	})
	if err != nil {
		return unknown(found, fmt.Errorf("whether stream %q keeps messages: %w", name, err))
	}
	info := stream.CachedInfo()
	if info.Config.Retention != jetstream.InterestPolicy {
		return found, nil
	}
	kept := info.State.Consumers > 0
	if kept && !found.Partly {
		subject := p.subject.String()
		err = p.ask(ctx, "$JS.API.CONSUMER.LIST."+name, func(ctx context.Context) error {
			list := stream.ListConsumers(ctx)
			kept = false
			for c := range list.Info() {
				kept = kept || takes(&c.Config, subject)
			}
			return list.Err()
		})
		if err != nil {
			return unknown(found, fmt.Errorf("whether a consumer of stream %q receives subject %q: %w", name, subject, err))
		}
	}
	if !kept {
		found.Warnings = []outbox.Warning{{
			Problem: fmt.Sprintf("messages are dropped until a consumer subscribes to them: stream %q has none, and its retention is interest", name),
			Mend:    "nats consumer add " + name,
		}}
	}
	return found, nil
}

// takes reports whether the consumer receives messages that are published to the subject.
func takes(c *jetstream.ConsumerConfig, subject string) bool {
	filters := filtersOf(c)
	return len(filters) == 0 || slices.ContainsFunc(filters, func(f string) bool { return covers(f, subject) })
}

// unknown returns the result of Check if JetStream did not answer a question. A user without
// the right to ask gets no error, only found.Unknown.
func unknown(found outbox.Checked, err error) (outbox.Checked, error) {
	if errors.Is(err, nats.ErrPermissionViolation) {
		found.Unknown = err.Error()
		return found, nil
	}
	return found, classify(fmt.Errorf("natsbroker: cannot tell %w", err), false)
}

// ask runs f, which sends a request to one of JetStream's subjects. A user without the right to
// publish there gets no answer. The server reports the violation separately, so ask listens for
// it.
func (p *Publisher) ask(ctx context.Context, subject string, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	defer p.link.addListener(func(denied string, err error) {
		if denied == subject || denied == "" { // empty: the connection has ended
			refuse(err)
		}
	})()
	var err error
	if !answer.Await(ctx, func() { err = f(ctx) }) || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
