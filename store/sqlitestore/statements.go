package sqlitestore

import (
	"context"
	"database/sql"
	"sync"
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
