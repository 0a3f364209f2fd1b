package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/publishers"
)

type webhookCommand struct {
	Test webhookTest `cmd:"" help:"Send a signed test message and explain the response."`
}

type webhookTest struct {
	URL     string `arg:"" help:"Destination, as in a route: https://host/path#secret_file=FILE."`
	Topic   string `default:"postrider.test" help:"Message topic (default: ${default})."`
	Key     string `default:"test" help:"Message key (default: ${default})."`
	Type    string `default:"postrider.test" help:"Message type (default: ${default})."`
	Payload string `default:"{\"type\":\"postrider.test\",\"data\":{}}" placeholder:"JSON" help:"Request body."`
}

func (*webhookTest) Help() string {
	return `Sends one message as a relay would, without a database.

Exit code 0 means that the receiver accepted the message.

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
	return printLines(p.Stdout, fmt.Sprintf("The receiver accepted message %s in %s.", id, admin.Short(time.Since(began))))
}

func whatARelayDoes(err error) string {
	switch class := outbox.ClassOf(err); {
	case outbox.SnoozeDelay(err) > 0:
		return "a relay would send this message again after that delay, without counting an attempt"
	case outbox.IsAlarm(err):
		return "a relay would report an error, and keep all messages for this URL until that is fixed"
	case class == outbox.ClassUnavailable:
		return "a relay would keep all messages for this URL, and send them once it is available again"
	case class == outbox.ClassPermanent:
		return "a relay would mark this message as failed, without another attempt"
	}
	return "a relay would retry this message, and mark it as failed after the route's retry.max_attempts"
}
