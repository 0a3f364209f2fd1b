package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/publishers"
)

type webhookCommand struct {
	Test webhookTest `cmd:"" help:"Send one signed message, and show what a relay would make of the answer."`
}

type webhookTest struct {
	URL     string `arg:"" help:"The destination, as a route has it: https://host/path#secret_file=FILE."`
	Topic   string `default:"postrider.test" help:"Topic of the message (${default})."`
	Key     string `default:"test" help:"Key of the message (${default})."`
	Type    string `default:"postrider.test" help:"Type of the message (${default})."`
	Payload string `default:"{\"type\":\"postrider.test\",\"data\":{}}" placeholder:"JSON" help:"Body of the request."`
}

func (*webhookTest) Help() string {
	return `Sends one message as a relay does, without a database. Exit code 0 means that the receiver has accepted it.

Example:

  postrider webhook test 'https://shop.example/hooks#secret_file=hook.key'`
}

func (c *webhookTest) Run(p *process, ctx context.Context) error {
	id, err := outbox.NewID()
	if err != nil {
		return err
	}
	m := outbox.Message{ID: id, Topic: c.Topic, Key: c.Key, Type: c.Type, Payload: []byte(c.Payload)}
	if err := m.Validate(); err != nil {
		return advice.Usage(err, "")
	}
	publisher, end, err := publishers.OpenWebhook(c.URL)
	if err != nil {
		return advice.Usage(err, "postrider webhook test --help shows an example")
	}
	defer end()
	began := time.Now()
	if err := publisher.Publish(ctx, []outbox.Message{m})[0].Err; err != nil {
		return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: whatARelayDoes(err)}
	}
	return printLines(p.Stdout, fmt.Sprintf("The receiver has accepted message %s, after %v.", id, time.Since(began).Round(time.Millisecond)))
}

func whatARelayDoes(err error) string {
	switch class := outbox.ClassOf(err); {
	case outbox.SnoozeDelay(err) > 0:
		return "a relay would send this message again after that delay, and spend no attempt"
	case outbox.IsAlarm(err):
		return "a relay would raise an alarm, and keep all messages for this URL until that is mended"
	case class == outbox.ClassUnavailable:
		return "a relay would keep all messages for this URL, and go on when it works again"
	case class == outbox.ClassPermanent:
		return "a relay would keep this message as failed"
	}
	return "a relay would try this message again, and keep it as failed after the route's retry.max_attempts"
}
