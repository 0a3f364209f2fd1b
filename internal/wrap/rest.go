package wrap

import (
	"context"

	"github.com/postrider/postrider/outbox"
)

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
