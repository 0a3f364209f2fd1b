package wrap

import (
	"context"
	"slices"

	"github.com/postrider/postrider/outbox"
)

// Run is the function of an outbox.Pipeliner. An Around gets it as next if the messages are a run.
// It may then get and return fewer results than there are messages.
type Run func(context.Context, []outbox.Message) []outbox.Result

// Publish calls the function.
func (r Run) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result { return r(ctx, msgs) }

// RunOf returns how p publishes runs, or nil. Unlike As, it never looks behind a wrapper.
func RunOf(p outbox.Publisher) Run {
	if pipeliner, ok := p.(outbox.Pipeliner); ok {
		return pipeliner.Pipeline(p)
	}
	return nil
}

// Pipeline implements outbox.Pipeliner. No other package can embed this type.
func (p *publisher) Pipeline(outbox.Publisher) func(context.Context, []outbox.Message) []outbox.Result {
	next := RunOf(p.next)
	if next == nil {
		return nil
	}
	return func(ctx context.Context, msgs []outbox.Message) []outbox.Result { return p.around(ctx, msgs, next) }
}

// FirstError returns the position of the first result with an error, or -1.
func FirstError(results []outbox.Result) int {
	return slices.IndexFunc(results, func(r outbox.Result) bool { return r.Err != nil })
}

// publishRest ends the run before the first message that has an error already.
func (r Run) publishRest(ctx context.Context, msgs []outbox.Message, results []outbox.Result) []outbox.Result {
	switch at := FirstError(results); at {
	case -1:
		return r(ctx, msgs)
	case 0:
		return results[:1]
	default:
		return r(ctx, msgs[:at])
	}
}

// PublishRest publishes the messages whose result has no error yet, and fills in their results. It
// returns results, or nil if p has not given one result for each message. The relay notices nil,
// while it would take an empty result for a message that was sent. A Run has its own rules.
func PublishRest(ctx context.Context, p outbox.Publisher, msgs []outbox.Message, results []outbox.Result) []outbox.Result {
	if run, ok := p.(Run); ok {
		return run.publishRest(ctx, msgs, results)
	}
	rest, places := make([]outbox.Message, 0, len(msgs)), make([]int, 0, len(msgs))
	for i, m := range msgs {
		if results[i].Err == nil {
			rest, places = append(rest, m), append(places, i)
		}
	}
	sent := p.Publish(ctx, rest)
	if len(sent) != len(rest) {
		return nil
	}
	for i, result := range sent {
		results[places[i]] = result
	}
	return results
}
