package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// MariaDB shows a row's lock only while somebody waits for it, and relays skip locked rows. So if work
// is overdue, Status itself waits for the row, and asks meanwhile whom it waits for.

const (
	// overdueSQL returns the rows whose locks could explain overdue work: a description, the route, and
	// how to select the row.
	overdueSQL = `SELECT 'relays from sending new messages', '', concat('postrider_counter WHERE shard = ', shard) FROM postrider_counter
		WHERE (%s) < utc_timestamp(6) - INTERVAL 5 SECOND
	UNION ALL SELECT 'relays from acquiring shards', '', 'postrider_meta WHERE name = ''shards''' FROM DUAL
		WHERE EXISTS (SELECT 1 FROM postrider_cursor WHERE expires < ?)
	UNION ALL SELECT concat('shard ', shard), route,
		concat('postrider_cursor WHERE route = x''', hex(route), ''' AND shard = ', shard) FROM postrider_cursor WHERE expires < ?
	LIMIT 200`

	// waitsSQL needs PROCESS, and on MySQL also SELECT on data_lock_waits, and performance_schema=ON.
	waitsSQL = `SELECT r.trx_mysql_thread_id, b.trx_mysql_thread_id, coalesce(p.user, ''), coalesce(p.host, '')
	FROM %[1]s AS w JOIN information_schema.innodb_trx AS r ON r.trx_requested_lock_id = w.%[2]s
	JOIN information_schema.innodb_trx AS b ON b.trx_id = w.%[3]s AND b.trx_id <> 0
	LEFT JOIN information_schema.processlist AS p ON p.id = b.trx_mysql_thread_id`

	// lockPatience is how long a row must stay locked to be reported.
	lockPatience = 2 * time.Second
)

// lockFindings reports the first lock that holds up overdue work, or else that of the first overdue timer.
// It reports nothing if it cannot tell.
func (e *engine) lockFindings(caller context.Context, status *admin.Status) []admin.Finding {
	limit := 3 * lockPatience
	if end, ok := caller.Deadline(); ok {
		limit = min(limit, time.Until(end)*3/4)
	}
	ctx, cancel := context.WithCancel(caller) // a deadline would count as a frozen server
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()

	type suspect struct{ what, route, row string }
	var suspects []suspect
	now := status.At
	query := fmt.Sprintf(overdueSQL, e.sequencer.window.Load().oldestSQL("created_at", 1))
	_ = sqltx.EachRow(ctx, e.db, query, []any{now.UnixMicro(), now.UnixMicro()}, func(scan func(...any) error) error {
		var s suspect
		err := scan(&s.what, &s.route, &s.row)
		suspects = append(suspects, s)
		return err
	})
	for _, s := range suspects {
		holder, locked := e.waitForRow(ctx, s.row)
		if !locked {
			continue
		}
		return []admin.Finding{storefindings.MySQLLock(s.route, s.what, holder.connection())}
	}
	if status.Timers.Overdue == 0 || limit <= lockPatience {
		return nil
	}
	timer := &status.Timers.FirstOverdue
	row := fmt.Sprintf("postrider_timer WHERE message_key = x'%x' AND topic = x'%x' AND type = x'%x'", timer.Key, timer.Topic, timer.Type)
	if holder, _ := e.waitForRow(ctx, row); holder.id != 0 {
		return []admin.Finding{storefindings.MySQLTimerHolder(holder.connection())}
	}
	return nil
}

// lockHolder is a session. Its id is 0 if it is not known.
type lockHolder struct {
	id         int64
	user, host string
}

func (h lockHolder) connection() storefindings.Connection {
	return storefindings.Connection{ID: h.id, User: h.user, Host: h.host}
}

// waitForRow reports whether a row stays locked, and by whom. It holds no lock while it waits.
func (e *engine) waitForRow(ctx context.Context, row string) (_ lockHolder, locked bool) {
	conn, err := e.db.Conn(ctx)
	if err != nil {
		return lockHolder{}, false
	}
	defer conn.Close()
	var self int64
	var mariaDB bool
	if conn.QueryRowContext(ctx, `SELECT connection_id(), @@version LIKE '%MariaDB%'`).Scan(&self, &mariaDB) != nil {
		return lockHolder{}, false
	}
	holder := make(chan lockHolder, 1)
	defer time.AfterFunc(lockPatience/2, func() { holder <- e.blockerOf(ctx, self, mariaDB) }).Stop()
	_, err = conn.ExecContext(ctx, `SET @usual = @@innodb_lock_wait_timeout, innodb_lock_wait_timeout = ?;
		SELECT 1 FROM `+row+` LOCK IN SHARE MODE; SET innodb_lock_wait_timeout = @usual`, int64(lockPatience/time.Second))
	if err != nil {
		sqltx.Discard(conn) // it still has the short time-out
	}
	if !hasCode(err, codeLockTimeout) {
		return lockHolder{}, false
	}
	return <-holder, true
}

// blockerOf follows the waits from a session to one that waits for nobody.
func (e *engine) blockerOf(ctx context.Context, session int64, mariaDB bool) lockHolder {
	query := fmt.Sprintf(waitsSQL, "performance_schema.data_lock_waits", "requesting_engine_lock_id", "blocking_engine_transaction_id")
	if mariaDB {
		query = fmt.Sprintf(waitsSQL, "information_schema.innodb_lock_waits", "requested_lock_id", "blocking_trx_id")
	}
	waitsFor := map[int64]lockHolder{}
	err := sqltx.EachRow(ctx, e.db, query, nil, func(scan func(...any) error) error {
		var waiter int64
		var h lockHolder
		err := scan(&waiter, &h.id, &h.user, &h.host)
		waitsFor[waiter] = h
		return err
	})
	for holder, steps := waitsFor[session], 0; err == nil && steps < len(waitsFor); steps++ {
		next, waits := waitsFor[holder.id]
		if !waits {
			return holder
		}
		holder = next
	}
	return lockHolder{}
}

// inboxWaiterSQL finds the session that has waited longest to record a message. Without PROCESS it sees
// only those of its own user.
const inboxWaiterSQL = `SELECT id, @@version LIKE '%MariaDB%' FROM information_schema.processlist
	WHERE db = database() AND time >= 1 AND info LIKE '%INSERT%INTO postrider_inbox%' AND info NOT LIKE '%processlist%' ORDER BY time DESC LIMIT 1`

// inboxFindings names the session of a consumer for which another one waits. It reports nothing if it cannot tell.
func (e *engine) inboxFindings(ctx context.Context) []admin.Finding {
	var waiter int64
	var mariaDB bool
	if e.db.QueryRowContext(ctx, inboxWaiterSQL).Scan(&waiter, &mariaDB) != nil {
		return nil
	}
	holder := e.blockerOf(ctx, waiter, mariaDB)
	if holder.id == 0 {
		return nil
	}
	return []admin.Finding{storefindings.MySQLInboxHolder(holder.connection())}
}

const (
	// oldestSnapshotSQL converts the time, because trx_started is in the zone of the server's machine.
	oldestSnapshotSQL = `SELECT p.id, p.user, p.host, timestampdiff(SECOND, trx_started, convert_tz(utc_timestamp(), '+00:00', 'SYSTEM')) ` + storefindings.SnapshotHoldersSQL

	// oldSnapshot is the age from which a snapshot is reported.
	oldSnapshot = 5 * time.Second
)

// snapshotFindings reports the snapshot that keeps many deleted rows in postrider_outbox. It reports
// nothing if it cannot tell.
func (e *engine) snapshotFindings(ctx context.Context, now time.Time) []admin.Finding {
	if !e.scanExceeds(ctx, cheapScan) {
		return nil
	}
	var holder lockHolder
	var seconds int64
	err := e.db.QueryRowContext(ctx, oldestSnapshotSQL).Scan(&holder.id, &holder.user, &holder.host, &seconds)
	switch age := time.Duration(seconds) * time.Second; {
	case err == nil && age >= oldSnapshot:
		return []admin.Finding{storefindings.Snapshot(holder.connection(), now.Add(-age))}
	case err != nil && !errors.Is(err, sql.ErrNoRows) && e.scanExceeds(ctx, slowList):
		return []admin.Finding{storefindings.ProbableSnapshot()}
	}
	return nil
}

// scanExceeds tries twice, because a busy server can delay any statement.
func (e *engine) scanExceeds(ctx context.Context, limit time.Duration) bool {
	for range 2 {
		if _, slow, _ := e.sequencer.probeScan(ctx, limit); !slow {
			return false
		}
	}
	return true
}
