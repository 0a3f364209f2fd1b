package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/db/coverage"
)

const (
	// parkedTopicSQL is the topic of a parked row, which need not have a copy of its message.
	parkedTopicSQL = `coalesce(postrider_parked.topic, (SELECT l.topic FROM {log} AS l WHERE l.seq = postrider_parked.seq), '')`

	waitsForTopicSQL   = ` WHERE route = ?1 AND shard = ?2 AND state = 'pending' AND error = '` + coverage.WaitsError + `' AND key <> '' AND replay = 0`
	overtakenTopicsSQL = `SELECT DISTINCT ` + parkedTopicSQL + ` FROM postrider_parked {index by_state}` + waitsForTopicSQL + ` AND closes = 0`
	rejoinSQL          = `UPDATE postrider_parked {index by_state} SET state = 'blocked', closes = 1, due = NULL, error = '', changed_at = {now}` + waitsForTopicSQL
	demoteAllSQL       = `UPDATE postrider_parked {index by_due} SET due = NULL WHERE route = ?1 AND shard = ?2 AND due = 0 AND state = 'blocked' AND closes = 1`

	closesUntilDueSQL = ` WHERE route = ?1 AND shard = ?2 AND {closing} AND state IN ('pending', 'retrying')`
	closingTopicsSQL  = `SELECT DISTINCT ` + parkedTopicSQL + ` FROM postrider_parked {index by_key}` + closesUntilDueSQL
	recallTopicSQL    = `UPDATE postrider_parked {index by_key} SET due = 0, changed_at = {now}` + closesUntilDueSQL + ` AND ` + parkedTopicSQL + ` = ?3`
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
