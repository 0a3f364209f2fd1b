package publishers

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/scheme"
)

// An embedded relay and the program must store the same destination. No publisher connects before it is used.
func TestEachPublisherNamesItsDestinationAsTheProgramDoes(t *testing.T) {
	t.Setenv("PUBSUB_EMULATOR_HOST", "127.0.0.1:1")
	urls := map[string]string{
		"sqs": "sqs://orders-{type}", "sns": "sns://arn:aws:sns:eu-west-1:123456789012:orders", "eventbridge": "eventbridge://bus",
		"kafka": "KAFKA://127.0.0.1:1/orders?compression=lz4", "nats": "nats://u:hunter2@127.0.0.1:1/orders",
		"amqp": "amqp://u:hunter2@127.0.0.1:1/v?exchange=orders", "redis": " redis://:hunter2@127.0.0.1:1/0?stream=orders",
		"pubsub": "pubsub://project/orders", "https": "https://u:hunter2@127.0.0.1:1/hook?token=hunter2#signed=false&allow=127.0.0.1",
	}
	set := &Set{logger: slog.Default()}
	set.sqs, set.sns = sqs.New(sqs.Options{}), sns.New(sns.Options{})
	set.sts, set.events = sts.New(sts.Options{}), eventbridge.New(eventbridge.Options{})
	for _, opener := range openers {
		if opener.Scheme == scheme.Stdout {
			continue
		}
		to, err := config.ParseDestination(urls[opener.Scheme])
		if err != nil {
			t.Fatalf("%s: %v", opener.Scheme, err)
		}
		publisher, closePublisher, err := opener.Open(set, &config.Route{To: to})
		if err != nil {
			t.Fatal(err)
		}
		if got := publisher.(contract.RouteNamer).RouteTo(); got != to.String() || strings.Contains(got, "hunter2") {
			t.Errorf("got %s, want %s", got, to)
		}
		if closePublisher != nil {
			_ = closePublisher()
		}
	}
}
