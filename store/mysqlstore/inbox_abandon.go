package mysqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/google/uuid"
)

const (
	// killTimeout limits the wait for a second connection and its KILL.
	killTimeout = 5 * time.Second
)

// sessionLock is the name of a user lock that identifies a handler's session. Unlike a connection ID, it
// cannot mean another session after a restart or a failover. The empty name stands for no lock.
type sessionLock string

func newSessionLock() sessionLock { return sessionLock("postrider handler " + uuid.NewString()) }

// takeSQL and releaseSQL continue a SET statement.
func (l sessionLock) takeSQL() string    { return l.assignSQL(`GET_LOCK('%s', 0)`) }
func (l sessionLock) releaseSQL() string { return l.assignSQL(`RELEASE_LOCK('%s')`) }

func (l sessionLock) assignSQL(call string) string {
	if l == "" {
		return ""
	}
	return ", @postrider_lock = " + fmt.Sprintf(call, l)
}

// kill ends the session that has the lock, if there is one. The driver only closes its socket, and the
// server would finish the statement with all its locks. A user may always kill its own sessions.
func (l sessionLock) kill(ctx context.Context, db *sql.DB) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
	defer cancel()
	conn, err := db.Conn(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	var id sql.NullInt64
	if conn.QueryRowContext(ctx, fmt.Sprintf(`SELECT IS_USED_LOCK('%s')`, l)).Scan(&id) == nil && id.Valid {
		_, _ = conn.ExecContext(ctx, fmt.Sprintf(`KILL CONNECTION %d`, id.Int64)) // it may just have ended
	}
}
