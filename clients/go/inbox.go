package postrider

import (
	"context"
	"errors"
	"fmt"
)

// recordSQL gives its result as a number of rows, so a driver needs no method besides Exec.
const recordSQL = `SELECT 1 WHERE %s.inbox_record($1::pg_catalog.text, $2::pg_catalog.text::pg_catalog.uuid)`

// Record records in the inbox that the consumer handles the message with this id. If first is false,
// the message is a duplicate: skip it. Otherwise make your changes in the same transaction.
//
// While another transaction records the same message, Record waits. It fails after the session's
// lock_timeout, or after 10 seconds if there is none.
func (t Tx) Record(ctx context.Context, consumer, id string) (first bool, err error) {
	if consumer == "" {
		return false, errors.New(`postrider: record in the inbox: consumer is empty: give it a name, such as "billing"`)
	}
	if err := checkID(id); err != nil {
		return false, fmt.Errorf("postrider: record in the inbox: %w", err)
	}
	rows, err := t.run(ctx, recordSQL, consumer, id)
	if err != nil {
		return false, fmt.Errorf("postrider: record in the inbox: %w", err)
	}
	return rows == 1, nil
}
