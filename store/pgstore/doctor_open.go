package pgstore

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// OpenTransaction is a transaction that is open on the server. Applications do not need it.
type OpenTransaction struct {
	// Age is how long it has been open. It is -1 if the role lacks the privilege to see that.
	Age time.Duration
	// PID is the backend's process id. It is 0 for a prepared transaction, whose name is in
	// Prepared.
	PID      int
	Prepared string
	Database string
	// Here is true if the transaction is in the database that holds Postrider's tables.
	Here              bool
	User, Application string
	// State is the session's state in pg_stat_activity, or "waiting for a synchronous standby". It is
	// empty if the role lacks the privilege to see it, and for a prepared transaction.
	State string
	// HasID is true if the transaction has written, and so has a transaction id. A replication slot
	// that is being created waits for such a transaction.
	HasID bool
	// Holds is how far this transaction holds back vacuum: the number of transactions that have
	// begun since the oldest state of the data that it can still see. 0 means not at all.
	Holds int64
}

// maxOpenTransactions is how many transactions are read at most. A server has fewer connections.
const maxOpenTransactions = 10_000

// Every role sees the ids and snapshots of others, but not their times and states. The
// transactions of vacuum are left out, because they hold nothing up.
const openSQL = `SELECT coalesce(extract(epoch FROM clock_timestamp() - a.xact_start) * 1e6, -1)::bigint, a.pid, '', coalesce(a.datname::text, ''), coalesce(a.datname = current_database(), false),
		coalesce(a.usename::text, ''), coalesce(a.application_name, ''), ` + sessionStateSQL + `, a.backend_xid IS NOT NULL,
		greatest(coalesce(age(a.backend_xid), 0), coalesce(age(a.backend_xmin), 0))::bigint
	FROM pg_stat_activity AS a
	WHERE a.pid <> pg_backend_pid() AND a.usesysid IS NOT NULL AND a.backend_type IS DISTINCT FROM 'autovacuum worker' AND (a.backend_xid IS NOT NULL OR a.backend_xmin IS NOT NULL OR a.xact_start IS NOT NULL)
	UNION ALL
	SELECT (extract(epoch FROM clock_timestamp() - p.prepared) * 1e6)::bigint, 0, p.gid, p.database::text, p.database = current_database(), p.owner::text, '', '', true, age(p.transaction)::bigint
	FROM pg_prepared_xacts AS p
	LIMIT $1`

// Open returns the open transactions of the whole server, oldest first. Those whose age the role
// cannot see come last, in descending order of Holds. Applications do not need it.
func (d *Doctor) Open(ctx context.Context) (open []OpenTransaction, err error) {
	err = d.ask(ctx, "read the open transactions", func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, openSQL, maxOpenTransactions)
		if err != nil {
			return err
		}
		open, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (o OpenTransaction, err error) {
			var age int64
			err = row.Scan(&age, &o.PID, &o.Prepared, &o.Database, &o.Here, &o.User, &o.Application, &o.State, &o.HasID, &o.Holds)
			if o.Age = -1; age >= 0 {
				o.Age = time.Duration(age) * time.Microsecond
			}
			return o, err
		})
		return err
	})
	slices.SortStableFunc(open, func(a, b OpenTransaction) int {
		if a.Age != b.Age {
			return int(max(min(b.Age-a.Age, 1), -1))
		}
		return int(max(min(b.Holds-a.Holds, 1), -1))
	})
	return open, err
}
