package poll

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/outbox"
)

// loadAdopted finds out whether the lease has to write the status column of an adopted table.
func (l *lease) loadAdopted(ctx context.Context, db postgres.DB, route string) error {
	type sameOrigin int64
	all, err := batching.Read(ctx, &l.store.batches, sameOrigin(l.cursor.Origin), func(ctx context.Context) ([]*adopted.Table, error) {
		return adopted.All(ctx, db, l.store.cfg.Schema.Name())
	})
	if err != nil {
		return err
	}
	if l.adopted = adopted.Find(all, route); l.adopted != nil && !l.adopted.RelayMarks {
		l.adopted = nil
	}
	return nil
}

// markAdopted writes the final outcomes into the adopted table. It comes before the settle, so that
// no row is still pending once its message counts as sent. token is that of left calls, or empty.
func (l *lease) markAdopted(ctx context.Context, token string, outcomes []storage.Outcome) error {
	args := l.markArgs(outcomes)
	if args == nil {
		return nil
	}
	// The commit need not wait for the disk. A crash that loses it also loses the later settle.
	db, statement := l.cursor.DB(), `SELECT set_config('synchronous_commit', 'off', true), `+l.markSQL()
	if token != "" { // the lease is closed, so the token must prove the history
		statement += ` WHERE EXISTS (SELECT FROM ` + l.store.cfg.Schema.Table("parked") + ` WHERE id = ANY ($1::text[]::uuid[]) AND ` + errortext.TokenSQL + ` = $4)`
		db, args = l.store.cfg.Pool, append(args, token)
	}
	_, err := db.Exec(ctx, statement, args...)
	return l.explainMarkError(ctx, db, err)
}

// markSQL returns the call that marks rows of the adopted table.
func (l *lease) markSQL() string {
	return l.adopted.Object("mark") + `($1::text[]::uuid[], $2::text[], $3::boolean[])`
}

// markArgs returns the arguments of markSQL, or nil if there is nothing to mark.
func (l *lease) markArgs(outcomes []storage.Outcome) []any {
	if l.adopted == nil {
		return nil
	}
	var ids, rowIDs []string
	var sent []bool
	for i := range outcomes {
		if o := &outcomes[i]; o.State == outbox.StateSent || o.State == outbox.StateFailed || o.State == outbox.StateDiscarded {
			m := &o.Delivery.Message
			ids = append(ids, m.ID.String())
			rowIDs = append(rowIDs, m.Headers[adopted.IDHeader])
			sent = append(sent, o.State == outbox.StateSent)
		}
	}
	if ids == nil {
		return nil
	}
	return []any{ids, rowIDs, sent}
}

// explainMarkError describes an error of markSQL. It returns nil if the adoption was undone, and the lease marks nothing any more.
func (l *lease) explainMarkError(ctx context.Context, db postgres.DB, err error) error {
	rejection, answered := errors.AsType[*pgconn.PgError](err)
	if !answered {
		return err
	}
	t := l.adopted
	if l.loadAdopted(ctx, db, t.Route) == nil && l.adopted == nil {
		return nil
	}
	err = fmt.Errorf("cannot mark rows in adopted table %s: %w", t.Source, err)
	if strings.HasPrefix(rejection.Code, "23") { // integrity constraint violation
		err = fmt.Errorf("%w; change the rows or the constraint, and sending continues automatically", err)
	}
	return &storage.ShardError{Err: err}
}

// BrokenSources returns, for each affected route, why an adopted or captured table no longer
// produces messages. A relay calls it regularly.
func (s *Store) BrokenSources(ctx context.Context) (map[string]string, error) {
	all, err := adopted.All(ctx, s.cfg.Pool, s.cfg.Schema.Name())
	if err != nil {
		return nil, err
	}
	broken, err := captured.Broken(ctx, s.cfg.Pool, s.cfg.Schema.Name())
	if err != nil {
		return nil, err
	}
	for _, t := range all {
		fault, err := t.Check(ctx, s.cfg.Pool)
		if err != nil {
			return nil, err
		}
		if fault.Why != "" {
			broken[t.Route] = fault.String()
		}
	}
	return broken, nil
}
