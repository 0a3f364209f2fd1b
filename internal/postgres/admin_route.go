package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/routenames"
)

const (
	pauseSQL = `INSERT INTO {s}.route AS r (name, paused_at, paused_by, paused_note) VALUES ($1, clock_timestamp(), $2, $3)
		ON CONFLICT (name) DO UPDATE SET paused_at = excluded.paused_at, paused_by = excluded.paused_by, paused_note = excluded.paused_note, updated_at = clock_timestamp()
		WHERE r.paused_at IS NULL RETURNING name`

	resumeSQL = `UPDATE {s}.route SET paused_at = NULL, paused_by = '', paused_note = '', updated_at = clock_timestamp()
		WHERE name = $1 AND paused_at IS NOT NULL RETURNING name`

	// lockRouteSQL locks the cursors before anything is changed. A relay that wants to take a
	// shard waits for that lock. Then it sees that the route is paused.
	lockRouteSQL = `SELECT shard, pos, topics, (SELECT coalesce(sum(upper(r) - lower(r)), 0)::bigint FROM unnest(unsettled) AS r),
			CASE WHEN lease_until > clock_timestamp() THEN owner ELSE '' END
		FROM {s}.cursor WHERE route = $1 ORDER BY shard FOR UPDATE`
	servedBySQL = `SELECT owner FROM {s}.member WHERE $1 = ANY (routes) AND expires > clock_timestamp() LIMIT 1`

	// endRouteLeasesSQL fences the route's relays. removePauseSQL keeps other relays from taking
	// the route until it is gone.
	endRouteLeasesSQL = `UPDATE {s}.cursor SET token = gen_random_uuid(), lease_until = '-infinity' WHERE route = $1`
	removePauseSQL    = `INSERT INTO {s}.route (name, paused_at, paused_by, paused_note) VALUES ($1, clock_timestamp(), $2, 'being removed')
		ON CONFLICT (name) DO UPDATE SET paused_at = excluded.paused_at, paused_by = excluded.paused_by, paused_note = excluded.paused_note, updated_at = clock_timestamp()`

	// removeParkedSQL deletes one page of parked messages. The page begins after the last row of
	// the page before. So it does not read the dead rows that the earlier pages left.
	removeParkedSQL = `WITH page AS MATERIALIZED (
			SELECT shard, seq FROM {s}.parked WHERE route = $1 AND (shard, seq) > ($2, $3) ORDER BY shard, seq LIMIT $4),
		gone AS (DELETE FROM {s}.parked AS p USING page WHERE p.route = $1 AND p.shard = page.shard AND p.seq = page.seq)
		SELECT shard, seq, (SELECT count(*) FROM page) FROM page ORDER BY shard DESC, seq DESC LIMIT 1`
)

// removeRestSQL deletes what is left of a route, as the last step of its removal.
var removeRestSQL = []string{
	`DELETE FROM {s}.gap WHERE route = $1`, `DELETE FROM {s}.mark WHERE route = $1`, `DELETE FROM {s}.cursor WHERE route = $1`, `DELETE FROM {s}.route WHERE name = $1`,
}

const (
	// mayWithdrawSQL is false for a role from an older script. Its removal then counts as an outage of the route's schedules.
	mayWithdrawSQL = `SELECT has_column_privilege($1::text, 'route', 'UPDATE')`
	// withdrawRouteSQL locks the rows in the same order as the relays.
	withdrawRouteSQL = `UPDATE {s}.cron SET route = '' WHERE topic IN (SELECT topic FROM {s}.cron WHERE route = $1 ORDER BY topic FOR UPDATE)`
)

// removePage is how many parked messages one transaction deletes.
const removePage = 5000

// SetPaused pauses or resumes a route. changed is false if the route was already in that state. It
// implements admin.Router.
func (a *Admin) SetPaused(ctx context.Context, route string, paused bool, entry *admin.Entry) (changed bool, err error) {
	err = a.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		statement, args := resumeSQL, []any{route}
		if paused {
			statement, args = pauseSQL, []any{route, errorText(entry.By), errorText(entry.Note)}
		}
		var name string
		err := tx.QueryRow(ctx, a.schema.SQL(statement), args...).Scan(&name)
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}
		if err != nil {
			return err
		}
		changed = true
		return a.recordEntry(ctx, tx, written, 0)
	})
	if err != nil {
		return false, fmt.Errorf("%s route %s: %w", entry.Action, route, err)
	}
	return changed, nil
}

// FreeName frees an earlier name of a route. It implements admin.Router.
func (a *Admin) FreeName(ctx context.Context, name string, entry *admin.Entry) (freed bool, err error) {
	err = a.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) (err error) {
		if freed, err = routenames.Free(ctx, a.schema.coverage(tx), name); err != nil || !freed {
			return err
		}
		return a.recordEntry(ctx, tx, written, 0)
	})
	if err != nil {
		return false, fmt.Errorf("free the name %s: %w", name, err)
	}
	return freed, nil
}

// RemoveRoute deletes all stored state of a route. It implements admin.Router. The cursors are
// deleted last, so an interrupted removal remains visible and another call can finish it. The error
// wraps admin.ErrServed if a relay serves the route, unless force is true.
func (a *Admin) RemoveRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (admin.Removed, error) {
	removed, err := a.removeRoute(ctx, route, force, entry)
	if err != nil {
		return removed, fmt.Errorf("remove route %s: %w", route, err)
	}
	return removed, nil
}

func (a *Admin) removeRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (removed admin.Removed, err error) {
	err = a.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		removed.Pending, err = a.keepRelaysAway(ctx, tx, route, force, entry.By)
		if err == nil {
			err = a.schema.retire(ctx, tx, route)
		}
		if err != nil {
			return err
		}
		return a.recordEntry(ctx, tx, written, 0)
	})
	if err != nil {
		return admin.Removed{}, err
	}
	shard, seq, n := -1, int64(0), int64(removePage)
	for n == removePage {
		err := a.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
			err := tx.QueryRow(ctx, a.schema.SQL(removeParkedSQL), route, shard, seq, removePage).Scan(&shard, &seq, &n)
			if errors.Is(err, pgx.ErrNoRows) {
				n = 0
				return nil
			}
			if err != nil {
				return err
			}
			return a.recordEntry(ctx, tx, written, n)
		})
		if err != nil {
			return removed, err
		}
		removed.Parked += n
	}
	return removed, a.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		var mayWithdraw bool
		if err := tx.QueryRow(ctx, mayWithdrawSQL, a.schema.Table("cron")).Scan(&mayWithdraw); err != nil {
			return err
		}
		statements := removeRestSQL
		if mayWithdraw {
			statements = append([]string{withdrawRouteSQL}, statements...)
		}
		for _, statement := range statements {
			if _, err := tx.Exec(ctx, a.schema.SQL(statement), route); err != nil {
				return err
			}
		}
		return a.recordEntry(ctx, tx, written, 0) // fails on a server that lacks the earlier steps
	})
}

// keepRelaysAway pauses the route and ends its leases. pending is about how many messages the route
// has not sent.
func (a *Admin) keepRelaysAway(ctx context.Context, tx pgx.Tx, route string, force bool, by string) (pending int64, err error) {
	status, err := ReadStatus(ctx, tx, a.schema)
	if err != nil {
		return 0, err
	}
	tails, err := Tails(ctx, tx, a.schema, shardsUpTo(status.Shards))
	if err != nil {
		return 0, err
	}
	rows, err := tx.Query(ctx, a.schema.SQL(lockRouteSQL), route)
	if err != nil {
		return 0, err
	}
	var s admin.ShardStatus
	routes := []admin.RouteStatus{{Name: route}}
	var owner, holder string
	if _, err := pgx.ForEachRow(rows, []any{&s.Shard, &s.Position, &s.Topics, &s.Unsettled, &holder}, func() error {
		s.Tail = max(tails[s.Shard], s.Position)
		routes[0].Add(s)
		if holder != "" {
			owner = holder
		}
		return nil
	}); err != nil {
		return 0, err
	}
	if owner == "" {
		if err := tx.QueryRow(ctx, a.schema.SQL(servedBySQL), route).Scan(&owner); err != nil && !errors.Is(err, pgx.ErrNoRows) {
			return 0, err
		}
	}
	if owner != "" && !force {
		return 0, fmt.Errorf("%w: %s", admin.ErrServed, owner)
	}
	if err := countUnsettled(ctx, tx, a.schema, routes); err != nil {
		return 0, err
	}
	if err := countBacklog(ctx, tx, a.schema, routes); err != nil {
		return 0, err
	}
	if _, err := tx.Exec(ctx, a.schema.SQL(removePauseSQL), route, errorText(by)); err != nil {
		return 0, err
	}
	_, err = tx.Exec(ctx, a.schema.SQL(endRouteLeasesSQL), route)
	return routes[0].Pending, err
}
