// Package pginbox looks into an inbox in PostgreSQL. It reads records, and finds the session of a
// handler's transaction by the advisory lock of its record; see tryRecord in package pgstore.
package pginbox

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// Querier is a pool or a connection.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Handled returns those of the messages that the inbox has for the consumer, each with the time of its record.
// table is the quoted name of the inbox's table.
//
// It looks each id up by itself (OFFSET 0). With old statistics, the planner would otherwise read all
// records of the consumer for each call.
func Handled(ctx context.Context, db Querier, table, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	rows, err := db.Query(ctx, `SELECT w.id, i.handled_at FROM unnest($2::text[]::uuid[]) AS w (id) CROSS JOIN LATERAL (
		SELECT handled_at FROM `+table+` WHERE consumer = $1 AND id = w.id OFFSET 0) AS i`, consumer, uuid.UUIDs(ids).Strings())
	if err != nil {
		return nil, err
	}
	handled := make(map[uuid.UUID]time.Time, len(ids))
	var id [16]byte
	var at time.Time
	_, err = pgx.ForEachRow(rows, []any{&id, &at}, func() error { handled[id] = at; return nil })
	return handled, err
}

// HasRecords reports whether the inbox has any message of a consumer.
func HasRecords(ctx context.Context, db Querier, table, consumer string) (bool, error) {
	rows, err := db.Query(ctx, `SELECT count(*) > 0 FROM (SELECT FROM `+table+` WHERE consumer = $1 ORDER BY id LIMIT 1) AS i`, consumer)
	if err != nil {
		return false, err
	}
	return pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
}
