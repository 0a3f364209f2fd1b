package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/sqltx"
)

const (
	pauseSQL = `INSERT INTO postrider_route (name, paused_at, paused_by, paused_note, updated_at) VALUES (?1, ` + nowSQL + `, ?2, ?3, ` + nowSQL + `)
	ON CONFLICT (name) DO UPDATE SET paused_at = excluded.paused_at, paused_by = excluded.paused_by, paused_note = excluded.paused_note, updated_at = excluded.updated_at
	WHERE paused_at IS NULL`
	resumeSQL = `UPDATE postrider_route SET paused_at = NULL, paused_by = '', paused_note = '', updated_at = ` + nowSQL + ` WHERE name = ? AND paused_at IS NOT NULL`

	servedBySQL = `SELECT owner FROM postrider_cursor WHERE route = ?1 AND expires > ` + nowSQL + `
	UNION ALL SELECT m.owner FROM postrider_member AS m, json_each(m.routes) AS j WHERE j.value = ?1 AND m.expires > ` + nowSQL + ` LIMIT 1`
	endRouteLeasesSQL = `UPDATE postrider_cursor SET token = token + 1, expires = 0 WHERE route = ?`
	removeParkedSQL   = `DELETE FROM postrider_parked WHERE arrival IN (SELECT arrival FROM postrider_parked WHERE route = ? LIMIT ?)`
	removeCursorSQL   = `DELETE FROM postrider_cursor WHERE route = ?`
	removeRouteSQL    = `DELETE FROM postrider_route WHERE name = ?`
)

// removePage is how many parked messages one transaction deletes.
const removePage = 5000

// SetPaused pauses a route, or lets it go on. changed is false if nothing had to be changed. It
// implements admin.Router.
func (a *Admin) SetPaused(ctx context.Context, route string, paused bool, entry *admin.Entry) (changed bool, err error) {
	written := *entry
	err = inTx(ctx, a.db, func(tx *sql.Tx) error {
		statement, args := resumeSQL, []any{route}
		if paused {
			statement, args = pauseSQL, []any{route, entry.By, entry.Note}
		}
		n, err := sqltx.Affected(tx.ExecContext(ctx, statement, args...))
		if changed = n > 0; err != nil || !changed {
			return err
		}
		return recordEntry(ctx, tx, &written, 0)
	})
	if err != nil {
		return false, fmt.Errorf("sqlitestore: %s route %q: %w", entry.Action, route, err)
	}
	*entry = written
	return changed, nil
}

// RemoveRoute deletes everything that the store has about a route. It implements admin.Router. The
// cursors go last. So an interrupted removal can be seen, and another call can finish it. The error
// wraps admin.ErrServed if a relay serves the route, unless force is true.
func (a *Admin) RemoveRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (admin.Removed, error) {
	removed, err := a.removeRoute(ctx, route, force, entry)
	if err != nil {
		return removed, fmt.Errorf("sqlitestore: remove route %q: %w", route, err)
	}
	return removed, nil
}

func (a *Admin) removeRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (removed admin.Removed, err error) {
	written := *entry
	err = inTx(ctx, a.db, func(tx *sql.Tx) error {
		if removed.Pending, err = keepRelaysAway(ctx, tx, route, force, entry.By); err != nil {
			return err
		}
		return recordEntry(ctx, tx, &written, 0)
	})
	if err != nil {
		return admin.Removed{}, err
	}
	*entry = written
	for n := int64(removePage); n == removePage; {
		written := *entry
		err := inTx(ctx, a.db, func(tx *sql.Tx) (err error) {
			if n, err = sqltx.Affected(tx.ExecContext(ctx, removeParkedSQL, route, removePage)); err != nil {
				return err
			}
			return recordEntry(ctx, tx, &written, n)
		})
		if err != nil {
			return removed, err
		}
		*entry = written
		removed.Parked += n
	}
	return removed, inTx(ctx, a.db, func(tx *sql.Tx) error {
		_, err1 := tx.ExecContext(ctx, removeCursorSQL, route)
		_, err2 := tx.ExecContext(ctx, removeRouteSQL, route)
		return errors.Join(err1, err2)
	})
}

// keepRelaysAway pauses the route and ends its leases. pending is about how many messages the route
// has not sent.
func keepRelaysAway(ctx context.Context, tx *sql.Tx, route string, force bool, by string) (pending int64, err error) {
	var owner string
	err = tx.QueryRowContext(ctx, servedBySQL, route).Scan(&owner)
	switch {
	case errors.Is(err, sql.ErrNoRows):
	case err != nil:
		return 0, err
	case !force:
		return 0, fmt.Errorf("%w: %s", admin.ErrServed, owner)
	}
	r := statusReader{ctx: ctx, tx: tx, options: admin.StatusOptions{RoutesOnly: true}}
	for _, err := range r.read() {
		if err != nil {
			return 0, err
		}
	}
	routes := []admin.RouteStatus{*r.route(route)}
	if err := countBacklog(ctx, tx, routes); err != nil {
		return 0, err
	}
	if _, err := tx.ExecContext(ctx, pauseSQL, route, by, "being removed"); err != nil {
		return 0, err
	}
	_, err = tx.ExecContext(ctx, endRouteLeasesSQL, route)
	return routes[0].Pending, err
}
