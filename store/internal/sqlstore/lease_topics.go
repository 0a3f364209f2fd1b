package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/relay"
)

const (
	recallWaitingSQL = `UPDATE postrider_parked {index by_state} SET due = ` + recalledDueSQL + `, changed_at = {now} WHERE route = ? AND shard = ? AND state = 'pending' AND error = ?`
	outdatedSQL      = `SELECT outdated FROM postrider_cursor WHERE route = ? AND shard = ? AND token = ?`
)

// chooseTopics sets the topics of the new lease. The caller saves the returned cursor.
func (l *lease) chooseTopics(ctx context.Context, tx *transaction) (*coverage.Cursor, error) {
	all, err := tx.coverage().Cursors(ctx, l.claim.Shard, []string{l.claim.Route})
	if err != nil {
		return nil, err
	}
	c := all[0]
	c.To = l.claim.To
	changed, err := c.Acquire(l.subscriber, l.claim.Topics)
	if err == nil {
		l.takesTopic, err = relay.Matcher(c.Topics)
	}
	if err != nil {
		return nil, &relay.ShardError{Err: err}
	}
	if _, err := c.ArrangeKeys(ctx, l.subscriber, parkedKeys{tx, l.claim.Route, l.claim.Shard}); err != nil {
		return nil, err
	}
	if l.claim.Topics = c.Topics; changed || len(c.Subscriptions()) > 1 {
		_, err = tx.ExecContext(ctx, recallWaitingSQL, l.claim.Route, l.claim.Shard, coverage.WaitsError)
	}
	return c, err
}

// mayPassOver returns an error if the rows have a topic that the lease does not read, but that the route
// may take by now. Call it after reading them.
func (l *lease) mayPassOver(ctx context.Context, rows []row) error {
	if !slices.ContainsFunc(rows, func(r row) bool { return !l.takesTopic(r.Message.Topic) }) {
		return nil
	}
	var outdated bool
	switch err := l.reads.QueryRowContext(ctx, outdatedSQL, l.claim.Route, l.claim.Shard, l.token).Scan(&outdated); {
	case errors.Is(err, sql.ErrNoRows):
		return l.whyFenced(ctx, l.reads)
	case outdated:
		return coverage.ErrOutdated
	default:
		return err
	}
}
