package sqlitestore

import (
	"context"
	"database/sql"
	"sync"

	"github.com/postrider/postrider/internal/sqltx"
)

// preparedStatements are prepared queries that leases run all the time. SQLite takes longer to
// prepare such a query than to answer it. They are safe for concurrent use, and are closed with the
// pool.
type preparedStatements struct {
	db *sql.DB

	mu     sync.Mutex
	byText map[string]*sql.Stmt
}

func (s *preparedStatements) query(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
	statement, err := s.prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	return statement.QueryContext(ctx, args...)
}

func (s *preparedStatements) prepare(ctx context.Context, text string) (*sql.Stmt, error) {
	s.mu.Lock()
	statement := s.byText[text]
	s.mu.Unlock()
	if statement != nil {
		return statement, nil
	}
	made, err := s.db.PrepareContext(ctx, text)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if statement = s.byText[text]; statement != nil { // another goroutine was faster
		return statement, made.Close()
	}
	if s.byText == nil {
		s.byText = make(map[string]*sql.Stmt)
	}
	s.byText[text] = made
	return made, nil
}

// preparingTx runs statements in a transaction, and prepares each of them only once. It is for
// statements that run for each message or key. The end of the transaction closes them.
type preparingTx struct {
	tx     *sql.Tx
	byText map[string]*sql.Stmt
}

func preparing(tx *sql.Tx) *preparingTx {
	return &preparingTx{tx: tx, byText: map[string]*sql.Stmt{}}
}

// exec returns the number of rows that the statement has changed.
func (p *preparingTx) exec(ctx context.Context, text string, args ...any) (int64, error) {
	statement, err := p.prepare(ctx, text)
	if err != nil {
		return 0, err
	}
	return sqltx.Affected(statement.ExecContext(ctx, args...))
}

// scan reads the one value that the statement returns. The error is sql.ErrNoRows if there is none.
func (p *preparingTx) scan(ctx context.Context, value any, text string, args ...any) error {
	statement, err := p.prepare(ctx, text)
	if err != nil {
		return err
	}
	return statement.QueryRowContext(ctx, args...).Scan(value)
}

func (p *preparingTx) prepare(ctx context.Context, text string) (statement *sql.Stmt, err error) {
	if statement = p.byText[text]; statement == nil {
		statement, err = p.tx.PrepareContext(ctx, text)
		p.byText[text] = statement
	}
	return statement, err
}
