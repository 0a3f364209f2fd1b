package outboxtest

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

const (
	unnumberedSQL = `SELECT %d AS part, arrival AS seq, id, topic, message_key, type, content_type, headers, payload,
	TIMESTAMPDIFF(MICROSECOND, '1970-01-01', created_at) AS created_at, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', not_before) AS not_before,
	TIMESTAMPDIFF(MICROSECOND, '1970-01-01', expires) AS expires FROM postrider_outbox`
	numberedSQL = ` UNION ALL SELECT %d, seq, id, topic, l.key, type, content_type, headers, payload, created_at, not_before, expires FROM postrider_log_%[1]d AS l`
	unionSQL    = `SELECT id, topic, message_key, type, content_type, headers, payload, created_at, not_before, expires FROM (%s) AS m
	WHERE ` + notTakenSQL + ` ORDER BY part, seq`
)

// mysqlTables is a store in MySQL or MariaDB.
type mysqlTables struct{ query queryFunc }

// committed reads all tables in one statement, because a relay may be moving messages between them.
// Messages without a number come last.
func (t mysqlTables) committed(ctx context.Context, consumer string) ([]outbox.Message, error) {
	shards, err := t.query.shards(ctx, "postrider_meta")
	if err != nil {
		return nil, err
	}
	union := fmt.Sprintf(unnumberedSQL, shards)
	for shard := range shards {
		union += fmt.Sprintf(numberedSQL, shard)
	}
	return t.query.messages(ctx, fmt.Sprintf(unionSQL, union, "postrider_inbox", consumer))
}

func (t mysqlTables) enqueued(ctx context.Context) ([]outbox.Message, error) {
	return t.committed(ctx, drainConsumer)
}

func (t mysqlTables) take(ctx context.Context, consumer string, id uuid.UUID) (first bool, err error) {
	record := fmt.Sprintf(`('%s', x'%x')`, consumer, id[:])
	err = t.query(ctx, `SELECT count(*) = 0 FROM postrider_inbox WHERE (consumer, id) = `+record, func(r rows) error { return r.Scan(&first) })
	if err != nil || !first {
		return false, err
	}
	return true, t.query(ctx, `INSERT INTO postrider_inbox (consumer, id) VALUES `+record, ignore)
}
