package postrider

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
)

// The statements work with any search_path, and take only types that all drivers send alike.
const (
	enqueueSQL = `SELECT %s.enqueue($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text, $4::pg_catalog.text,
		$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz,
		$9::pg_catalog.text::pg_catalog.uuid)`
	lockKeysSQL = `SELECT %s.lock_keys(VARIADIC ARRAY(SELECT pg_catalog.json_array_elements_text($1::pg_catalog.text::pg_catalog.json)))`
)

// Enqueue writes the messages in order, one statement each. They are published if and only if the
// transaction commits. If any message is invalid, it writes none. After any other error, roll back.
func (t Tx) Enqueue(ctx context.Context, msgs ...Message) error {
	calls := make([][]any, len(msgs))
	for i, m := range msgs {
		var err error
		if calls[i], err = m.arguments(); err != nil {
			return fmt.Errorf("postrider: nothing enqueued: message %d: %w", i, err)
		}
	}
	for i, args := range calls {
		if _, err := t.run(ctx, enqueueSQL, args...); err != nil {
			return fmt.Errorf("postrider: enqueue message %d: %w", i, err)
		}
	}
	return nil
}

// LockKeys makes other transactions that lock one of the keys wait until this one ends, so a key's
// messages are enqueued in commit order. Call it once, with all keys, before you read anything that
// the order depends on. A row lock on the entity that the key names has the same effect.
func (t Tx) LockKeys(ctx context.Context, keys ...string) error {
	if len(keys) == 0 {
		return nil
	}
	for _, key := range keys {
		if err := checkText("key", key, math.MaxInt); err != nil {
			return fmt.Errorf("postrider: lock keys: %w", err)
		}
	}
	list, _ := json.Marshal(keys) // strings cannot fail
	if _, err := t.run(ctx, lockKeysSQL, string(list)); err != nil {
		return fmt.Errorf("postrider: lock keys: %w", err)
	}
	return nil
}
