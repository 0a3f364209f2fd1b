package mysqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// A position belongs to one history. After a crash or a failover, the same numbers can belong to
// other messages, while the cursor still has the lease's token. So each request of a lease also
// asks which server answers, and since when that runs. A proxy cannot divide a request.

// identitySQL uses UUID_SHORT, because nothing else tells the start time cheaply and without a
// privilege. Its value is the second of the start, shifted left by 24 bits, plus the number of calls:
// https://dev.mysql.com/doc/refman/8.4/en/miscellaneous-functions.html#function_uuid-short
const identitySQL = `concat_ws(' ', uuid_short(), @@server_id, @@hostname, @@port) AS i`

const justStartedSQL = `((uuid_short() >> 24) & 4294967295) = unix_timestamp()`

// sameStart is how far two values of UUID_SHORT may be apart without a restart. If others have called
// it more often in between, leases only load their state again.
const sameStart = 1 << 23

var errOtherOrigin = sqlstore.OtherOrigin{Reason: errors.New("the database failed over or restarted: the relay reloads its state")}

// originKey marks a context whose transaction must run on one origin.
type originKey struct{}

// origins gives a number to each run of each server. It is safe for concurrent use.
type origins struct {
	mu       sync.Mutex
	count    int64
	byServer map[string]serverRun
}

type serverRun struct {
	origin int64
	short  uint64 // the last value of UUID_SHORT
}

// of returns the origin for a result of identitySQL.
func (o *origins) of(identity string) (int64, error) {
	number, server, _ := strings.Cut(identity, " ")
	short, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read the server's start time: %w", err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	run, known := o.byServer[server]
	if !known || max(short, run.short)-min(short, run.short) >= sameStart {
		o.count++
		run.origin = o.count
	}
	if o.byServer == nil {
		o.byServer = map[string]serverRun{}
	}
	o.byServer[server] = serverRun{run.origin, short}
	return run.origin, nil
}

// Origin waits until the second of the server's start is over. A restart within it would look like the same run.
func (e *engine) Origin(ctx context.Context) (int64, error) {
	for {
		var identity string
		var justStarted bool
		if err := e.db.QueryRowContext(ctx, `SELECT `+identitySQL+`, `+justStartedSQL).Scan(&identity, &justStarted); err != nil {
			return 0, err
		}
		if !justStarted {
			return e.connector.origins.of(identity)
		}
		backoff.Pause(ctx, 100*time.Millisecond)
	}
}

func (e *engine) Query(ctx context.Context, origin int64, text string, args ...any) (*sql.Rows, error) {
	rows, err := e.db.QueryContext(ctx, `SELECT `+identitySQL+`;`+text, args...)
	if err != nil {
		return nil, err
	}
	if err := e.checkOrigin(rows, origin); err != nil {
		_ = rows.Close() // err says more
		return nil, err
	}
	return rows, nil
}

// checkOrigin reads the first result of Query, and goes on to the second.
func (e *engine) checkOrigin(rows *sql.Rows, wanted int64) error {
	var identity string
	if !rows.Next() || rows.Scan(&identity) != nil || !rows.NextResultSet() {
		return cmp.Or(rows.Err(), errors.New("the server has not answered both statements of a request"))
	}
	origin, err := e.connector.origins.of(identity)
	if err == nil && origin != wanted {
		return errOtherOrigin
	}
	return err
}

func (e *engine) Write(ctx context.Context, origin int64, _ bool, fn func(context.Context, *sql.Tx) error) error {
	if origin != sqlstore.AnyOrigin {
		ctx = context.WithValue(ctx, originKey{}, origin)
	}
	err := sqltx.InTx(ctx, e.db, func(tx *sql.Tx) error { return fn(ctx, tx) })
	if hasCode(err, codeLockTimeout) {
		return fmt.Errorf("%w: %w", contract.ErrLocked, err)
	}
	return markDiskFull(err)
}
