package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/admin"
)

const (
	// snapshotHoldersSQL needs PROCESS. Below REPEATABLE READ, only a running statement has a snapshot.
	snapshotHoldersSQL = `FROM information_schema.innodb_trx JOIN information_schema.processlist AS p ON p.id = trx_mysql_thread_id ` +
		`WHERE trx_isolation_level NOT LIKE 'READ%' OR trx_query IS NOT NULL ORDER BY trx_started LIMIT 1`
	// oldestSnapshotSQL converts the time, because trx_started is in the zone of the server's machine.
	oldestSnapshotSQL = `SELECT p.id, p.user, p.host, timestampdiff(SECOND, trx_started, convert_tz(utc_timestamp(), '+00:00', 'SYSTEM')) ` + snapshotHoldersSQL

	// oldSnapshot is the age from which a snapshot is reported.
	oldSnapshot = 5 * time.Second
)

// snapshotFindings reports the snapshot that keeps many deleted rows in postrider_outbox. It reports
// nothing if it cannot tell.
func (e *engine) snapshotFindings(ctx context.Context, now time.Time) []admin.Finding {
	if !e.scanExceeds(ctx, cheapScan) {
		return nil
	}
	const effect = " keeps deleted rows in postrider_outbox, which take disk space and slow down commands and the start of a relay"
	var holder lockHolder
	var seconds int64
	err := e.db.QueryRowContext(ctx, oldestSnapshotSQL).Scan(&holder.id, &holder.user, &holder.host, &seconds)
	switch age := time.Duration(seconds) * time.Second; {
	case err == nil && age >= oldSnapshot:
		return []admin.Finding{{Kind: "snapshot", Since: now.Add(-age),
			Text: fmt.Sprintf("the snapshot of connection %d of user %s from %s", holder.id, holder.user, holder.host) + effect,
			Next: fmt.Sprintf("let it finish, or roll it back as an administrator, in SQL: KILL %d;", holder.id)}}
	case err != nil && !errors.Is(err, sql.ErrNoRows) && e.scanExceeds(ctx, slowList):
		return []admin.Finding{{Kind: "snapshot", Text: "an old snapshot, such as a dump's, probably" + effect,
			Next: "an administrator finds it, in SQL: SELECT p.id, p.user, trx_started " + snapshotHoldersSQL + ";"}}
	}
	return nil
}

// scanExceeds tries twice, because a busy server can delay any statement.
func (e *engine) scanExceeds(ctx context.Context, limit time.Duration) bool {
	for range 2 {
		if _, slow, _ := e.numberer.probeScan(ctx, limit); !slow {
			return false
		}
	}
	return true
}
