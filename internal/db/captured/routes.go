package captured

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/adopted"
)

// routesSQL gives each route the last of the faults $2 whose topic in $1 it sends.
const routesSQL = `SELECT coalesce(jsonb_object_agg(route, fault ORDER BY place), '{}')
	FROM (SELECT DISTINCT route, topics FROM %[1]s.cursor) AS r
	JOIN unnest($1::text[], $2::text[]) WITH ORDINALITY AS broken (topic, fault, place) ON %[1]s.takes_topic(topics, topic)`

// Broken returns the fault of a captured table for each route that sends the topic of a broken one.
func Broken(ctx context.Context, db adopted.Querier, schema string) (map[string]string, error) {
	all, err := All(ctx, db, schema)
	if err != nil {
		return nil, err
	}
	var topics, faults []string
	for _, t := range all {
		if t.Fault.Why != "" {
			topics = append(topics, t.Topic)
			faults = append(faults, "table "+cmp.Or(t.Fault.Name, t.CapturedAs())+" "+t.Fault.Why)
		}
	}
	broken := map[string]string{}
	if len(faults) == 0 {
		return broken, nil
	}
	if err := db.QueryRow(ctx, fmt.Sprintf(routesSQL, pgx.Identifier{schema}.Sanitize()), topics, faults).Scan(&broken); err != nil {
		return nil, fmt.Errorf("find the routes of the captured tables: %w", err)
	}
	return broken, nil
}
