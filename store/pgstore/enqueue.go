package pgstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// Sessions of applications have any search_path, so every name has its schema.
const (
	enqueueSQL = `SELECT {s}.enqueue($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text, $4::pg_catalog.text,
		$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz, $9::pg_catalog.text::pg_catalog.uuid)`
	lockKeysSQL = `SELECT {s}.lock_keys(VARIADIC ARRAY(SELECT pg_catalog.json_array_elements_text($1::pg_catalog.text::pg_catalog.json)))`
)

// Pgx enqueues messages in a pgx.Tx. Pass it to outbox.NewWriter. It implements outbox.Inserter and
// outbox.KeyLocker. The zero value uses DefaultSchema. It is safe for concurrent use. It works in
// every pgx query execution mode, and with any search_path. The session's client_encoding must be
// UTF8.
type Pgx struct{ Schema Schema }

var (
	_ outbox.Inserter[pgx.Tx]  = Pgx{}
	_ outbox.KeyLocker[pgx.Tx] = Pgx{}
)

// Insert sends all messages in one round trip. The first Insert on a connection needs a second one,
// to look up the number of shards. After `postrider reshard`, a connection learns the new number within
// a minute, and the server forwards its messages until then. The error wraps ErrNoSchema if the tables are missing.
func (p Pgx) Insert(ctx context.Context, tx pgx.Tx, msgs []outbox.Message) error {
	known, err := p.layout(ctx, tx)
	if err != nil {
		return err
	}
	var batch pgx.Batch
	for i := range msgs {
		m := &msgs[i]
		args, err := messageArgs(pgtype.UUID{Bytes: m.ID, Valid: true}, m)
		if err != nil {
			return err
		}
		batch.Queue(known.inserts[stored.Shard(m.Key, len(known.inserts))], args...)
	}
	if time.Since(known.readAt) > layoutValidFor {
		batch.Queue(postgres.ShardLayoutSQL, p.Schema.Name()).QueryRow(func(row pgx.Row) error { return known.scan(row, p.Schema) })
	}
	err = tx.SendBatch(ctx, &batch).Close()
	if code := postgres.SQLState(err); code == undefinedObject || code == undefinedTable {
		delete(p.connectionCache(tx), p.cacheKey()) // the tables were replaced
	}
	return err
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (p Pgx) LockKeys(ctx context.Context, tx pgx.Tx, keys []string) error {
	list, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, p.Schema.SQL(lockKeysSQL), string(list))
	return err
}

// messageArgs returns the arguments of enqueueSQL and insertSQL. Apart from the id, it uses only
// types that every driver passes alike.
func messageArgs(id any, m *outbox.Message) ([]any, error) {
	headers, err := headersArg(m)
	return []any{m.Topic, payloadArg(m), m.Key, m.Type, headers, m.ContentType, timeArg(m.NotBefore), timeArg(m.Expires), id}, err
}

// headersArg returns nil, which means NULL, if there are no headers.
func headersArg(m *outbox.Message) (any, error) {
	if len(m.Headers) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(m.Headers)
	if err != nil {
		return nil, fmt.Errorf("headers: %w", err)
	}
	return string(text), nil
}

func payloadArg(m *outbox.Message) []byte {
	if m.Payload == nil {
		return []byte{}
	}
	return m.Payload
}

// timeArg returns nil, which means NULL, for the zero time.
func timeArg(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC()
}

// insertSQL is the INSERT of the function enqueue, without the cost of a function. The expression for the
// key names a type that records the number of shards. So another number leads to an error,
// and never to a wrong shard. The statement names all types. Otherwise a parameter would get
// the type of its column. That is a domain, which drivers do not know.
const insertSQL = `INSERT INTO %s.log_%d (topic, payload, key, type, headers, content_type, not_before, expires, id)
		VALUES ($1::pg_catalog.text, $2::pg_catalog.bytea, %s, $4::pg_catalog.text,
			$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz, $9::pg_catalog.uuid)`

// undefinedObject is PostgreSQL's code for a type that does not exist.
const undefinedObject = "42704"

// insertStatement returns the statement that inserts into a shard. key is an expression for $3.
func insertStatement(s Schema, shard int, key string) string {
	return fmt.Sprintf(insertSQL, s.Quoted(), shard, key)
}

// layoutValidFor is how long a connection uses a number of shards before it reads that again.
const layoutValidFor = time.Minute

// layout is what a connection knows about the message tables.
type layout struct {
	inserts []string // by shard
	readAt  time.Time
}

// scan reads the result of postgres.ShardLayoutSQL.
func (l *layout) scan(row pgx.Row, schema Schema) error {
	var counts []int
	var present int
	if err := row.Scan(&counts, &present); err != nil {
		return fmt.Errorf("read the number of shards: %w", err)
	}
	if len(counts) == 0 {
		return fmt.Errorf("%w (schema %s)", ErrNoSchema, schema.Name())
	}
	counts = postgres.CountsUpTo(counts, present)
	shards := slices.Max(counts)
	keyType := postgres.FirstCountType(shards)
	if len(counts) > 1 {
		keyType = postgres.LaterCountType(shards)
	}
	l.inserts, l.readAt = make([]string, shards), time.Now()
	for shard := range l.inserts {
		l.inserts[shard] = insertStatement(schema, shard, "$3::pg_catalog.text::"+schema.Quoted()+"."+keyType)
	}
	return nil
}

// layout asks the server only the first time on each connection.
func (p Pgx) layout(ctx context.Context, tx pgx.Tx) (*layout, error) {
	cache := p.connectionCache(tx)
	if known, ok := cache[p.cacheKey()].(*layout); ok {
		return known, nil
	}
	if conn := tx.Conn(); conn != nil { // in another encoding, the server would read another key
		if name := conn.PgConn().ParameterStatus("client_encoding"); name != "UTF8" && name != "" {
			return nil, postgres.ClientEncodingError(name)
		}
	}
	known := &layout{}
	if err := known.scan(tx.QueryRow(ctx, postgres.ShardLayoutSQL, p.Schema.Name()), p.Schema); err != nil {
		return nil, err
	}
	cache[p.cacheKey()] = known
	return known, nil
}

// connectionCache returns what layout has found out about the transaction's connection.
func (p Pgx) connectionCache(tx pgx.Tx) map[string]any {
	if conn := tx.Conn(); conn != nil {
		return conn.PgConn().CustomData()
	}
	return map[string]any{}
}

func (p Pgx) cacheKey() string { return "postrider: log of schema " + p.Schema.Name() }

// SQL enqueues messages in a *sql.Tx. It works with every PostgreSQL driver whose placeholders are
// $1, $2 (pgx/stdlib, lib/pq). It implements outbox.Inserter and outbox.KeyLocker. The zero value
// uses DefaultSchema. It is safe for concurrent use.
type SQL struct{ Schema Schema }

// AnySQL is like SQL, but also accepts the transactions of sqlx, bun, GORM and ent; see
// outbox.SQLTx.
type AnySQL struct{ Schema Schema }

var (
	_ outbox.Inserter[*sql.Tx]       = SQL{}
	_ outbox.KeyLocker[*sql.Tx]      = SQL{}
	_ outbox.Inserter[outbox.SQLTx]  = AnySQL{}
	_ outbox.KeyLocker[outbox.SQLTx] = AnySQL{}
)

// Insert sends up to 1,000 messages in each statement. The error wraps ErrNoSchema if the tables are missing.
func (s SQL) Insert(ctx context.Context, tx *sql.Tx, msgs []outbox.Message) error {
	return AnySQL(s).Insert(ctx, tx, msgs)
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (s SQL) LockKeys(ctx context.Context, tx *sql.Tx, keys []string) error {
	return AnySQL(s).LockKeys(ctx, tx, keys)
}

// Insert sends up to 1,000 messages in each statement. The error wraps ErrNoSchema if the tables are missing.
func (s AnySQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return err
	}
	pages := pagesOf(msgs)
	return allOrNone(ctx, tx, len(pages), func(i int) error { return s.insertPage(ctx, tx, pages[i]) })
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (s AnySQL) LockKeys(ctx context.Context, tx outbox.SQLTx, keys []string) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return err
	}
	list, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	return s.call(ctx, tx, s.Schema.SQL(lockKeysSQL), string(list))
}

// call runs a statement that calls one of the schema's functions. tx comes from sqltx.Plain.
func (s AnySQL) call(ctx context.Context, tx outbox.SQLTx, statement string, args ...any) error {
	_, err := tx.ExecContext(ctx, statement, args...)
	if code := postgres.SQLState(err); code == "3F000" || code == "42883" { // no such schema, no such function
		return fmt.Errorf("%w (schema %s): %w", ErrNoSchema, s.Schema.Name(), err)
	}
	return explainOtherDatabase(err)
}

// explainOtherDatabase says what to use if the error comes from the driver of another database. It goes by the
// name of the error's package, so that no such driver is linked.
func explainOtherDatabase(err error) error {
	const advice = "this call is for PostgreSQL, but the transaction is on %s: use outbox.NewWriter(%s.AnySQL{}), " +
		"and Topic.Encode for a typed message: %w"
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		switch typeName := fmt.Sprintf("%T", cause); {
		case strings.Contains(typeName, "mysql."):
			return fmt.Errorf(advice, "MySQL or MariaDB", "mysqlstore", err)
		case strings.Contains(typeName, "sqlite.") || strings.Contains(typeName, "sqlite3."):
			return fmt.Errorf(advice, "SQLite", "sqlitestore", err)
		}
	}
	return err
}

// DirectSQL is like AnySQL, but sends a plain INSERT, which costs the server less than the SQL
// function enqueue. Unlike Pgx, it cannot look up the number of shards, because a database/sql
// transaction does not identify its database.
type DirectSQL struct {
	Schema Schema
	// Shards is the number of shards that the tables have, or had before `postrider reshard`. Required.
	// Another number causes an error, and never puts a message into the wrong shard.
	Shards int
}

var (
	_ outbox.Inserter[outbox.SQLTx]  = DirectSQL{}
	_ outbox.KeyLocker[outbox.SQLTx] = DirectSQL{}
)

const shardsAdvice = "set Shards to the number that 'postrider migrate status' shows"

// Insert sends the messages one by one. The error wraps ErrNoSchema if the tables are missing.
func (s DirectSQL) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	if s.Shards <= 0 {
		return fmt.Errorf("the field Shards is %d: %s", s.Shards, shardsAdvice)
	}
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return err
	}
	return allOrNone(ctx, tx, len(msgs), func(i int) error { return s.insert(ctx, tx, &msgs[i]) })
}

// checkedKey returns an expression for the key, which fails unless one of the two types records s.Shards.
// The second cast is resolved only if it is reached.
func (s DirectSQL) checkedKey() string {
	const checked = `CASE WHEN coalesce(pg_catalog.to_regtype(%s), %s::pg_catalog.text::pg_catalog.regtype) IS NOT NULL THEN $3::pg_catalog.text END`
	return fmt.Sprintf(checked, postgres.EscapeLiteral(s.Schema.Table(postgres.FirstCountType(s.Shards))), postgres.EscapeLiteral(s.Schema.Table(postgres.LaterCountType(s.Shards))))
}

func (s DirectSQL) insert(ctx context.Context, tx outbox.SQLTx, m *outbox.Message) error {
	args, err := messageArgs(m.ID.String(), m)
	if err != nil {
		return err
	}
	// The session's client_encoding is unknown. Only a key in ASCII is the same in all encodings.
	if strings.ContainsFunc(m.Key, func(r rune) bool { return r > unicode.MaxASCII }) {
		return AnySQL{s.Schema}.call(ctx, tx, s.Schema.SQL(enqueueSQL), args...)
	}
	_, err = tx.ExecContext(ctx, insertStatement(s.Schema, stored.Shard(m.Key, s.Shards), s.checkedKey()), args...)
	if code := postgres.SQLState(err); code == undefinedTable || code == undefinedObject {
		return fmt.Errorf("%w (schema %s); if they exist, they do not have %d shards: %s: %w", ErrNoSchema, s.Schema.Name(), s.Shards, shardsAdvice, err)
	}
	return explainOtherDatabase(err)
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (s DirectSQL) LockKeys(ctx context.Context, tx outbox.SQLTx, keys []string) error {
	return AnySQL{s.Schema}.LockKeys(ctx, tx, keys)
}
