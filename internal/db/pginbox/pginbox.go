// Package pginbox reads an inbox in PostgreSQL.
package pginbox

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/store/pgstore"
)

// Handled returns those of the messages that the inbox has for the consumer, each with the time of its record.
//
// It looks each id up by itself (OFFSET 0). With old statistics, the planner would otherwise read all
// records of the consumer for each call.
func Handled(ctx context.Context, inbox pgstore.Inbox, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	rows, err := inbox.DB.Query(ctx, `SELECT w.id, i.handled_at FROM unnest($2::text[]::uuid[]) AS w (id) CROSS JOIN LATERAL (
		SELECT handled_at FROM `+inbox.Schema.Table("inbox")+` WHERE consumer = $1 AND id = w.id OFFSET 0) AS i`, consumer, uuid.UUIDs(ids).Strings())
	if err != nil {
		return nil, err
	}
	handled := make(map[uuid.UUID]time.Time, len(ids))
	var id [16]byte
	var at time.Time
	_, err = pgx.ForEachRow(rows, []any{&id, &at}, func() error { handled[id] = at; return nil })
	return handled, err
}
