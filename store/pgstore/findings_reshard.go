package pgstore

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/reshard"
	"github.com/postrider/postrider/internal/text/storefindings"
)

// findSplitOrLockers does not blame a running split for its locks.
func findSplitOrLockers(ctx context.Context, tx pgx.Tx, schema Schema, o admin.StatusOptions, s *admin.Status) error {
	if !reshard.Running(ctx, tx, schema.Name()) {
		return findLockers(ctx, tx, schema, o, s)
	}
	s.Found = append(s.Found, storefindings.Resharding())
	return nil
}

// takeoverTime is more than running relays need to take a free shard.
const takeoverTime = 15 * time.Second

// unservedSQL lists the shards without a lease, of the routes that have a relay. It leaves out a route for $1 after
// a relay has joined or left, or the route was resumed.
const unservedSQL = `SELECT route, array_agg(shard ORDER BY shard) FROM {s}.cursor AS c WHERE lease_until <= clock_timestamp()
		AND EXISTS (SELECT FROM {s}.member WHERE c.route = ANY (routes) AND expires > clock_timestamp())
		AND clock_timestamp() - $1::interval > ALL (
			SELECT CASE WHEN expires > clock_timestamp() THEN joined_at ELSE greatest(expires, reported_at) END FROM {s}.member
			UNION ALL SELECT updated_at FROM {s}.route WHERE name = c.route)
	GROUP BY route ORDER BY route`

// findUnservedShards finds the effect of a relay up to version 0.6.0 that has read the number of shards before a split.
// A shard also has no lease during a handover, so this is only a note until messages are late.
func findUnservedShards(ctx context.Context, tx pgx.Tx, schema Schema, s *admin.Status) error {
	var name string
	var shards []int
	rows, _ := tx.Query(ctx, schema.sql(unservedSQL), takeoverTime) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&name, &shards}, func() error {
		explained := func(t admin.Trouble) bool { return t.Stops() }
		if route := s.Route(name); route != nil && !route.Paused && !slices.ContainsFunc(route.Troubles, explained) {
			s.Found = append(s.Found, storefindings.UnservedShards(name, shards, admin.Age(route.OldestPending, s.At) > takeoverTime))
		}
		return nil
	})
	return err
}

// findAfterSplit finds the problems that only a resharded outbox can have.
func findAfterSplit(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	parents, err := formerParents(ctx, tx, schema, s.Shards)
	if err != nil || parents == 0 {
		return err
	}
	if err := findUnservedShards(ctx, tx, schema, s); err != nil {
		return err
	}
	return findMissingForwarding(ctx, tx, schema, parents, s)
}

// findMissingForwarding finds the triggers of the first shards that somebody has dropped or disabled.
func findMissingForwarding(ctx context.Context, tx pgx.Tx, schema Schema, needed int, s *admin.Status) error {
	existing, err := forwarding(ctx, tx, schema)
	if err != nil {
		return err
	}
	var tables, repairs []string
	for shard := range needed {
		if !slices.Contains(existing, shard) {
			tables = append(tables, schema.Log(shard))
			repairs = append(repairs, schema.lockedScript(shard, forwardTriggerSQL))
		}
	}
	if tables != nil {
		s.Found = append(s.Found, storefindings.NotForwarding(tables, strings.Join(repairs, "; ")))
	}
	return nil
}
