package sqlitestore

import (
	"context"
	"database/sql"
	"sync"
	"time"

	"github.com/postrider/postrider/store/internal/sqlstore"
)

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
