package sqlstore

import (
	"context"
	"database/sql"
	"strings"
)

// batch runs statements for many messages or keys, in order. SQLite prepares each text only once.
// MySQL gets many statements in one round trip. After an error the batch runs nothing more.
type batch struct {
	*transaction
	err error

	prepared map[string]*sql.Stmt // the end of the transaction closes them

	// What waits for the next round trip.
	texts      []string
	args, into []any
}

// batchSize keeps a request far below max_allowed_packet. No statement has a payload as an argument.
const batchSize = 200

func (t *transaction) batch() *batch { return &batch{transaction: t, prepared: map[string]*sql.Stmt{}} }

// exec adds a statement without a result.
func (b *batch) exec(ctx context.Context, text string, args ...any) { b.scan(ctx, nil, text, args...) }

// scan adds a query that always returns one value. into has it after flush.
func (b *batch) scan(ctx context.Context, into any, text string, args ...any) {
	if b.err != nil {
		return
	}
	text, args = b.bind(text, args)
	if !b.mysql {
		b.err = b.runPrepared(ctx, into, text, args)
		return
	}
	b.texts, b.args = append(b.texts, text), append(b.args, args...)
	if into != nil {
		b.into = append(b.into, into)
	}
	if len(b.texts) == batchSize {
		b.err = b.send(ctx)
	}
}

// flush runs what waits, and returns the batch's first error.
func (b *batch) flush(ctx context.Context) error {
	if b.err == nil && len(b.texts) > 0 {
		b.err = b.send(ctx)
	}
	return b.err
}

func (b *batch) runPrepared(ctx context.Context, into any, text string, args []any) (err error) {
	if b.prepared[text] == nil {
		if b.prepared[text], err = b.tx.PrepareContext(ctx, text); err != nil {
			return err
		}
	}
	if into != nil {
		return b.prepared[text].QueryRowContext(ctx, args...).Scan(into)
	}
	_, err = b.prepared[text].ExecContext(ctx, args...)
	return err
}

// send ends its request with a query. The server answers that only if all statements have worked.
func (b *batch) send(ctx context.Context) error {
	text, args, into := strings.Join(append(b.texts, "SELECT 1"), ";"), b.args, append(b.into, new(int))
	b.texts, b.args, b.into = nil, nil, nil
	rows, err := b.tx.QueryContext(ctx, text, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for _, value := range into {
		if err := scanNext(rows, value); err != nil {
			return err
		}
		rows.NextResultSet() // it skips statements without a result
	}
	return rows.Err()
}
