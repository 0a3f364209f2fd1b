package pgtx_test

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func TestACommitOnAPoolReportsItsResult(t *testing.T) {
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	run := func(statement string) error {
		return pgtx.Run(t.Context(), pool, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
			_, _ = tx.Exec(t.Context(), statement) // only the commit tells
			return nil
		})
	}
	if err := run(`CREATE TABLE numbers (n int UNIQUE INITIALLY DEFERRED)`); err != nil {
		t.Fatal(err)
	}
	if err := run(`SELECT 1 / 0`); !errors.Is(err, pgx.ErrTxCommitRollback) {
		t.Errorf("after a failed statement: %v", err)
	}
	err = run(`INSERT INTO numbers VALUES (1), (1)`)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); !ok || refusal.Code != "23505" {
		t.Errorf("after a deferred violation: %v", err)
	}
	if stat := pool.Stat(); stat.NewConnsCount() != 1 || stat.IdleConns() != 1 {
		t.Errorf("%d connections were opened, and %d are idle; want one for all", stat.NewConnsCount(), stat.IdleConns())
	}
}
