package tracing

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/wrap"
	"github.com/postrider/postrider/outbox"
)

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
