package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
)

// overdueSQL reads one row of each shard's index parked_due. It skips rows that are due at once.
// They have no due time, so they cannot be late.
const overdueSQL = `SELECT c.route, min(first.due_at) FROM {s}.cursor AS c
	CROSS JOIN LATERAL (SELECT due_at FROM {s}.parked AS p WHERE p.route = c.route AND p.shard = c.shard AND p.due_at IS NOT NULL AND p.due_at > ` + byOperatorSQL + `
		ORDER BY p.due_at, p.arrival LIMIT 1) AS first
	WHERE first.due_at <= clock_timestamp() GROUP BY c.route`

// findOverdue sets OldestDue of each route: since when its parked messages are due. They wait
// for a relay, though they do not count as pending.
func findOverdue(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	rows, err := tx.Query(ctx, schema.sql(overdueSQL))
	if err != nil {
		return err
	}
	var name string
	var at time.Time
	_, err = pgx.ForEachRow(rows, []any{&name, &at}, func() error {
		if route := s.Route(name); route != nil {
			route.OldestDue = at
		}
		return nil
	})
	return err
}
