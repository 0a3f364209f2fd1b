package pgstore

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/relay"
)

const (
	reportSQL  = `UPDATE {s}.member SET report = $2, reported_at = clock_timestamp() WHERE owner = $1 AND expires > '-infinity'`
	reportsSQL = `SELECT owner, reported_at, report::text FROM {s}.member
		WHERE expires > clock_timestamp() AND report IS NOT NULL AND reported_at IS NOT NULL ORDER BY owner COLLATE "C"`
)

// Report stores a relay's report of its current problems and traffic. See relay.Reporter.
// Applications do not need it.
func Report(ctx context.Context, db DB, schema Schema, owner string, r relay.Report) error {
	text, err := json.Marshal(r)
	if err == nil {
		_, err = db.Exec(ctx, schema.sql(reportSQL), owner, string(text))
	}
	if err != nil {
		return fmt.Errorf("save the relay's problems: %w", err)
	}
	return nil
}

// Reports returns the latest report of each running relay as JSON, keyed by owner.
// Applications do not need it.
func Reports(ctx context.Context, db DB, schema Schema) (map[string][]byte, error) {
	all := map[string][]byte{}
	var owner, report string
	rows, err := db.Query(ctx, schema.sql(reportsSQL))
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&owner, nil, &report}, func() error {
			all[owner] = []byte(report)
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read the relays' reports: %w", err)
	}
	return all, nil
}

// report adds what a relay reports to the status of its routes.
func (r *statusReader) report(row pgx.CollectableRow) error {
	var owner, report string
	var at time.Time
	if err := row.Scan(&owner, &at, &report); err != nil {
		return err
	}
	r.status.AddReport(owner, at, []byte(report))
	return nil
}
