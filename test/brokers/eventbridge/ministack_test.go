// Package eventbridge_test tests broker/eventbridgebroker. A rule of the emulator ministack sends
// the events to an SQS queue.
package eventbridge_test

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/broker/eventbridgebroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func TestOnMinistack(t *testing.T) {
	awsrig.UseMinistack(t)
	t.Run("publisher", func(t *testing.T) { conformance.Publisher(t, harness) })
	t.Run("consumer", func(t *testing.T) { conformance.Consumer(t, harness) })
	t.Run("rules match the payload", rulesMatchThePayload)
	t.Run("events of other programs", eventsOfOthers)
	t.Run("a missing bus loses nothing", missingBus)
	t.Run("check", check)
	t.Run("faults of whole requests", faults)
}

type rig struct {
	*awsrig.Rig
	bus    string // also the name of the queue
	direct *eventbridge.Client
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const fromUs = `{"source":["postrider"]}`

func newRig(t testing.TB, pattern string) *rig {
	r := &rig{Rig: awsrig.New(t), bus: awsrig.Name("")}
	r.direct = eventbridge.NewFromConfig(r.Direct)
	must(t, awsrig.Bus(t.Context(), r.Direct, r.bus, pattern))
	return r
}

func (r *rig) publisher(bus string, encoding eventbridgebroker.Encoding) *eventbridgebroker.Publisher {
	p, err := eventbridgebroker.NewPublisher(eventbridgebroker.PublisherConfig{Client: eventbridge.NewFromConfig(r.Through), Bus: bus, Encoding: encoding})
	must(r.T, err)
	return p
}

func (r *rig) drain(cfg sqsbroker.ConsumerConfig) []outbox.Message {
	cfg.Queue, cfg.VisibilityTimeout = r.bus, 30*time.Second
	return brokertest.Drain(r.T, r.Consumer(cfg), func() int {
		n, err := r.Left(r.T.Context(), r.bus)
		must(r.T, err)
		return n
	})
}

// harness has the encoding with which payloads arrive byte for byte.
func harness(t testing.TB) conformance.BrokerHarness {
	hidden := brokertest.Hidden(t)
	r := newRig(t, fromUs)
	return conformance.BrokerHarness{
		Publisher: r.publisher(r.bus, eventbridgebroker.Base64),
		Consumer: func(testing.TB) inbox.Consumer {
			return r.Consumer(sqsbroker.ConsumerConfig{Queue: r.bus, EventBridge: true, VisibilityTimeout: hidden})
		},
		MaxBytes: eventbridgebroker.MaxEventBytes / 4 * 3,
		Hidden:   hidden,
		Left:     func(ctx context.Context) (int, error) { return r.Left(ctx, r.bus) },
		Hang:     func() func() { return r.Proxy.Add(awsproxy.Rule{Target: "AWSEvents", Fault: awsproxy.Hang()}) },
		Picky: func(word string) func() {
			return r.Proxy.Add(awsproxy.Rule{Containing: word, Fault: awsproxy.Status(502)})
		},
		Slow: func(late time.Duration) func() {
			return r.Proxy.Add(awsproxy.Rule{Target: "AWSEvents", Fault: awsproxy.Latency(late)})
		},
		Poison: func(ctx context.Context) error {
			_, err := r.Queues.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: r.URL(r.bus), MessageBody: aws.String("{}")})
			return err
		},
	}
}

func rulesMatchThePayload(t *testing.T) {
	r, msgs := newRig(t, `{"$or":[{"detail":{"data":{"n":[1]}}},{"detail-type":["files"]}]}`), brokertest.Orders(t, 4)
	msgs[1].Payload, msgs[1].Headers = []byte(`{ "n": 1, "s": "<é>" }`), map[string]string{"a": "b"}
	msgs[2].Payload, msgs[2].Topic, msgs[2].Type = []byte("{not JSON\xff"), "files", ""
	msgs[3].Payload, msgs[3].Topic, msgs[3].Type, msgs[3].ContentType = []byte(" 1e3"), "files", "", "text/plain"
	r.All(r.publisher(r.bus, ""), msgs)
	got := r.drain(sqsbroker.ConsumerConfig{EventBridge: true})
	slices.SortFunc(got, func(a, b outbox.Message) int { return strings.Compare(a.Key, b.Key) })
	if len(got) != 3 {
		t.Fatalf("%d messages came, want 3", len(got))
	}
	var want, have any
	must(t, json.Unmarshal(msgs[1].Payload, &want))
	must(t, json.Unmarshal(got[0].Payload, &have))
	if got[0].Payload = msgs[1].Payload; !reflect.DeepEqual(want, have) || !reflect.DeepEqual(got, msgs[1:]) {
		t.Errorf("the JSON is %v, and the messages are %+v", have, got)
	}

	r.All(r.publisher(r.bus, ""), msgs[2:3])
	r.Refuses(sqsbroker.ConsumerConfig{Queue: r.bus}, "set EventBridge: true")
	if got := r.drain(sqsbroker.ConsumerConfig{EventBridge: true}); !reflect.DeepEqual(got, msgs[2:3]) {
		t.Errorf("once the consumer opens events, it gets %+v", got)
	}
}

func eventsOfOthers(t *testing.T) {
	const detail = `{"metadata":{"id":"019ad3f2-7c1e-7eef-9d7b-2f6a4c1e8b90","topic":"theirs"},"data":1}`
	r := newRig(t, `{"source":["billing"]}`)
	out, err := r.direct.PutEvents(t.Context(), &eventbridge.PutEventsInput{Entries: []types.PutEventsRequestEntry{
		{EventBusName: &r.bus, Source: aws.String("billing"), DetailType: aws.String("paid"), Detail: aws.String(detail)},
	}})
	must(t, err)
	got := r.drain(sqsbroker.ConsumerConfig{EventBridge: true})
	if m := got[0]; m.ID.String() != *out.Entries[0].EventId || m.Topic != "billing" || m.Type != "paid" || !strings.Contains(string(m.Payload), "theirs") {
		t.Errorf("%+v", m)
	}
}

// EventBridge acknowledges events for a bus that does not exist.
func missingBus(t *testing.T) {
	r, later, msgs := newRig(t, fromUs), awsrig.Name(""), brokertest.Orders(t, 3)
	p := r.publisher(later, "")
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.ShutOut, later)
	must(t, awsrig.Bus(t.Context(), r.Direct, later, fromUs))
	r.All(p, msgs)

	msgs[0].Topic, msgs[1].Topic, msgs[2].Topic = r.bus, "missing", r.bus
	results := r.publisher("{topic}", "").Publish(t.Context(), msgs)
	brokertest.Wants(t, results[1:2], brokertest.Invalid, "missing")
	if n := len(r.Waiting(r.bus)); n != 2 || len(r.Waiting(later)) != 3 {
		t.Errorf("%d of 2 arrived: %v", n, results)
	}
}

func check(t *testing.T) {
	r, empty := newRig(t, fromUs), awsrig.Name("")
	_, err := r.direct.CreateEventBus(t.Context(), &eventbridge.CreateEventBusInput{Name: &empty})
	must(t, err)
	warns := func(bus, want string) {
		t.Helper()
		found, problems := brokertest.Check(t, r.publisher(bus, "")), ""
		for _, w := range found.Warnings {
			problems += w.Problem
		}
		if (problems == "") != (want == "") || !strings.Contains(problems, want) {
			t.Errorf("%s: want %q in %+v", bus, want, found)
		}
	}
	warns(r.bus, "")
	warns("{topic}", "")
	warns(empty, "has no rule")
	rule := func(name string, state types.RuleState) {
		_, err := r.direct.PutRule(t.Context(), &eventbridge.PutRuleInput{EventBusName: &r.bus, Name: &name, EventPattern: aws.String(fromUs), State: state})
		must(t, err)
	}
	rule("off", types.RuleStateDisabled)
	warns(r.bus, "")
	rule("idle", types.RuleStateEnabled)
	warns(r.bus, `rule "idle"`)
	r.Proxy.Add(awsproxy.Rule{Target: "ListTargetsByRule", Fault: awsproxy.AccessDenied()}) // as with an older policy
	if found := brokertest.Check(t, r.publisher(r.bus, "")); len(found.Warnings) > 0 || !strings.Contains(found.Unknown, "targets") {
		t.Errorf("without the permission to list targets: %+v", found)
	}
	brokertest.CheckFails(t, r.publisher("missing", ""), brokertest.Halted, "missing")
	r.Proxy.Add(awsproxy.Rule{Target: "DescribeEventBus", Fault: awsproxy.AccessDenied()})
	warns(r.bus, "cannot tell whether the bus exists")
	r.All(r.publisher(r.bus, ""), brokertest.Orders(t, 1))
}

func faults(t *testing.T) {
	r, msgs := newRig(t, fromUs), brokertest.Orders(t, 12)
	p := r.publisher(r.bus, "")
	for _, c := range []struct {
		fault awsproxy.Fault
		want  brokertest.Class
	}{
		{awsproxy.Throttle(), brokertest.Unavailable},
		{awsproxy.ServiceError(500, "InternalException", "", "oops"), brokertest.Unavailable},
		{awsproxy.ResetConnection(), brokertest.Unavailable},
		{awsproxy.ExpiredCredentials(), brokertest.Halted},
		{awsproxy.AccessDenied(), brokertest.Halted},
	} {
		end := r.Proxy.Add(awsproxy.Rule{Target: "PutEvents", Fault: c.fault})
		brokertest.Wants(t, p.Publish(t.Context(), msgs), c.want)
		end()
	}
	r.All(p, msgs)
	if n, looks := len(r.Waiting(r.bus)), r.Proxy.Requests("DescribeEventBus"); n != len(msgs) || looks != 1 {
		t.Errorf("%d messages arrived, and the bus was looked for %d times", n, looks)
	}
}
