package mysqlstore

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/admin"
)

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
	return []admin.Finding{{
		Kind: admin.KindInbox,
		Text: fmt.Sprintf("a slow or frozen consumer holds an inbox record: connection %d of user %s from %s", holder.id, holder.user, holder.host),
		Next: fmt.Sprintf("if it is frozen, stop its process, or roll it back as an administrator, in SQL: KILL %d;", holder.id),
	}}
}
