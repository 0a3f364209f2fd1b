package inbox

import (
	"context"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// Failure says why a message is given up.
type Failure struct {
	// State is the one that the message would get otherwise: outbox.StateFailed or outbox.StateExpired.
	State outbox.State
	// Error is the text of the last error, as operators would see it, or says that the message has expired.
	Error string
}

// GiveUp returns a copy of the Inbox whose Publisher has a give-up function. When a message would fail or expire, giveUp
// gets one attempt in place of the effect, and [AttemptOf] says why. The two functions have the same inbox record, so
// only one of them commits.
//
// If giveUp returns nil, the message counts as sent, and its key goes on. After outbox.Snooze or outbox.Unavailable it is
// called again. After any other error, the message fails with both errors. Consume and Handler never call it, because
// a broker decides when its messages fail.
func (i *Inbox[Tx]) GiveUp(giveUp func(ctx context.Context, tx Tx, m outbox.Message) error) *Inbox[Tx] {
	with := *i
	with.giveUp = giveUp
	return &with
}

// orGiveUp returns a function that runs the effect, or the give-up function if the relay asks for that.
func (i *Inbox[Tx]) orGiveUp(effect func(context.Context, Tx, outbox.Message) error) func(context.Context, Tx, outbox.Message) error {
	return func(ctx context.Context, tx Tx, m outbox.Message) error {
		failure := contract.AttemptOf(ctx, 0).Failure
		if failure == nil {
			return effect(ctx, tx, m)
		}
		failure.Reach()
		return i.giveUp(ctx, tx, m)
	}
}
