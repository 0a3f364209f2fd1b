package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/pgstore"
)

func (p *DB) Enqueue(ctx context.Context, pages database.Pages) error {
	writer := outbox.NewWriter(pgstore.Pgx{Schema: p.Schema}).WithLargePayloads()
	committing := false
	err := pgtx.Run(ctx, p.Pool, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
		if err := pages(func(page []outbox.Message) error { return writer.Enqueue(ctx, tx, page...) }); err != nil {
			return err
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
