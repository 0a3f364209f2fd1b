package outbox

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Timer is a message that can be replaced or cancelled until it fires. Its Topic, Key and Type identify
// it: at most one timer with the same three values is waiting. It needs a Key, and NotBefore is its due
// time.
//
// When it is due, a relay enqueues the message. Only then does it join the order of its key.
type Timer struct {
	Message
	// Latest limits how far replacements can postpone the timer: it is due at this time at the
	// latest. A replacement can move the limit earlier, but cannot extend or remove it. The default
	// is no limit.
	Latest time.Time
}

// Scheduler is an optional interface of an Inserter. Writer.Schedule and Writer.Cancel need it.
// After an error the caller must roll the transaction back.
type Scheduler[Tx any] interface {
	// Schedule creates the timer, or replaces the waiting one with the same topic, key and type. The timer
	// is valid and has an ID.
	Schedule(ctx context.Context, tx Tx, timer Timer) error
	// Cancel deletes the timer with this topic, key and type, and reports whether one was waiting.
	Cancel(ctx context.Context, tx Tx, topic, key, eventType string) (bool, error)
}

var (
	errNoTimerKey = errors.New("key is empty: a timer needs one, such as the order's ID, to be replaced or cancelled by")
	errNoDueTime  = errors.New("NotBefore is not set: give the time at which the timer is due")
)

// Schedule creates a timer inside tx, or replaces the waiting one with the same topic, key and type. If
// that one has fired, Schedule starts a new one. If tx rolls back, nothing changes. The timer cannot fire
// while tx is open.
//
// If the timer is invalid, nothing is written, and tx stays usable. After any other error the caller must
// roll tx back. The error is errors.ErrUnsupported if the Inserter does not implement Scheduler.
func (w *Writer[Tx]) Schedule(ctx context.Context, tx Tx, timer Timer) error {
	scheduler, err := w.scheduler()
	if err != nil {
		return err
	}
	timer.Headers = mergeHeaders(w.headersFrom(ctx), timer.Headers)
	if err := timer.validate(w.large); err != nil {
		return fmt.Errorf("outbox: nothing scheduled: %w", err)
	}
	if err := timer.setDefaults(); err != nil {
		return err
	}
	if err := scheduler.Schedule(ctx, tx, timer); err != nil {
		return w.writeError("schedule", err)
	}
	return nil
}

// Cancel deletes the timer with this topic, key and type inside tx. If it returns true and tx commits, the
// timer's message is never sent. If tx rolls back, the timer stays.
//
// False means that no timer was waiting: it has fired, or was never scheduled. Messages that tx then
// enqueues with this key are ordered after the fired message. The errors are those of Schedule.
func (w *Writer[Tx]) Cancel(ctx context.Context, tx Tx, topic, key, eventType string) (bool, error) {
	scheduler, err := w.scheduler()
	if err != nil {
		return false, err
	}
	name := Message{Topic: topic, Key: key, Type: eventType}
	if err := errors.Join(name.validate(false), checkTimerKey(key)); err != nil {
		return false, fmt.Errorf("outbox: nothing cancelled: %w", err)
	}
	cancelled, err := scheduler.Cancel(ctx, tx, topic, key, eventType)
	if err != nil {
		return false, fmt.Errorf("outbox: cancel: %w", err)
	}
	return cancelled, nil
}

func (w *Writer[Tx]) scheduler() (Scheduler[Tx], error) {
	scheduler, ok := w.inserter.(Scheduler[Tx])
	if !ok {
		return nil, fmt.Errorf("outbox: %T has no timers: %w", w.inserter, errors.ErrUnsupported)
	}
	return scheduler, nil
}

// Validate returns the error that Writer.Schedule would return for an invalid timer.
func (t *Timer) Validate() error { return t.validate(false) }

func (t *Timer) validate(large bool) error {
	errs := []error{t.Message.validate(large), checkTimerKey(t.Key)}
	if t.NotBefore.IsZero() {
		errs = append(errs, errNoDueTime)
	}
	return errors.Join(errs...)
}

func checkTimerKey(key string) error {
	if key == "" {
		return errNoTimerKey
	}
	return nil
}
