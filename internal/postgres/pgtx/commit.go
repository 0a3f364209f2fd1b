package pgtx

import (
	"bytes"
	"context"
	"log/slog"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Commit commits a transaction of db. It returns when ctx ends or the connection breaks, but it never
// cancels the commit; see DisableCancel. After an error, the caller must call Rollback.
func Commit(ctx context.Context, db DB, tx pgx.Tx) error {
	if conn, ok := db.(*pgx.Conn); ok {
		defer DisableCancel(conn.PgConn())()
		return tx.Commit(ctx)
	}
	if _, ok := tx.(*pgxpool.Tx); !ok { // a wrapper has its own way to commit
		return tx.Commit(ctx)
	}
	// The pool takes the connection back within tx.Commit, before cancelling could be enabled again.
	// So tx.Commit ends only the empty transaction that follows ours.
	enable := DisableCancel(tx.Conn().PgConn())
	tag, err := tx.Exec(ctx, "COMMIT AND CHAIN")
	enable()
	if err != nil {
		return err
	}
	_ = tx.Commit(ctx) // if it fails, pgx closes the connection
	if tag.String() == "ROLLBACK" {
		return pgx.ErrTxCommitRollback
	}
	return nil
}

// DisableCancel makes the server ignore the connection's cancel requests until enable is called.
// Nobody else may use the connection during either call.
//
// A commit that waits for a synchronous standby is invisible, and keeps its locks. A cancel request does
// not undo it, but makes it visible at once (SyncRepWaitForLSN in PostgreSQL's source). Others would then
// act on a commit that a failover can lose. A closed socket leaves it waiting.
//
// pgx sends such a request whenever a context ends or a read fails, and has no setting against that which
// would work on an application's pool. So the key that authorizes the request is made wrong meanwhile.
func DisableCancel(conn *pgconn.PgConn) (enable func()) {
	if conn.IsClosed() { // pgx may be cancelling an earlier statement
		return func() {}
	}
	if !invertKey(conn.SecretKey) {
		warnOfCancel()
	}
	return func() {
		if conn.IsClosed() {
			_ = conn.Conn().Close() // otherwise pgx waits 15 s for the server's answer, and so does its pool's Close
			return
		}
		invertKey(conn.SecretKey)
	}
}

// invertKey reports whether the change took effect. That needs pgx to return its own slice, which it
// does not promise, and the application chooses the version of pgx.
func invertKey(secretKey func() []byte) bool {
	key := secretKey()
	for i := range key {
		key[i] = ^key[i]
	}
	return bytes.Equal(key, secretKey())
}

var warnOfCancel = sync.OnceFunc(func() {
	slog.Warn("postrider: this version of pgx can cancel a commit that waits for a synchronous standby, which makes it visible too early",
		"fix", "if you have synchronous standbys, upgrade Postrider, or use the version of pgx that its go.mod names")
})
