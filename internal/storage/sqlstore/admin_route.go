package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

const (
	addRouteSQL = `INSERT INTO postrider_route (name, paused_by, paused_note, updated_at) VALUES (?, '', '', {now}) {upsert name} name = name`
	pauseSQL    = `UPDATE postrider_route SET paused_at = {now}, paused_by = ?2, paused_note = ?3, updated_at = {now} WHERE name = ?1 AND paused_at IS NULL`
	resumeSQL   = `UPDATE postrider_route SET paused_at = NULL, paused_by = '', paused_note = '', updated_at = {now} WHERE name = ? AND paused_at IS NOT NULL`

	servedBySQL = `SELECT owner FROM postrider_cursor WHERE route = ?1 AND expires > {now}
	UNION ALL SELECT m.owner FROM postrider_member AS m, {texts m.routes} AS j WHERE j.value = ?1 AND m.expires > {now} LIMIT 1`
	endRouteLeasesSQL = `UPDATE postrider_cursor SET token = token + 1, expires = 0 WHERE route = ?`
	removeParkedSQL   = `DELETE FROM postrider_parked WHERE {sqlite}arrival IN (SELECT arrival FROM postrider_parked WHERE route = ? LIMIT ?){mysql}route = ? LIMIT ?{end}`
	removeCursorSQL   = `DELETE FROM postrider_cursor WHERE route = ?`
	removeRouteSQL    = `DELETE FROM postrider_route WHERE name = ?`
)

// removePage is how many parked messages one transaction deletes.
const removePage = 5000

// SetPaused pauses a route, or lets it go on. changed is false if nothing had to be changed. It
// implements admin.Router.
func (a *Admin) SetPaused(ctx context.Context, route string, paused bool, entry *admin.Entry) (changed bool, err error) {
	err = a.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		var n int64
		if paused {
			n, err = pause(ctx, tx, route, entry.By, entry.Note)
		} else {
			n, err = sqltx.Affected(tx.ExecContext(ctx, resumeSQL, route))
		}
		if changed = n > 0; err != nil || !changed {
			return err
		}
		return recordEntry(ctx, tx, written, 0)
	})
	if err != nil {
		return false, a.db.errorf("%s route %q: %w", entry.Action, route, err)
	}
	return changed, nil
}

// pause returns 0 if the route was paused already.
func pause(ctx context.Context, tx *transaction, route, by, note string) (int64, error) {
	if _, err := tx.ExecContext(ctx, addRouteSQL, route); err != nil {
		return 0, err
	}
	return sqltx.Affected(tx.ExecContext(ctx, pauseSQL, route, by, note))
}

// FreeName frees an earlier name of a route. It implements admin.Router.
func (a *Admin) FreeName(ctx context.Context, name string, entry *admin.Entry) (freed bool, err error) {
	err = a.audited(ctx, entry, func(tx *transaction, written *admin.Entry) (err error) {
		if freed, err = routenames.Free(ctx, tx.coverage(), name); err != nil || !freed {
			return err
		}
		return recordEntry(ctx, tx, written, 0)
	})
	if err != nil {
		return false, a.db.errorf("free the name %q: %w", name, err)
	}
	return freed, nil
}

// RemoveRoute deletes everything that the store has about a route. It implements admin.Router. The
// cursors go last. So an interrupted removal can be seen, and another call can finish it. The error
// wraps admin.ErrServed if a relay serves the route, unless force is true.
func (a *Admin) RemoveRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (admin.Removed, error) {
	removed, err := a.removeRoute(ctx, route, force, entry)
	if err != nil {
		return removed, a.db.errorf("remove route %q: %w", route, err)
	}
	return removed, nil
}

func (a *Admin) removeRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (removed admin.Removed, err error) {
	err = a.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		if removed.Pending, err = a.keepRelaysAway(ctx, tx, route, force, entry.By); err != nil {
			return err
		}
		if err := retire(ctx, tx, route); err != nil {
			return err
		}
		return recordEntry(ctx, tx, written, 0)
	})
	if err != nil {
		return admin.Removed{}, err
	}
	for n := int64(removePage); n == removePage; {
		err := a.audited(ctx, entry, func(tx *transaction, written *admin.Entry) (err error) {
			if n, err = sqltx.Affected(tx.ExecContext(ctx, removeParkedSQL, route, removePage)); err != nil {
				return err
			}
			return recordEntry(ctx, tx, written, n)
		})
		if err != nil {
			return removed, err
		}
		removed.Parked += n
	}
	return removed, a.audited(ctx, entry, func(tx *transaction, written *admin.Entry) error {
		if err := recordEntry(ctx, tx, written, 0); err != nil { // fails on a server that lacks the earlier steps
			return err
		}
		// For a role from an older script, the removal counts as an outage of the route's schedules.
		if _, err := tx.ExecContext(ctx, withdrawRouteSQL, route); err != nil && !a.database.Denied(err) {
			return err
		}
		_, err1 := tx.ExecContext(ctx, removeCursorSQL, route)
		_, err2 := tx.ExecContext(ctx, removeRouteSQL, route)
		return errors.Join(err1, err2, unmarkStart(ctx, tx, route))
	})
}

// keepRelaysAway pauses the route and ends its leases. pending is about how many messages the route
// has not sent.
func (a *Admin) keepRelaysAway(ctx context.Context, tx *transaction, route string, force bool, by string) (pending int64, err error) {
	if err := tx.lock(ctx, lockRouteSQL, route); err != nil {
		return 0, err
	}
	var owner string
	err = tx.QueryRowContext(ctx, servedBySQL, route).Scan(&owner)
	switch {
	case errors.Is(err, sql.ErrNoRows):
	case err != nil:
		return 0, err
	case !force:
		return 0, fmt.Errorf("%w: %s", admin.ErrServed, owner)
	}
	r := statusReader{admin: a, ctx: ctx, tx: tx, options: admin.StatusOptions{RoutesOnly: true}}
	for _, err := range r.read() {
		if err != nil {
			return 0, err
		}
	}
	routes := []admin.RouteStatus{*r.route(route)}
	if err := r.countBacklog(routes); err != nil {
		return 0, err
	}
	// On MySQL, this adds the committed messages that have no number yet.
	if err := a.database.AddStatus(ctx, tx.tx, &admin.Status{At: r.status.At, Routes: routes}); err != nil {
		return 0, err
	}
	if _, err := pause(ctx, tx, route, by, "being removed"); err != nil {
		return 0, err
	}
	_, err = tx.ExecContext(ctx, endRouteLeasesSQL, route)
	return routes[0].Pending, err
}
