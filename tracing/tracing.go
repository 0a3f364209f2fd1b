// Package tracing adds OpenTelemetry tracing to messages. Its spans follow version 1.43.0 of the
// semantic conventions for messaging.
//
// Use it to follow a trace from the producer to the handler. An application stores its trace
// context in each message's headers ([Headers]). Nothing changes these headers on the way. The
// relay's span links to that context ([Publisher]), and the consumer's span continues the trace
// ([Consumer]). With postrider.Work, set TopicOptions.Headers to [Headers], and add [Process] to
// Options.Middleware.
//
// The package uses only OpenTelemetry's API. Your program sets up the SDK and the exporter.
//
// # Attributes
//
//	messaging.system                 kafka, rabbitmq, aws_sqs, aws.sns, aws.eventbridge, gcp_pubsub, nats, redis, webhook
//	messaging.operation.name, .type  send, process, settle
//	messaging.destination.name       absent when consuming several Kafka topics
//	messaging.destination.template   a destination with placeholders; it also names the span
//	messaging.consumer.group.name    on Kafka, NATS and Redis
//	messaging.message.id             the message's ID; in a batch, on each link
//	messaging.batch.message_count    for two or more messages
//	error.type                       of the first error: retryable, permanent, unavailable, timeout
//	postrider.route                  the route
//	postrider.database               the database, in a fleet
package tracing

import (
	"cmp"
	"context"
	"strings"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// Config holds the optional settings of Publisher, Consumer and Process.
type Config struct {
	// Provider creates the spans. The default is otel.GetTracerProvider().
	Provider trace.TracerProvider
	// Propagator reads a message's context from its headers. The default is W3C Trace Context and
	// Baggage, which Headers writes.
	Propagator propagation.TextMapPropagator
	// Endpoint names the broker and the destination. The default is what the publisher or consumer
	// says, if it is an outbox.Endpointer.
	Endpoint outbox.Endpoint
	// Attributes are added to every span.
	Attributes []attribute.KeyValue
}

var w3c = propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})

// Headers writes the trace context and the baggage of ctx into headers, in the formats of the W3C.
// Give it to outbox.Writer.WithHeaders. Without a span and baggage it writes nothing.
func Headers(ctx context.Context, headers map[string]string) {
	w3c.Inject(ctx, propagation.MapCarrier(headers))
}

// tracer starts the spans of one endpoint.
type tracer struct {
	trace.Tracer
	propagator  propagation.TextMapPropagator
	destination string
	template    bool                 // destination has placeholders
	attributes  []attribute.KeyValue // of every span
}

// newTracer fills in the defaults. of is the publisher or consumer, and may be nil.
func newTracer[T any](c Config, of T) *tracer {
	if e, ok := wrap.As[outbox.Endpointer](of); ok && c.Endpoint == (outbox.Endpoint{}) {
		c.Endpoint = e.Endpoint()
	}
	if c.Provider == nil {
		c.Provider = otel.GetTracerProvider()
	}
	if c.Propagator == nil {
		c.Propagator = w3c
	}
	e := c.Endpoint
	t := &tracer{
		Tracer:     c.Provider.Tracer("github.com/postrider/postrider/tracing", trace.WithSchemaURL(semconv.SchemaURL)),
		propagator: c.Propagator, destination: e.Destination, template: strings.Contains(e.Destination, "{"),
		attributes: append([]attribute.KeyValue{semconv.MessagingSystemKey.String(cmp.Or(e.System, "unknown"))}, c.Attributes...),
	}
	if t.template {
		t.attributes = append(t.attributes, semconv.MessagingDestinationTemplate(e.Destination))
	} else if e.Destination != "" {
		t.attributes = append(t.attributes, semconv.MessagingDestinationName(e.Destination))
	}
	if e.Group != "" {
		t.attributes = append(t.attributes, semconv.MessagingConsumerGroupName(e.Group))
	}
	return t
}

// start starts a span. operation is its messaging.operation.type, which is also its name.
func (t *tracer) start(ctx context.Context, operation attribute.KeyValue, kind trace.SpanKind, links []trace.Link, more ...attribute.KeyValue) (context.Context, trace.Span) {
	name := operation.Value.AsString()
	return t.Start(ctx, strings.TrimSpace(name+" "+t.destination), trace.WithSpanKind(kind), trace.WithLinks(links...),
		trace.WithAttributes(t.attributes...), trace.WithAttributes(operation, semconv.MessagingOperationName(name)), trace.WithAttributes(more...))
}

// extract returns ctx with the message's context and baggage. The message's context is not valid
// if the headers have none.
func (t *tracer) extract(ctx context.Context, m *outbox.Message) (context.Context, trace.SpanContext) {
	ctx = t.propagator.Extract(trace.ContextWithSpanContext(ctx, trace.SpanContext{}), carrier(m.Headers))
	return ctx, trace.SpanContextFromContext(ctx)
}

// carrier finds a header in any case, as W3C Trace Context asks of receivers. Go's HTTP headers,
// for one, are written "Traceparent".
type carrier propagation.MapCarrier

func (c carrier) Get(name string) string {
	if value, ok := c[name]; ok {
		return value
	}
	for have, value := range c {
		if strings.EqualFold(have, name) {
			return value
		}
	}
	return ""
}

func (carrier) Set(string, string) {} // a message's headers stay as they are
func (c carrier) Keys() []string   { return propagation.MapCarrier(c).Keys() }

// end ends a span. error.type is the class of the error, because it must have few values.
func end(span trace.Span, err error) {
	if outbox.SnoozeDelay(err) > 0 {
		span.AddEvent("snoozed", trace.WithAttributes(attribute.String("reason", clean.ErrorText(err))))
	} else if err != nil {
		kind := outbox.ClassOf(err).String()
		if outbox.IsTimeout(err) {
			kind = "timeout"
		}
		span.SetAttributes(semconv.ErrorTypeKey.String(kind))
		span.SetStatus(codes.Error, clean.ErrorText(err))
	}
	span.End()
}

func idOf(m *outbox.Message) attribute.KeyValue { return semconv.MessagingMessageID(m.ID.String()) }

// MaxLinks is the maximum number of links on a span of a relay: one for each message of a batch.
// OpenTelemetry's SDK keeps only 128, unless you raise its LinkCountLimit.
const MaxLinks = 500

// Publisher returns a publisher that records a span "send DESTINATION" for each call of p. The span
// links to the context of each message. It has the error of the first message that failed. A relay
// still finds the optional interfaces of p.
func Publisher(p outbox.Publisher, c Config) outbox.Publisher {
	s := &sender{tracer: newTracer(c, p)}
	if s.template {
		s.resolver, _ = wrap.As[outbox.Resolver](p)
	}
	_, s.handler = wrap.As[contract.HandlerPublisher](p)
	return wrap.Publisher(p, s.send)
}

type sender struct {
	*tracer
	resolver outbox.Resolver // nil: all spans have the same destination
	handler  bool            // the publisher runs a handler
}

func (s *sender) send(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
	if len(msgs) == 0 {
		return next.Publish(ctx, msgs)
	}
	if _, run := next.(wrap.Run); run {
		msgs = msgs[:min(len(msgs), MaxLinks)]
	}
	ctx, span := s.start(ctx, semconv.MessagingOperationTypeSend, trace.SpanKindClient, s.links(msgs), s.describe(msgs)...)
	if s.handler { // its spans belong to the message's trace, as they do behind a broker
		ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{})
	}
	var failure error
	defer func() { end(span, failure) }() // also after a panic
	results := next.Publish(ctx, msgs)
	if i := wrap.FirstError(results); i >= 0 {
		failure = results[i].Err
	}
	return results
}

// links returns a link for each message that has a context.
func (s *sender) links(msgs []outbox.Message) (links []trace.Link) {
	for i := range msgs {
		if len(msgs[i].Headers) == 0 {
			continue
		}
		if _, created := s.extract(context.Background(), &msgs[i]); created.IsValid() {
			links = append(links, trace.Link{SpanContext: created, Attributes: []attribute.KeyValue{idOf(&msgs[i])}})
		}
	}
	return links
}

// describe returns the attributes that hold for all messages of a call.
func (s *sender) describe(msgs []outbox.Message) []attribute.KeyValue {
	all := []attribute.KeyValue{idOf(&msgs[0])}
	if len(msgs) > 1 {
		all[0] = semconv.MessagingBatchMessageCount(len(msgs))
	}
	if s.resolver == nil {
		return all
	}
	name := s.resolver.Destination(&msgs[0])
	for i := 1; i < len(msgs); i++ {
		if s.resolver.Destination(&msgs[i]) != name {
			return all
		}
	}
	return append(all, semconv.MessagingDestinationName(name))
}

// Consumer returns a consumer that records the spans of Process. The consumers of this module also
// record a span "settle DESTINATION" each time they acknowledge messages.
func Consumer(from inbox.Consumer, c Config) inbox.Consumer {
	return &consumer{from, newTracer(c, from)}
}

type consumer struct {
	from inbox.Consumer
	*tracer
}

func (c *consumer) Consume(ctx context.Context, handle inbox.Handler) error {
	// A span of the program that lasts as long as Consume must not become the parent of everything.
	ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{})
	return c.from.Consume(contract.WithAckWatcher(ctx, c.settle), c.process(handle))
}

// Process returns a Middleware that records a span "process DESTINATION" for each call of the
// handler. Use it where there is no Consumer, as in AWS Lambda, and set Config.Endpoint.
//
// The span links to the message's context, and is its child. If the handler's context has a span
// already, that is the parent instead, unless that span comes from the context passed to the relay's
// Run. The handler gets the span and the message's baggage. A panic of the handler becomes an error, as
// with inbox.Recover.
func Process(c Config) inbox.Middleware { return newTracer[inbox.Consumer](c, nil).process }

func (t *tracer) process(handle inbox.Handler) inbox.Handler {
	handle = inbox.Recover(handle)
	return func(ctx context.Context, m outbox.Message) error {
		around := trace.SpanFromContext(ctx)
		caller := contract.CallerOf(ctx)
		isRelays := caller != nil && around.SpanContext().Equal(trace.SpanContextFromContext(caller))
		ctx, created := t.extract(ctx, &m)
		if around.SpanContext().IsValid() && !isRelays {
			ctx = trace.ContextWithSpan(ctx, around)
		}
		var links []trace.Link
		if created.IsValid() {
			links = []trace.Link{{SpanContext: created}}
		}
		ctx, span := t.start(ctx, semconv.MessagingOperationTypeProcess, trace.SpanKindConsumer, links, idOf(&m))
		err := handle(ctx, m)
		end(span, err)
		return err
	}
}

// settle is a contract.AckWatcher.
func (t *tracer) settle(messages int) func(error) {
	var count []attribute.KeyValue
	if messages > 1 {
		count = append(count, semconv.MessagingBatchMessageCount(messages))
	}
	_, span := t.start(context.Background(), semconv.MessagingOperationTypeSettle, trace.SpanKindClient, nil, count...)
	return func(err error) { end(span, err) }
}
