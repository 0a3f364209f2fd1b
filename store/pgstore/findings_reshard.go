package pgstore

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/storefindings"
)

// unservedSQL lists the shards that no relay has taken since a split, although a relay of their route has had 15 s to do so.
const unservedSQL = `SELECT route, array_agg(shard ORDER BY shard) FROM {s}.cursor AS c WHERE owner = '` + splitOwner + `'
	AND (SELECT max(joined_at) FROM {s}.member WHERE c.route = ANY (routes) AND expires > clock_timestamp()) < clock_timestamp() - interval '15 seconds'
	GROUP BY route ORDER BY route`

// findUnservedShards finds relays up to version 0.6.0 that have read the number of shards before a split.
func findUnservedShards(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	var name string
	var shards []int
	rows, _ := tx.Query(ctx, schema.sql(unservedSQL)) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&name, &shards}, func() error {
		explained := func(t admin.Trouble) bool { return t.Stops() }
		if route := s.Route(name); route != nil && !route.Paused && !slices.ContainsFunc(route.Troubles, explained) {
			s.Found = append(s.Found, storefindings.UnservedShards(name, shards))
		}
		return nil
	})
	return err
}

// findMissingForwarding finds the triggers of a split that somebody has dropped or disabled.
func findMissingForwarding(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	needed, err := formerParents(ctx, tx, schema)
	if err != nil || needed == 0 {
		return err
	}
	existing, err := forwarding(ctx, tx, schema)
	if err != nil {
		return err
	}
	var tables, repairs []string
	for shard := range needed {
		if !slices.Contains(existing, shard) {
			tables = append(tables, schema.Log(shard))
			repairs = append(repairs, schema.LogSQL(forwardTriggerSQL, shard))
		}
	}
	if tables != nil {
		s.Found = append(s.Found, storefindings.NotForwarding(tables, "SET lock_timeout = '500ms'; "+strings.Join(repairs, "; ")))
	}
	return nil
}
