package tracing_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/baggage"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/tracing"
)

const (
	traceID = "0af7651916cd43dd8448eb211c80319c"
	parent  = "00-" + traceID + "-b7ad6b7169203331-01"
)

func recording() (tracing.Config, *tracetest.SpanRecorder) {
	spans := tracetest.NewSpanRecorder()
	return tracing.Config{Provider: sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)), Endpoint: outbox.Endpoint{System: "kafka", Destination: "{topic}"}}, spans
}

func attributes(s sdk.ReadOnlySpan) map[string]string {
	all := map[string]string{}
	for _, a := range s.Attributes() {
		all[string(a.Key)] = a.Value.String()
	}
	return all
}

// refusing returns its error for the last message of a call.
type refusing struct{ err error }

func (r refusing) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	return append(make([]outbox.Result, len(msgs)-1), outbox.Result{Err: r.err})
}

func (refusing) Destination(m *outbox.Message) string { return m.Topic }

func TestSendLinksOnlyValidContexts(t *testing.T) {
	for header, links := range map[[2]string]int{
		{"traceparent", parent}: 1, {"Traceparent", parent}: 1, {"other", parent}: 0, {"traceparent", "nonsense"}: 0,
		{"traceparent", "ff" + parent[2:]}: 0, {"traceparent", strings.Replace(parent, traceID, strings.Repeat("0", 32), 1)}: 0,
	} {
		c, spans := recording()
		headers := map[string]string{header[0]: header[1]}
		m := outbox.Message{Topic: "orders", Headers: maps.Clone(headers)}
		tracing.Publisher(refusing{}, c).Publish(t.Context(), []outbox.Message{m})
		if got := len(spans.Ended()[0].Links()); got != links || !maps.Equal(m.Headers, headers) {
			t.Errorf("%v: %d links and headers %v, want %d and no change", header, got, m.Headers, links)
		}
	}
}

func TestSendShowsAFailure(t *testing.T) {
	secret := errors.New("redis://user:hunter2@host refuses")
	for want, err := range map[string]error{"permanent": outbox.Permanent(secret), "retryable": secret, "unavailable": outbox.Unavailable(secret), "timeout": outbox.TimedOut(secret)} {
		c, spans := recording()
		tracing.Publisher(refusing{err}, c).Publish(t.Context(), []outbox.Message{{Topic: "orders"}, {Topic: "mail"}})
		s := spans.Ended()[0]
		is := attributes(s)
		if s.Name() != "send {topic}" || is["error.type"] != want || is["messaging.batch.message_count"] != "2" || is["messaging.destination.name"] != "" {
			t.Errorf("%s: %s has %v", want, s.Name(), is)
		}
		if text := s.Status().Description; !strings.Contains(text, "refuses") || strings.Contains(text, "hunter2") {
			t.Errorf("%s: the status is %q", want, text)
		}
	}
}

func TestProcessInsideAnotherSpan(t *testing.T) {
	c, spans := recording()
	ctx, invocation := c.Provider.Tracer("lambda").Start(t.Context(), "invoke")
	err := tracing.Process(c)(func(ctx context.Context, _ outbox.Message) error {
		panic(baggage.FromContext(ctx).Member("tenant").Value())
	})(ctx, outbox.Message{Headers: map[string]string{"traceparent": parent, "baggage": "tenant=shop"}})
	if p, ok := errors.AsType[*inbox.PanicError](err); !ok || p.Value != "shop" {
		t.Errorf("the error is %v, want the panic with the baggage", err)
	}
	s := spans.Ended()[0]
	if !s.Parent().Equal(invocation.SpanContext()) || len(s.Links()) != 1 || s.Links()[0].SpanContext.TraceID().String() != traceID || attributes(s)["error.type"] == "" {
		t.Errorf("parent %v, links %v, attributes %v", s.Parent(), s.Links(), attributes(s))
	}
}
