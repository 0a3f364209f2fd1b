package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/text/topics"
)

const (
	recallWaitingSQL = `UPDATE postrider_parked {index by_state} SET due = ` + recalledDueSQL + `, changed_at = {now} WHERE route = ? AND shard = ? AND state = 'pending'
	AND ` + errortext.ReasonSQL + ` = 'topic'`
	outdatedSQL = `SELECT outdated FROM postrider_cursor WHERE route = ? AND shard = ? AND token = ?`
)

// chooseTopics sets the topics of the new lease. The caller saves the returned cursor.
func (l *lease) chooseTopics(ctx context.Context, tx *transaction, isNew bool) (*coverage.Cursor, error) {
	all, err := tx.coverage().Cursors(ctx, l.claim.Shard, []string{l.claim.Route})
	if err != nil {
		return nil, err
	}
	c := all[0]
	c.To, c.New = l.claim.To, isNew
	_, err = c.Acquire(l.claim.Request, l.claim.Topics)
	if err == nil {
		l.takesTopic, err = topics.Matcher(c.Topics)
	}
	if err != nil {
		return nil, &storage.ShardError{Err: err}
	}
	if _, err := c.InheritDiscards(ctx, l.claim.Request, &coverage.Discards{Writer: tx.coverage()}); err != nil {
		return nil, err
	}
	if _, err := c.ArrangeKeys(ctx, l.claim.Request, parkedKeys{tx, l.claim.Route, l.claim.Shard}); err != nil {
		return nil, err
	}
	l.claim.Topics = c.Topics
	_, err = tx.ExecContext(ctx, recallWaitingSQL, l.claim.Route, l.claim.Shard)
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

const (
	// parkedTopicSQL is the topic of a parked row, which need not have a copy of its message.
	parkedTopicSQL = `coalesce(postrider_parked.topic, (SELECT l.topic FROM {log} AS l WHERE l.seq = postrider_parked.seq), '')`

	waitsForTopicSQL   = ` WHERE route = ?1 AND shard = ?2 AND state = 'pending' AND ` + errortext.ReasonSQL + ` = 'topic' AND key <> '' AND replay = 0`
	overtakenTopicsSQL = `SELECT DISTINCT ` + parkedTopicSQL + ` FROM postrider_parked {index by_state}` + waitsForTopicSQL + ` AND closes = 0`
	rejoinSQL          = `UPDATE postrider_parked {index by_state} SET state = 'blocked', closes = 1, due = NULL, ` + errortext.SetNoWaitSQL + `, changed_at = {now}` + waitsForTopicSQL
	demoteAllSQL       = `UPDATE postrider_parked {index by_due} SET due = NULL WHERE route = ?1 AND shard = ?2 AND due = 0 AND state = 'blocked' AND closes = 1`

	closesUntilDueSQL = ` WHERE route = ?1 AND shard = ?2 AND {closing} AND state IN ('pending', 'retrying')`
	closingTopicsSQL  = `SELECT DISTINCT ` + parkedTopicSQL + ` FROM postrider_parked {by_closing}` + closesUntilDueSQL
	recallTopicSQL    = `UPDATE postrider_parked {by_closing} SET due = 0, changed_at = {now}` + closesUntilDueSQL + ` AND ` + parkedTopicSQL + ` = ?3 AND NOT ` + inCallSQL
)

// parkedKeys implements coverage.Keys.
type parkedKeys struct {
	tx    *transaction
	route string
	shard int
}

func (k parkedKeys) topics(ctx context.Context, statement string) ([]string, error) {
	return collect(ctx, k.tx, scanValue[string], logSQL(statement, k.shard), k.route, k.shard)
}

func (k parkedKeys) exec(ctx context.Context, statement string, args ...any) error {
	_, err := k.tx.ExecContext(ctx, logSQL(statement, k.shard), append([]any{k.route, k.shard}, args...)...)
	return err
}

func (k parkedKeys) OvertakenTopics(ctx context.Context) ([]string, error) {
	return k.topics(ctx, overtakenTopicsSQL)
}

func (k parkedKeys) Rejoin(ctx context.Context) error {
	if err := k.exec(ctx, demoteAllSQL); err != nil {
		return err
	}
	return k.exec(ctx, rejoinSQL)
}

func (k parkedKeys) ClosingTopics(ctx context.Context) ([]string, error) {
	return k.topics(ctx, closingTopicsSQL)
}

func (k parkedKeys) Recall(ctx context.Context, topic string) error {
	return k.exec(ctx, recallTopicSQL, topic)
}

const readTopicsSQL = `SELECT seq, topic FROM {log} WHERE seq > ? AND seq <= ? ORDER BY seq DESC LIMIT ?`

// passed is what Passed needs to know about the time when the lease was taken.
type passed struct {
	topics       string // of the lease before, in JSON; empty if they are the same, or if there was none
	started, pos int64
	unsettled    numset.Set
}

// Passed counts the messages that the route had passed when this lease changed its topics. It may
// run at the same time as every other method. It implements storage.Lease.
func (l *lease) Passed(ctx context.Context) (storage.Passed, error) {
	at := &l.passed
	if at.topics == "" {
		return storage.Passed{}, nil
	}
	topics, err := decodeTopics(at.topics)
	passed := storage.Passed{Topics: topics, Messages: map[string]int64{}}
	looked := 0
	if err == nil {
		err = sqltx.EachRow(ctx, l.reads, logSQL(readTopicsSQL, l.claim.Shard), []any{at.started, at.pos, storage.MostBefore}, func(scan func(...any) error) error {
			var seq int64
			var topic string
			if err := scan(&seq, &topic); err != nil {
				return err
			}
			looked++
			if !at.unsettled.Has(seq) {
				passed.Messages[topic]++
			}
			return nil
		})
	}
	if err != nil {
		return storage.Passed{}, l.store.dialect.errorf("count the messages that route %q skipped in shard %d: %w", l.claim.Route, l.claim.Shard, err)
	}
	passed.More = looked == storage.MostBefore
	return passed, nil
}
