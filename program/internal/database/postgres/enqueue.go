package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/pgstore"
)

// enqueuePage is the number of messages in one request. The server ends the transaction if the
// client needs too long to prepare the next request.
const enqueuePage = 200

func (p *DB) Enqueue(ctx context.Context, msgs []outbox.Message) error {
	writer := outbox.NewWriter(pgstore.Pgx{Schema: p.Schema}).WithLargePayloads()
	committing := false
	err := pgtx.Run(ctx, p.Pool, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
		for page := range slices.Chunk(msgs, enqueuePage) {
			if err := writer.Enqueue(ctx, tx, page...); err != nil {
				return err
			}
		}
		committing = true
		return nil
	})
	// A server that shuts down says FATAL, even if it has committed.
	answer, answered := errors.AsType[*pgconn.PgError](err)
	if refused := answered && answer.SeverityUnlocalized == "ERROR" || errors.Is(err, pgtx.ErrEnded); err != nil && committing && !refused {
		return fmt.Errorf("%w: %w", database.ErrInDoubt, err)
	}
	return p.session.explain(err)
}
