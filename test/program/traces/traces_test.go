package traces

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/broker/pubsubbroker"
	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/broker/snsbroker"
	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pubsubserver"
	"github.com/postrider/postrider/tracing"
)

// shop is an application's database.
type shop struct {
	url  string
	pool *pgxpool.Pool
}

func newShop(t *testing.T) shop {
	url := pgtemplate.Migrated(t, pgstore.Options{Shards: 1})
	pool, err := pgxpool.New(t.Context(), url)
	must(t, err)
	t.Cleanup(pool.Close)
	return shop{url, pool}
}

func (s shop) enqueue(t *testing.T, ctx context.Context, msgs ...outbox.Message) {
	writer := outbox.NewWriter(pgstore.Pgx{}).WithHeaders(tracing.Headers)
	must(t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return writer.Enqueue(ctx, tx, msgs...) }))
}

func (s shop) relay(t *testing.T, to string, env ...string) *programs.Process {
	env = slices.Concat(slices.DeleteFunc(programs.Environment(t), func(v string) bool { return strings.HasPrefix(v, "OTEL_") }), env)
	return programs.Start(t, env, programs.Postrider, "relay", "--db", s.url, "--to", to, "--route", "orders", "--http", "off", "--lease", "2m")
}

// handled is what a handler has got.
type handled struct {
	header string
	span   trace.SpanContext
}

// consume runs until n different messages are handled. The first call of the handler fails.
func consume(t *testing.T, from inbox.Consumer, n int) map[string]handled {
	var mu sync.Mutex
	got, failed := map[string]handled{}, false
	ctx, stop := context.WithTimeout(t.Context(), programs.Patience)
	defer stop()
	must(t, from.Consume(ctx, func(ctx context.Context, m outbox.Message) error {
		mu.Lock()
		defer mu.Unlock()
		if !failed {
			failed = true
			return errors.New("the first one fails")
		}
		if got[m.Key] = (handled{m.Headers["traceparent"], trace.SpanContextFromContext(ctx)}); len(got) == n {
			stop()
		}
		return nil
	}))
	if len(got) != n {
		t.Fatalf("%d of %d messages were handled", len(got), n)
	}
	return got
}

func start(t *testing.T, broker string) destinations.Destination {
	d, err := destinations.Start[broker](t.Context())
	if errors.Is(err, kafkaserver.ErrOnlyKfake) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { must(t, d.Close()) })
	return d
}

func opened[C inbox.Consumer](t *testing.T) func(C, func() error, error) inbox.Consumer {
	return func(c C, end func() error, err error) inbox.Consumer {
		must(t, err)
		t.Cleanup(func() { must(t, end()) })
		return c
	}
}

// brokers return a destination, variables for the relay, and a consumer. Their keys are the systems.
var brokers = map[string]func(t *testing.T) (string, []string, inbox.Consumer){
	"kafka": func(t *testing.T) (string, []string, inbox.Consumer) {
		d := start(t, "kafka, fenced")
		return d.ToTopic, nil, opened[*kafkabroker.Consumer](t)(kafkabroker.OpenConsumer(d.From, kafkabroker.ConsumerConfig{}))
	},
	"nats": func(t *testing.T) (string, []string, inbox.Consumer) {
		d := start(t, "nats")
		return d.To, nil, opened[*natsbroker.Consumer](t)(natsbroker.OpenConsumer(d.From, natsbroker.ConsumerConfig{}))
	},
	"rabbitmq": func(t *testing.T) (string, []string, inbox.Consumer) {
		d := start(t, "rabbitmq")
		return d.To, nil, opened[*rabbitbroker.Consumer](t)(rabbitbroker.OpenConsumer(d.From, rabbitbroker.ConsumerConfig{}))
	},
	"redis": func(t *testing.T) (string, []string, inbox.Consumer) {
		d := start(t, "redis")
		return d.ToTopic, nil, opened[*redisbroker.Consumer](t)(redisbroker.OpenConsumer(d.From, redisbroker.ConsumerConfig{}))
	},
	"gcp_pubsub": func(t *testing.T) (string, []string, inbox.Consumer) {
		d := start(t, "pubsub")
		_, addr, _ := strings.Cut(d.Env[0], "=")
		client, err := pubsubserver.Client(addr)
		must(t, err)
		c, err := pubsubbroker.NewConsumer(pubsubbroker.ConsumerConfig{Client: client, Subscription: "shop"})
		return d.ToTopic, d.Env, opened[*pubsubbroker.Consumer](t)(c, client.Close, err)
	},
	"aws_sqs": func(t *testing.T) (string, []string, inbox.Consumer) {
		rig := awsrig.New(t)
		queue := rig.Queue("", nil)
		return "sqs://" + queue, awsrig.Environment(rig.Through), rig.Consumer(sqsbroker.ConsumerConfig{Queue: queue})
	},
}

func TestTraceOfARequestIsWhole(t *testing.T) {
	t.Parallel()
	for system, open := range brokers {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			to, env, consumer := open(t)
			s, c := newShop(t), newCollector(t)
			provider := c.provider(t)
			requests := map[string]trace.SpanContext{}
			for i := range 20 {
				ctx, request := provider.Tracer("shop").Start(t.Context(), "POST /orders")
				s.enqueue(t, ctx, outbox.Message{Topic: "orders", Key: fmt.Sprint(i), Payload: []byte("{}")})
				request.End()
				requests[fmt.Sprint(i)] = request.SpanContext()
			}
			relay := s.relay(t, to, append(env, "OTEL_EXPORTER_OTLP_ENDPOINT="+c.http, "OTEL_BSP_SCHEDULE_DELAY=50")...)
			got := consume(t, tracing.Consumer(consumer, tracing.Config{Provider: provider}), len(requests))

			for key, request := range requests {
				id, h := request.SpanID().String(), got[key]
				if want := fmt.Sprintf("00-%s-%s-01", request.TraceID(), id); h.header != want || h.span.TraceID() != request.TraceID() {
					t.Errorf("message %s has the header %q and is handled in trace %s, want %q", key, h.header, h.span.TraceID(), want)
				}
				programs.Eventually(t, "a span of the relay links to the request", nil, func() error {
					return programs.Unless(slices.ContainsFunc(c.of("send"), func(s span) bool { return s.linksTo(id) && s.is["service.name"] == "postrider" }), "none links to %s", id)
				})
				if !slices.ContainsFunc(c.of("process"), func(s span) bool {
					return s.linksTo(id) && hex.EncodeToString(s.ParentSpanId) == id && hex.EncodeToString(s.SpanId) == h.span.SpanID().String()
				}) {
					t.Errorf("the handler's span of message %s is no linked child of the request", key)
				}
			}
			relay.Stop()
			c.check(t, system)
			if failures := slices.DeleteFunc(c.of("process"), func(s span) bool { return s.is["error.type"] == "" }); len(failures) != 1 {
				t.Errorf("%d spans show the handler's failure, want 1", len(failures))
			}
		})
	}
}

func TestSpansOfAFleetNameTheDatabase(t *testing.T) {
	t.Parallel()
	s, c, folder := newShop(t), newCollector(t), t.TempDir()
	must(t, os.WriteFile(filepath.Join(folder, "shop"), []byte(s.url), 0o600))
	s.enqueue(t, t.Context(), outbox.Message{Topic: "orders"})
	programs.Start(t, programs.Environment(t, "OTEL_EXPORTER_OTLP_ENDPOINT="+c.http, "OTEL_BSP_SCHEDULE_DELAY=50"), programs.Postrider,
		"relay", "--databases-folder", folder, "--home-database", "shop", "--to", "stdout:", "--http", "off")
	programs.Eventually(t, "a span names the database", nil, func() error {
		spans := c.of("send")
		return programs.Unless(len(spans) > 0 && spans[0].is["postrider.database"] == "shop", "the spans are %v", spans)
	})
}

func TestSystemOfSNS(t *testing.T) {
	p, err := snsbroker.NewPublisher(snsbroker.PublisherConfig{Client: sns.New(sns.Options{}), Topic: "arn:aws:sns:us-east-1:123456789012:orders"})
	if must(t, err); p.Endpoint().System != "aws.sns" {
		t.Errorf("the endpoint is %+v", p.Endpoint())
	}
}

func TestVariables(t *testing.T) {
	t.Parallel()
	closed, err := reserve.Ports(1)
	must(t, err)
	for name, c := range map[string]struct {
		env   string // HTTP, SECURE and GRPC stand for the collector's URLs, ADDRESS for the host:port of GRPC, and AUTHORITY for the CA of SECURE
		spans bool
		says  string
	}{
		"grpc":               {env: "EXPORTER_OTLP_TRACES_ENDPOINT=GRPC EXPORTER_OTLP_PROTOCOL=grpc SERVICE_NAME=outbox", spans: true},
		"a line end":         {env: "EXPORTER_OTLP_ENDPOINT=HTTP\n SERVICE_NAME=outbox EXPORTER_OTLP_HEADERS=key=hunter2%zz", spans: true},
		"host and port":      {env: "EXPORTER_OTLP_ENDPOINT=ADDRESS EXPORTER_OTLP_INSECURE=true EXPORTER_OTLP_PROTOCOL=grpc SERVICE_NAME=outbox", spans: true},
		"that implies gRPC":  {env: "EXPORTER_OTLP_TRACES_ENDPOINT=ADDRESS EXPORTER_OTLP_TRACES_INSECURE=True SERVICE_NAME=outbox", spans: true},
		"that implies TLS":   {env: "EXPORTER_OTLP_ENDPOINT=HTTP EXPORTER_OTLP_TRACES_ENDPOINT=ADDRESS EXPORTER_OTLP_TIMEOUT=500", says: "cannot send traces"},
		"that is not HTTP":   {env: "EXPORTER_OTLP_ENDPOINT=ADDRESS EXPORTER_OTLP_PROTOCOL=http/protobuf", says: "host:port for grpc"},
		"none":               {},
		"disabled":           {env: "EXPORTER_OTLP_ENDPOINT=HTTP SDK_DISABLED=True"},
		"no exporter":        {env: "EXPORTER_OTLP_ENDPOINT=HTTP TRACES_EXPORTER=none"},
		"another exporter":   {env: "EXPORTER_OTLP_ENDPOINT=HTTP TRACES_EXPORTER=zipkin", says: "must be otlp or none"},
		"another protocol":   {env: "EXPORTER_OTLP_ENDPOINT=HTTP EXPORTER_OTLP_PROTOCOL=http/json", says: "OTEL_EXPORTER_OTLP_PROTOCOL must be"},
		"quotation marks":    {env: `EXPORTER_OTLP_ENDPOINT="HTTP"`, says: "OTEL_EXPORTER_OTLP_ENDPOINT must be a URL"},
		"collector away":     {env: fmt.Sprint("EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:", closed[0]), says: "cannot send traces"},
		"a login in the URL": {env: fmt.Sprint("EXPORTER_OTLP_ENDPOINT=http://user:hunter2@127.0.0.1:", closed[0]), says: "into OTEL_EXPORTER_OTLP_HEADERS"},

		"https wins":          {env: "EXPORTER_OTLP_ENDPOINT=SECURE EXPORTER_OTLP_CERTIFICATE=AUTHORITY EXPORTER_OTLP_INSECURE=true SERVICE_NAME=outbox", spans: true},
		"https with a path":   {env: "EXPORTER_OTLP_TRACES_ENDPOINT=SECURE/v1/traces EXPORTER_OTLP_CERTIFICATE=AUTHORITY SERVICE_NAME=outbox", spans: true},
		"https wins for gRPC": {env: "EXPORTER_OTLP_ENDPOINT=https://ADDRESS EXPORTER_OTLP_INSECURE=true EXPORTER_OTLP_PROTOCOL=grpc EXPORTER_OTLP_TIMEOUT=500", says: "cannot send traces"},
		"no CA in the file":   {env: "EXPORTER_OTLP_ENDPOINT=SECURE EXPORTER_OTLP_CERTIFICATE=/dev/null", says: "OTEL_EXPORTER_OTLP_CERTIFICATE must"},
		"a redirect":          {env: "EXPORTER_OTLP_ENDPOINT=SECURE/moved EXPORTER_OTLP_CERTIFICATE=AUTHORITY", says: "redirect is never followed"},
	} {
		t.Run(name, func(t *testing.T) {
			s, got, messages := newShop(t), newCollector(t), 1
			if c.spans {
				messages = 2000 // enough for batches with more links than the SDK keeps by default
			}
			ctx, _ := got.provider(t).Tracer("shop").Start(t.Context(), "import")
			s.enqueue(t, ctx, slices.Repeat([]outbox.Message{{Topic: "orders"}}, messages)...)
			env := []string{"OTEL_BSP_SCHEDULE_DELAY=50"}
			for v := range strings.SplitSeq(strings.NewReplacer("=SECURE", "="+got.https, "AUTHORITY", got.authority, "HTTP", got.http, "GRPC", got.grpc, "ADDRESS", strings.TrimPrefix(got.grpc, "http://")).Replace(c.env), " ") {
				env = append(env, "OTEL_"+v)
			}
			relay := s.relay(t, "stdout:", env...)
			links := func() (n int) {
				for _, s := range got.of("send") {
					if s.is["service.name"] == "outbox" && s.is["postrider.route"] == "orders" {
						n += len(s.Links)
					}
				}
				return n
			}
			programs.Eventually(t, "all messages are sent", nil, func() error {
				said := relay.Output.String()
				return programs.Unless(strings.Contains(said, `"topic":"orders"`) && strings.Contains(said, c.says) && (!c.spans || links() == messages), "%d links, and no %q", links(), c.says)
			})
			relay.Stop()
			said := relay.Output.String()
			if !c.spans && len(got.of("send")) > 0 || strings.Contains(said, "hunter2") {
				t.Errorf("there are %d spans, or the log has a secret", len(got.of("send")))
			}
		})
	}
}
