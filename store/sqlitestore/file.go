package sqlitestore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"modernc.org/sqlite"
)

// OpenDB is like sql.Open("sqlite", dsn), for long-lived pools. It detects when the database file
// is replaced, for example by a restored backup. A pool from sql.Open would keep reading and
// writing the deleted file.
//
// After such a change, the pool opens the new file. A transaction that began on the old file fails
// at its commit. Every call fails while the file is missing. Every call also fails while the -wal
// or -shm of the old file remains next to the new one, because SQLite would mix the two files. The
// errors say so.
//
// Pass a data source name from [DSN]. You may add parameters to it.
func OpenDB(dsn string) (*sql.DB, error) {
	base, err := sqlite.NewConnector(dsn)
	if err != nil {
		return nil, fmt.Errorf("sqlitestore: %w", err)
	}
	path := pathOf(dsn)
	if path == "" {
		return sql.OpenDB(base), nil
	}
	f, err := openFiles.open(path)
	if err != nil {
		return nil, fmt.Errorf("sqlitestore: %w", err)
	}
	return sql.OpenDB(&connector{Connector: base, file: f, immediate: strings.Contains(dsn, "_txlock=immediate")}), nil
}

// pathOf returns the path in a data source name. It returns "" if the database is in memory.
func pathOf(dsn string) string {
	path, query, _ := strings.Cut(dsn, "?")
	if rest, ok := strings.CutPrefix(path, "file:"); ok {
		if after, ok := strings.CutPrefix(rest, "//"); ok { // file://localhost/path
			rest = after[max(strings.Index(after, "/"), 0):]
		}
		if plain, err := url.PathUnescape(rest); err == nil {
			rest = plain
		}
		path = rest
	}
	if path == "" || strings.HasPrefix(path, ":memory:") || strings.Contains(query, "mode=memory") {
		return ""
	}
	return path
}

// openFiles are the files that pools of this process use. All pools of one path share one entry.
var openFiles = fileTable{byPath: map[string]*file{}}

type fileTable struct {
	mu     sync.Mutex
	byPath map[string]*file
}

func (t *fileTable) open(path string) (*file, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.byPath[path]
	if f == nil {
		f = &file{path: path, writerTurn: make(chan struct{}, 1)}
		t.byPath[path] = f
	}
	f.pools++
	return f, nil
}

func (t *fileTable) release(f *file) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.pools--; f.pools > 0 {
		return nil
	}
	delete(t.byPath, f.path)
	return f.closeLeftovers()
}

// hasPools reports whether there are open pools.
func (t *fileTable) hasPools() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byPath) > 0
}

// isOpen reports whether a pool has this file open.
func (t *fileTable) isOpen(info os.FileInfo) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.byPath {
		if f.isOpen(info) {
			return true
		}
	}
	return false
}

// file is what this process knows about the database file at a path.
type file struct {
	path       string
	pools      int           // fileTable's mutex guards it
	writerTurn chan struct{} // full while a transaction of this process writes

	mu          sync.Mutex
	connections int
	present     os.FileInfo            // the file that is at the path
	companions  map[string]os.FileInfo // its -wal and -shm, by their paths
	number      int                    // grows by one when another file takes its place
	leftovers   map[string]*os.File    // -wal and -shm of earlier files, perhaps still there
}

// companionSuffixes are the files that SQLite keeps beside a database in WAL mode.
var companionSuffixes = []string{"-wal", "-shm"}

// currentNumber returns the number of the file that is at the path now. It returns an error if the
// file was deleted or moved while it was open.
func (f *file) currentNumber() (number int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, err := os.Stat(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && f.connections == 0:
		return f.number, nil // SQLite creates the file, or reports that it is missing
	case errors.Is(err, fs.ErrNotExist):
		return f.number, fmt.Errorf("the database file %s was deleted or moved while it was open: put it back", f.path)
	case err != nil:
		return f.number, nil // the file may be the same, and the connections still work
	case f.present == nil:
		f.present = now
	case !os.SameFile(f.present, now):
		if f.connections > 0 {
			f.keepLeftoversOpen()
		}
		f.present, f.companions = now, nil
		f.number++
	case f.connections == 0:
		f.companions = nil
	case len(f.companions) < len(companionSuffixes):
		f.noteCompanions()
	}
	return f.number, nil
}

// noteCompanions notes which -wal and -shm belong to the file. Nobody deletes them while a
// connection is open, so each is noted only once.
func (f *file) noteCompanions() {
	real, err := filepath.EvalSymlinks(f.path) // SQLite names them after the file itself
	if err != nil {
		return
	}
	for _, suffix := range companionSuffixes {
		path := real + suffix
		if _, known := f.companions[path]; known {
			continue
		}
		if info, err := os.Stat(path); err == nil {
			if f.companions == nil {
				f.companions = map[string]os.FileInfo{}
			}
			f.companions[path] = info
		}
	}
}

// keepLeftoversOpen opens the -wal and -shm that the earlier file has left at the path. While they
// are open, no new file can get their inode numbers. They stay open until the last pool is closed,
// because closing a -shm would end the locks that this process has on it.
func (f *file) keepLeftoversOpen() {
	for path, info := range f.companions {
		left, err := os.Open(path)
		if err != nil {
			continue
		}
		if f.leftovers == nil {
			f.leftovers = map[string]*os.File{}
		}
		if now, err := left.Stat(); err == nil && os.SameFile(now, info) && f.leftovers[path] == nil {
			f.leftovers[path] = left
		} else {
			_ = left.Close()
		}
	}
}

// checkLeftovers returns an error if the -wal or -shm of an earlier file is still beside the
// present one.
func (f *file) checkLeftovers() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	var found []string
	for path, left := range f.leftovers {
		before, err := left.Stat()
		now, gone := os.Stat(path)
		if err == nil && gone == nil && os.SameFile(before, now) {
			found = append(found, path)
		}
	}
	if found == nil {
		return nil
	}
	slices.Sort(found)
	return fmt.Errorf("the database file %s was replaced while it was open, but files that belong to the old one are still there and would damage the new one: stop all programs that use the database, delete %s, and start them again",
		f.path, strings.Join(found, " and "))
}

func (f *file) closeLeftovers() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	var errs []error
	for _, left := range f.leftovers {
		errs = append(errs, left.Close())
	}
	f.leftovers = nil
	return errors.Join(errs...)
}

// checkNumber returns an error unless the file at the path has this number.
func (f *file) checkNumber(number int) error {
	now, err := f.currentNumber()
	if err == nil && now != number {
		err = fmt.Errorf("the database file %s was replaced while it was open", f.path)
	}
	return err
}

func (f *file) isOpen(info os.FileInfo) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.connections > 0 && f.present != nil && os.SameFile(f.present, info)
}

func (f *file) addConnections(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.connections += n
}

// connector opens connections that end when their file is replaced.
type connector struct {
	driver.Connector
	file      *file
	immediate bool // transactions take SQLite's lock for writing when they begin
}

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	number, err := c.file.currentNumber()
	if err == nil {
		err = c.file.checkLeftovers()
	}
	if err != nil {
		return nil, err
	}
	opened, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	full, ok := opened.(sqliteConn)
	if !ok {
		return nil, errors.Join(fmt.Errorf("sqlitestore: the driver's %T lacks methods", opened), opened.Close())
	}
	c.file.addConnections(1)
	conn := &conn{sqliteConn: full, file: c.file, fileNumber: number, immediate: c.immediate}
	if err := c.file.checkNumber(number); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// Close gives the file up. The Close of sql.DB calls it.
func (c *connector) Close() error { return openFiles.release(c.file) }

// sqliteConn has all methods of the driver's connections. So programs can reach them through
// sql.Conn.Raw.
type sqliteConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
	sqlite.FileControl
	sqlite.HookRegisterer
	sqlite.DBStatus
	sqlite.AuthorizerRegisterer
	ColumnInfo(query string) ([]sqlite.ColumnInfo, error)
	Serialize() ([]byte, error)
	Deserialize([]byte) error
	NewBackup(destination string) (*sqlite.Backup, error)
	NewRestore(source string) (*sqlite.Backup, error)
	IsReadOnly(schema string) (bool, error)
}

// conn is a connection to the file with this number.
type conn struct {
	sqliteConn
	file       *file
	fileNumber int
	immediate  bool
	endTurn    func() // lets the next transaction write; nil: there was no transaction yet
	countedOut sync.Once
}

// Unwrap lets the driver find its own connection.
func (c *conn) Unwrap() driver.Conn { return c.sqliteConn }

func (c *conn) ResetSession(ctx context.Context) error {
	if c.file.checkNumber(c.fileNumber) != nil {
		return driver.ErrBadConn // the pool then opens another connection, or reports why it cannot
	}
	return c.sqliteConn.ResetSession(ctx)
}

func (c *conn) IsValid() bool {
	return c.file.checkNumber(c.fileNumber) == nil && c.sqliteConn.IsValid()
}

func (c *conn) Close() error {
	err := c.sqliteConn.Close()
	c.countedOut.Do(func() { c.file.addConnections(-1) })
	if c.endTurn != nil {
		c.endTurn()
	}
	return err
}

// turnTimeout is how long a transaction waits for those before it. A transaction that began inside
// another one would wait for ever. After this time it begins all the same, and SQLite reports that
// the file is locked.
const turnTimeout = 10 * time.Second

// BeginTx makes the transactions of this process write one after the other, in the order in which
// they came. SQLite's own lock has no order. If many transactions wait for it, it passes some over
// until their busy time-out.
func (c *conn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	endTurn := func() {}
	if c.immediate {
		timer := time.NewTimer(turnTimeout)
		defer timer.Stop()
		select {
		case c.file.writerTurn <- struct{}{}:
			endTurn = sync.OnceFunc(func() { <-c.file.writerTurn })
		case <-timer.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	begun, err := c.sqliteConn.BeginTx(ctx, o)
	if err != nil {
		endTurn()
		return nil, err
	}
	c.endTurn = endTurn
	return &tx{Tx: begun, conn: c, endTurn: endTurn}, nil
}

// tx commits only if its file is still the one at the path.
type tx struct {
	driver.Tx
	conn    *conn
	endTurn func() // lets the next transaction write
}

func (t *tx) Rollback() error {
	defer t.endTurn()
	return t.Tx.Rollback()
}

func (t *tx) Commit() error {
	defer t.endTurn()
	if err := t.conn.file.checkNumber(t.conn.fileNumber); err != nil {
		return errors.Join(fmt.Errorf("nothing was committed: %w", err), t.Rollback())
	}
	return t.Tx.Commit()
}
