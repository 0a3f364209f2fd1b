package tracing

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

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
