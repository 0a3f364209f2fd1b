package postrider

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	scheduleSQL = `SELECT %s.schedule_bytes($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text, $4::pg_catalog.text,
		$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz,
		$9::pg_catalog.text::pg_catalog.uuid, $10::pg_catalog.timestamptz)`
	// cancelSQL gives its result as a number of rows, like recordSQL.
	cancelSQL = `SELECT 1 WHERE %s.cancel($1::pg_catalog.text, $2::pg_catalog.text, $3::pg_catalog.text)`
)

// Timer is a message that can be replaced or cancelled until it fires. Its Topic, Key and Type identify
// it: at most one timer with the same three values is waiting. It needs a Key, and NotBefore is its due
// time.
type Timer struct {
	Message
	// Latest limits how far replacements can postpone the timer: it is due at this time at the
	// latest. The default is no limit.
	Latest time.Time
}

// Schedule creates a timer, or replaces the waiting one with the same topic, key and type. If the timer is
// invalid, it writes nothing. After any other error, roll back.
func (t Tx) Schedule(ctx context.Context, timer Timer) error {
	args, err := timer.arguments()
	errs := []error{err, checkTimerKey(timer.Key)}
	if timer.NotBefore.IsZero() {
		errs = append(errs, errors.New("NotBefore is not set: give the time at which the timer is due"))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("postrider: nothing scheduled: %w", err)
	}
	if _, err := t.run(ctx, scheduleSQL, append(args, timeOrNull(timer.Latest))...); err != nil {
		return fmt.Errorf("postrider: schedule: %w", err)
	}
	return nil
}

// Cancel deletes the timer with this topic, key and type. If it returns true and the transaction commits,
// the timer's message is never sent. False means that the timer has fired, or was never scheduled.
func (t Tx) Cancel(ctx context.Context, topic, key, eventType string) (bool, error) {
	_, err := Message{Topic: topic, Key: key, Type: eventType}.arguments()
	if err := errors.Join(err, checkTimerKey(key)); err != nil {
		return false, fmt.Errorf("postrider: nothing cancelled: %w", err)
	}
	rows, err := t.run(ctx, cancelSQL, topic, key, eventType)
	if err != nil {
		return false, fmt.Errorf("postrider: cancel: %w", err)
	}
	return rows == 1, nil
}

func checkTimerKey(key string) error {
	if key == "" {
		return errors.New("key is empty: a timer needs one, such as the order's ID, to be replaced or cancelled by")
	}
	return nil
}
