package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
)

// scanUnroutedSQL has the parameters and the result of scanLogSQL. It compares each topic with the
// routes only once: taken has the number after which a route takes the topic.
const scanUnroutedSQL = `WITH looked AS MATERIALIZED (SELECT seq FROM {log} WHERE seq > $3 AND seq <= $4 ORDER BY seq LIMIT $5),
	fitting AS MATERIALIZED (SELECT seq, id, topic, key, type, created_at, not_before, expires FROM {log}
		WHERE seq > $3 AND seq <= (SELECT max(seq) FROM looked) AND ` + messageFilterSQL + `),
	routes AS MATERIALIZED (SELECT route, topics, started FROM {s}.cursor WHERE shard = $2 AND route <> $1),
	taken AS MATERIALIZED (SELECT jsonb_object_agg(t.topic, (SELECT min(started) FROM routes WHERE {s}.takes_topic(topics, t.topic))) AS after
		FROM (SELECT DISTINCT topic FROM fitting) AS t),
	found AS (SELECT l.*, '` + string(admin.NoRoute) + `'::text AS state, 0 AS attempts, ''::text AS error, NULL::timestamptz AS due_at, NULL::timestamptz AS changed_at,
			false AS holds, 0::bigint AS replay, ''::text AS error_class
		FROM fitting AS l WHERE CASE WHEN l.seq > ((SELECT after FROM taken) ->> l.topic::text)::bigint THEN false
			ELSE NOT EXISTS (SELECT FROM {s}.parked AS p WHERE p.route = ANY (ARRAY(SELECT route FROM routes)) AND p.shard = $2 AND p.seq = l.seq OFFSET 0) END)` + scanResultSQL

// ScanUnrouted returns the next messages of a shard that no route takes. It implements
// admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, s admin.Scan) (admin.Window, error) {
	w := admin.Window{Last: s.After}
	err := a.read(ctx, func(tx pgx.Tx) error {
		from, to, err := a.bounds(ctx, tx, s)
		if err != nil || from >= to {
			return err
		}
		return a.scan(ctx, tx, a.schema.LogSQL(scanUnroutedSQL, s.Shard), s, from, to, &w)
	})
	if err != nil {
		return admin.Window{}, fmt.Errorf("list messages of shard %d that no route takes: %w", s.Shard, err)
	}
	return w, nil
}
