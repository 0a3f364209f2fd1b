package redisbroker

import (
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// entry is an entry of the stream that Redis delivered to us. We have neither acknowledged it
// nor given it back.
type entry struct {
	consume.Claim
	s          *session
	id         string
	fields     map[string]any
	message    outbox.Message
	err        error // why the message cannot be decoded
	deliveries int   // number of deliveries, including this one
	counted    bool  // this delivery counts; see GiveBack; the session's lock guards it
}

var _ consume.Delivery = (*entry)(nil)

func (e *entry) Key() string { return e.id }

func (e *entry) Message() (outbox.Message, error) { return e.message, e.err }

func (e *entry) Attrs() []any { return []any{"entry", e.id} }

// Begin reports whether the entry is still ours. If we try an entry again that we have held all
// the time, Begin makes Redis count the delivery.
func (e *entry) Begin(count int) (ours bool, err error) {
	if count > e.deliveries {
		if ours, err = e.s.countAgain(e); err != nil {
			return false, err
		}
		if !ours {
			e.s.dropNotOurs(e)
			return false, nil
		}
	}
	e.s.Lock()
	e.counted, ours = true, !e.Lost
	e.s.Unlock()
	if !ours {
		e.s.Remove(e)
	}
	return ours, nil
}

// End has a finished entry acknowledged.
func (e *entry) End(how consume.Outcome) {
	e.s.Lock()
	e.counted = how != consume.Spared
	e.s.Unlock()
	if how == consume.Done {
		e.s.Finish(e)
	}
}

// Bury adds the entry to the dead letters.
func (e *entry) Bury(why error) error {
	ctx, cancel := e.s.request()
	defer cancel()
	cfg := &e.s.cfg
	if err := cfg.Client.XAdd(ctx, &redis.XAddArgs{Stream: cfg.DeadLetters, Values: e.deadLetter(why)}).Err(); err != nil {
		return classify(fmt.Errorf("redisbroker: add to stream %q, the dead letters of stream %q: %w", cfg.DeadLetters, cfg.Stream, err), false)
	}
	return nil
}

// deadLetter returns the fields of the original entry, and fields that say why it failed.
func (e *entry) deadLetter(why error) []any {
	return append(originalFields(e.fields),
		fieldError, consume.ErrorText(why),
		fieldSource, e.s.cfg.Stream, fieldSourceID, e.id, fieldGroup, e.s.cfg.Group,
		fieldDeliveries, strconv.Itoa(e.deliveries),
	)
}

// originalFields returns the fields that an entry had before it became a dead letter.
func originalFields(fields map[string]any) []any {
	values := make([]any, 0, 2*len(fields)+2*len(reservedFields))
	for name, value := range fields {
		if name == FieldPayload || !reservedFields[name] {
			values = append(values, name, value)
		}
	}
	return values
}
