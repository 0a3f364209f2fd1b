package coverage

import (
	"context"
	"slices"

	"github.com/postrider/postrider/internal/text/topics"
)

// A topic is removed when the latest subscription lacks it, and no live relay has it. Until its grace
// period ends, its messages are parked with waits.Topic when their turn comes, and their keys go on. Such a
// message is overtaken: it is pending, and does not close its key.

// Live has the owners on the roster, and says whether each serves the route. Nil means that the roster
// is not known.
type Live map[string]bool

// Announce makes the relay's subscription the latest, also if it is an earlier one that a rollback
// brings back. Call it after Subscribe, when the relay starts.
func (c *Cursor) Announce(s Subscriber) {
	own := c.subscription(s.Topics, nil, 0)
	others := slices.DeleteFunc(c.record.Subscriptions, func(sub *Subscription) bool { return sub == own })
	c.record.Subscriptions = append(others, own)
}

// Ordered returns the wanted topics that are not removed. Only their messages block keys.
func (c *Cursor) Ordered(live Live) []string {
	all := c.record.Subscriptions
	if len(all) < 2 || live == nil {
		return c.Wanted()
	}
	patterns, known := all[len(all)-1].Topics, map[string]bool{}
	for _, sub := range all {
		for owner := range sub.Relays {
			if _, alive := live[owner]; alive {
				patterns, known[owner] = topics.Union(patterns, sub.Topics), true
			}
		}
	}
	for owner, serves := range live {
		if serves && !known[owner] { // it has sent no heartbeat yet, so it may have any topic
			return c.Wanted()
		}
	}
	return patterns
}

// Keys changes which parked messages of one cursor close their keys, in the transaction that takes its
// lease. All methods leave out replays, and messages without a key.
type Keys interface {
	// OvertakenTopics returns the topics of the overtaken messages.
	OvertakenTopics(ctx context.Context) ([]string, error)
	// Rejoin turns all pending messages with waits.Topic into blocked ones, with their present arrival.
	// Afterwards no blocked message is due.
	Rejoin(ctx context.Context) error
	// ClosingTopics returns the topics of the pending and retrying messages that close their keys.
	ClosingTopics(ctx context.Context) ([]string, error)
	// Recall makes those of one topic due at once.
	Recall(ctx context.Context, topic string) error
}

// ArrangeKeys prepares the parked messages for the lease that Acquire has described. r may be nil. If
// rejoined is true, the store must count the closed keys and promote their blocked messages afterwards.
func (c *Cursor) ArrangeKeys(ctx context.Context, r *Request, keys Keys) (rejoined bool, err error) {
	if r == nil {
		return false, nil
	}
	overtaken, err := keys.OvertakenTopics(ctx)
	if err != nil {
		return false, err
	}
	// After a rollback they precede what their keys have not sent yet, so each topic keeps its order.
	rejoined = slices.ContainsFunc(overtaken, func(topic string) bool { return topics.Match(r.Topics, topic) })
	if rejoined {
		if err := keys.Rejoin(ctx); err != nil {
			return false, err
		}
	}
	return rejoined, c.recallRemoved(ctx, r, keys)
}

// recallRemoved keeps a removed topic's messages from closing their keys until their next attempt. With
// Request.KeepsKeys, they may until the grace period has ended.
func (c *Cursor) recallRemoved(ctx context.Context, r *Request, keys Keys) error {
	ordered := r.Ordered
	if r.KeepsKeys {
		ordered = c.Topics
	}
	mayHaveRemoved := !topics.Covers(ordered, c.Topics) || c.Former() != nil
	if !mayHaveRemoved {
		return nil
	}
	closing, err := keys.ClosingTopics(ctx)
	if err != nil {
		return err
	}
	for _, topic := range closing {
		if topics.Match(ordered, topic) {
			continue
		}
		if err := keys.Recall(ctx, topic); err != nil {
			return err
		}
	}
	return nil
}
