package outboxtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	shardsSQL   = `SELECT CAST(value AS decimal) FROM %s WHERE name = 'shards'`
	messagesSQL = `SELECT id, topic, key, type, content_type, CAST(headers AS text), payload, created_at, not_before, expires FROM %s WHERE %s ORDER BY seq`
	notTakenSQL = `id NOT IN (SELECT id FROM %s WHERE consumer = '%s')`
	takeSQL     = `INSERT INTO %s (consumer, id) VALUES ('%s', %s) ON CONFLICT DO NOTHING RETURNING 1`
)

// tables is a store in PostgreSQL or SQLite. The tables of both have the same columns.
type tables struct {
	timerTable
	layout
	idLiteral string // format for the bytes of an ID
	ownRows   string // condition for the rows of the open transaction
}

func ignore(rows) error { return nil }

// open finds out which database db is. It tries PostgreSQL first, because there a statement
// that fails ends the transaction.
func (s Schema) open(ctx context.Context, db any) (store, error) {
	query, err := queryOf(db)
	if err != nil {
		return nil, err
	}
	if err = query(ctx, `SELECT pg_catalog.version()`, ignore); err == nil {
		return &tables{postgresTimers{query, pgstore.Schema(s)}, postgresLayout(query, pgstore.Schema(s)), `'%x'`, `xid = pg_catalog.pg_current_xact_id_if_assigned()`}, nil
	}
	if query(ctx, `SELECT sqlite_version()`, ignore) == nil {
		return &tables{sqliteTimers{query}, sqliteLayout(query), `x'%x'`, fmt.Sprintf(notTakenSQL, prefixed("inbox"), drainConsumer)}, nil
	}
	if query(ctx, `SELECT @@version`, ignore) == nil {
		return mysqlTables{mysqlLayout(query)}, nil
	}
	return nil, fmt.Errorf("ask which database this is: %w", err)
}

func (t *tables) committed(ctx context.Context, consumer string) ([]outbox.Message, error) {
	return t.read(ctx, fmt.Sprintf(notTakenSQL, t.name("inbox"), consumer))
}

func (t *tables) enqueued(ctx context.Context) ([]outbox.Message, error) {
	return t.read(ctx, t.ownRows)
}

func (t *tables) take(ctx context.Context, consumer string, id uuid.UUID) (first bool, err error) {
	err = t.query(ctx, fmt.Sprintf(takeSQL, t.name("inbox"), consumer, fmt.Sprintf(t.idLiteral, id[:])), func(rows) error {
		first = true
		return nil
	})
	return first, err
}

// read returns the messages that meet a condition, by shard and then by number.
func (t *tables) read(ctx context.Context, condition string) (all []outbox.Message, err error) {
	shards, err := t.query.shards(ctx, t.name("meta"))
	if err != nil {
		return nil, err
	}
	for shard := range shards {
		messages, err := t.query.messages(ctx, fmt.Sprintf(messagesSQL, t.name(postgres.LogName(shard)), condition))
		if err != nil {
			return nil, fmt.Errorf("read the messages of shard %d: %w", shard, err)
		}
		all = append(all, messages...)
	}
	return all, nil
}

func (query queryFunc) shards(ctx context.Context, meta string) (n int, err error) {
	if err := query(ctx, fmt.Sprintf(shardsSQL, meta), func(r rows) error { return r.Scan(&n) }); err != nil {
		return 0, fmt.Errorf("read the number of shards (if the tables are missing, call your store's Migrate): %w", err)
	}
	return n, nil
}

func (query queryFunc) messages(ctx context.Context, statement string) (all []outbox.Message, err error) {
	err = query(ctx, statement, func(r rows) error {
		m, err := scanMessage(r)
		all = append(all, m)
		return err
	})
	return all, err
}

func scanMessage(r rows) (m outbox.Message, err error) {
	var headers sql.NullString
	err = r.Scan(&m.ID, &m.Topic, &m.Key, &m.Type, &m.ContentType, &headers, &m.Payload,
		&storedTime{&m.CreatedAt}, &storedTime{&m.NotBefore}, &storedTime{&m.Expires})
	if headers.Valid && headers.String != "{}" {
		m.Headers = postgres.Headers(headers.String)
	}
	return m, err
}

// storedTime reads a timestamp of PostgreSQL, or microseconds since 1970.
type storedTime struct{ into *time.Time }

// Scan implements sql.Scanner.
func (s *storedTime) Scan(value any) error {
	switch value := value.(type) {
	case nil:
	case time.Time:
		*s.into = value.UTC()
	case int64:
		*s.into = time.UnixMicro(value).UTC()
	default:
		return errors.New("the value is not a time")
	}
	return nil
}

const (
	unnumberedSQL = `SELECT %d AS part, arrival AS seq, id, topic, message_key, type, content_type, headers, payload,
	TIMESTAMPDIFF(MICROSECOND, '1970-01-01', created_at) AS created_at, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', not_before) AS not_before,
	TIMESTAMPDIFF(MICROSECOND, '1970-01-01', expires) AS expires FROM postrider_outbox`
	numberedSQL = ` UNION ALL SELECT %d, seq, id, topic, l.key, type, content_type, headers, payload, created_at, not_before, expires FROM postrider_log_%[1]d AS l`
	unionSQL    = `SELECT id, topic, message_key, type, content_type, headers, payload, created_at, not_before, expires FROM (%s) AS m
	WHERE ` + notTakenSQL + ` ORDER BY part, seq`
)

// mysqlTables is a store in MySQL or MariaDB.
type mysqlTables struct{ layout }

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

// queryFunc runs a statement and calls each for every row. Statements have no arguments, because
// the libraries do not agree on placeholders.
type queryFunc func(ctx context.Context, statement string, each func(rows) error) error

// rows is what the rows of pgx and of database/sql have in common.
type rows interface {
	Next() bool
	Scan(into ...any) error
	Err() error
}

type pgxQuerier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// queryOf returns the queryFunc of a pool, a connection or a transaction.
func queryOf(db any) (queryFunc, error) {
	switch db := db.(type) {
	case pgxQuerier:
		return func(ctx context.Context, statement string, each func(rows) error) error {
			r, err := db.Query(ctx, statement)
			if err != nil {
				return err
			}
			defer r.Close()
			return forEach(r, each)
		}, nil
	case sqltx.Querier:
		return func(ctx context.Context, statement string, each func(rows) error) error {
			r, err := db.QueryContext(ctx, statement)
			if err != nil {
				return err
			}
			defer r.Close()
			return forEach(r, each)
		}, nil
	}
	return nil, fmt.Errorf("%T has no method QueryContext, and is not from pgx: with GORM or sqlitestore.Store, pass the result of DB()", db)
}

func forEach(r rows, each func(rows) error) error {
	for r.Next() {
		if err := each(r); err != nil {
			return err
		}
	}
	return r.Err()
}
