package pgstore

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/db/shardkey"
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
// to look up the number of shards. The error wraps ErrNoSchema if the tables are missing.
func (p Pgx) Insert(ctx context.Context, tx pgx.Tx, msgs []outbox.Message) error {
	logs, err := p.insertStatements(ctx, tx)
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
		batch.Queue(logs[shardkey.Shard(m.Key, len(logs))], args...)
	}
	err = tx.SendBatch(ctx, &batch).Close()
	if sqlState(err) == undefinedObject {
		p.forgetStatements(tx) // the tables were replaced
	}
	return err
}

// LockKeys locks the keys until the transaction ends, with advisory locks.
func (p Pgx) LockKeys(ctx context.Context, tx pgx.Tx, keys []string) error {
	list, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, p.Schema.sql(lockKeysSQL), string(list))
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
