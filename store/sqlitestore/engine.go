package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/postrider/postrider/internal/storage/sqlstore"
)

// database implements sqlstore.Database.
type database struct{}

func (database) Dialect() *sqlstore.Dialect { return sqlstore.SQLite }

func (database) CheckTables(ctx context.Context, q sqlstore.Querier) (shards int, err error) {
	v, err := version(ctx, q)
	if err != nil {
		return 0, err
	}
	return v.Shards, v.Usable()
}

func (database) TooNew(err error) bool { return errors.Is(err, ErrNewer) }

// A message gets its number when it is enqueued.

func (database) Number(context.Context) error { return nil }

func (database) NewNumbering() sqlstore.Numbering {
	return func(context.Context) (bool, error) { return true, nil }
}
func (database) Stalled() error { return nil }

// SQLite has no privileges, and no time limit for statements.

func (database) Denied(error) bool   { return false }
func (database) TimedOut(error) bool { return false }

func (database) Refusal(err error) string {
	if e, ok := errors.AsType[*sqlite.Error](err); ok && e.Code()&0xff == sqlite3.SQLITE_CONSTRAINT {
		return e.Error()
	}
	return ""
}

// engine implements sqlstore.Engine. An origin is the number of the file.
type engine struct {
	database
	store   *Store
	silence *sqlstore.Silence
}

func (e engine) Silence() *sqlstore.Silence { return e.silence }

func (e engine) Origin(context.Context) (int64, error) {
	number, err := e.store.file.currentNumber()
	return int64(number), err
}

func (e engine) checkOrigin(origin int64) error {
	if origin == sqlstore.AnyOrigin {
		return nil
	}
	if err := e.store.file.checkNumber(int(origin)); err != nil {
		return sqlstore.OtherOrigin{Reason: err}
	}
	return nil
}

func (e engine) Query(ctx context.Context, origin int64, text string, args ...any) (*sql.Rows, error) {
	rows, err := e.store.prepared.query(ctx, text, args...)
	if err != nil {
		return nil, err
	}
	if err := e.checkOrigin(origin); err != nil {
		return nil, errors.Join(err, rows.Close())
	}
	return rows, nil
}

func (e engine) Write(ctx context.Context, origin int64, durable bool, fn func(context.Context, *sql.Tx) error) error {
	if err := e.checkOrigin(origin); err != nil {
		return err
	}
	db := e.store.settleDB
	if durable {
		db = e.store.durableDB
	}
	return e.store.writeGroup.write(ctx, db, func(ctx context.Context, tx *sql.Tx) error {
		if err := e.checkOrigin(origin); err != nil { // the transaction may have waited for long
			return err
		}
		return fn(ctx, tx)
	})
}

func (e engine) LogVersion(ctx context.Context, shard int) (sqlstore.LogVersion, error) {
	return e.store.logWatch.version(ctx, shard)
}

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

// logWatch notices new messages for all leases of a Store, with one connection. So waiting costs
// the same for any number of leases.
type logWatch struct {
	db   *sql.DB
	file *file

	mu               sync.Mutex
	conn             *sql.Conn
	fileNumber       int              // of the file that conn has open
	connectionNumber int              // grows by one with each new connection
	dataVersion      int64            // of the database; it changes with every commit; 0: not known
	lastNumbers      map[string]int64 // the last number of each message table, at that version
	askedAt          time.Time
}

// answerLifetime is how long an answer is used. If the answer is outdated, a reader looks once more
// than needed, or finds a message this much later.
const answerLifetime = time.Millisecond

const (
	// dataVersionSQL returns another number whenever another connection has committed.
	dataVersionSQL = `PRAGMA data_version`
	// lastNumbersSQL returns the highest number that each table ever had.
	lastNumbersSQL = `SELECT name, seq FROM sqlite_sequence`
)

// version returns the present state of a shard's message table.
func (w *logWatch) version(ctx context.Context, shard int) (sqlstore.LogVersion, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn == nil || time.Since(w.askedAt) >= answerLifetime {
		if err := w.ask(ctx); err != nil {
			return sqlstore.LogVersion{}, err
		}
	}
	return sqlstore.LogVersion{Generation: int64(w.connectionNumber), Last: w.lastNumbers[logTable(shard)]}, nil
}

// ask reads the present state of the message tables, if there was a commit. The caller holds mu.
func (w *logWatch) ask(ctx context.Context) error {
	// Nothing may interrupt this, because that would close the connection. It takes microseconds.
	ctx = context.WithoutCancel(ctx)
	fileNumber, err := w.file.currentNumber()
	if w.conn != nil && (err != nil || fileNumber != w.fileNumber) {
		_ = w.conn.Close()
		w.conn = nil
	}
	if err != nil {
		return err
	}
	if w.conn == nil {
		conn, err := w.db.Conn(ctx)
		if err != nil {
			return err
		}
		w.conn, w.fileNumber, w.dataVersion = conn, fileNumber, 0
		w.connectionNumber++ // versions of different connections cannot be compared
	}
	if err := w.read(ctx); err != nil {
		_ = w.conn.Close()
		w.conn = nil
		return err
	}
	w.askedAt = time.Now()
	return nil
}

func (w *logWatch) read(ctx context.Context) error {
	var version int64
	if err := w.conn.QueryRowContext(ctx, dataVersionSQL).Scan(&version); err != nil || version == w.dataVersion {
		return err
	}
	rows, err := w.conn.QueryContext(ctx, lastNumbersSQL)
	if err != nil {
		return err
	}
	defer rows.Close()
	lastNumbers := make(map[string]int64)
	for rows.Next() {
		var table string
		var last int64
		if err := rows.Scan(&table, &last); err != nil {
			return err
		}
		lastNumbers[table] = last
	}
	// A commit after the version was read leads to another version.
	w.dataVersion, w.lastNumbers = version, lastNumbers
	return rows.Err()
}

func (w *logWatch) close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn == nil {
		return nil
	}
	err := w.conn.Close()
	w.conn = nil
	return err
}
