package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// Wait describes a migration attempt that gave up waiting for locks; see Options.Waiting.
type Wait struct {
	// Holders lists up to five transactions that hold locks and were open during the whole attempt,
	// oldest first. It is empty if the locks were held by a series of short transactions.
	Holders []Holder
	// Pause is the time until the next attempt.
	Pause time.Duration
	// Left is the time until Migrate gives up.
	Left time.Duration
}

// Holder is a transaction that holds a lock on one of the tables.
type Holder struct {
	PID         int    // of the server's process; 0 for a prepared transaction
	Prepared    string // name of a prepared transaction
	Application string // application_name of the connection
	User        string
	State       string    // of the connection, for example "idle in transaction"; empty if hidden from this role
	Since       time.Time // when the transaction began; zero if hidden from this role
}

// holdersSQL looks at locks on everything in the schema, and at the lock that lets one migration
// run at a time. A prepared transaction has no process. It holds a lock on its own id, which
// tells which transaction it is.
const holdersSQL = `SELECT coalesce(l.pid, 0), coalesce(p.gid, ''), coalesce(a.application_name, ''), coalesce(a.usename::text, p.owner::text, ''), coalesce(a.state, ''),
		coalesce(a.xact_start, p.prepared)
	FROM (SELECT DISTINCT pid, virtualtransaction FROM pg_locks
		WHERE granted AND pid IS DISTINCT FROM pg_backend_pid() AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
			AND (relation IN (SELECT oid FROM pg_class WHERE relnamespace = to_regnamespace($1))
				OR locktype = 'advisory' AND (classid::bigint << 32 | objid::bigint) = hashtextextended('postrider migrate ' || $2::text, 0))) AS l
	LEFT JOIN pg_stat_activity AS a ON a.pid = l.pid
	LEFT JOIN pg_prepared_xacts AS p ON l.pid IS NULL AND p.transaction IN (SELECT transactionid FROM pg_locks AS own
		WHERE own.locktype = 'transactionid' AND own.pid IS NULL AND own.virtualtransaction = l.virtualtransaction)
	WHERE coalesce(a.xact_start, p.prepared, '-infinity') <= clock_timestamp() - $3 * interval '1 microsecond'
	ORDER BY coalesce(a.xact_start, p.prepared), l.pid LIMIT 5`

// readHolders returns the transactions that were open during the whole attempt and hold locks.
func readHolders(ctx context.Context, db Querier, schema Schema, took time.Duration) ([]Holder, error) {
	rows, err := db.Query(ctx, holdersSQL, schema.Quoted(), schema.Name(), took.Microseconds())
	if err == nil {
		var holders []Holder
		if holders, err = pgx.CollectRows(rows, scanHolder); err == nil {
			return holders, nil
		}
	}
	return nil, fmt.Errorf("find out who holds locks: %w", err)
}

func scanHolder(row pgx.CollectableRow) (h Holder, err error) {
	var since *time.Time
	err = row.Scan(&h.PID, &h.Prepared, &h.Application, &h.User, &h.State, &since)
	h.Since = valueOrZero(since)
	return h, err
}

// HeldBy returns a one-line description of the transactions that hold the locks.
func (w Wait) HeldBy() string {
	if len(w.Holders) == 0 {
		return "short transactions, one after the other"
	}
	all := make([]string, len(w.Holders))
	for i, h := range w.Holders {
		all[i] = h.String()
	}
	return strings.Join(all, "; ")
}

// String describes the transaction: its process id, user, state and start time.
func (h Holder) String() string {
	var b strings.Builder
	if h.PID == 0 {
		fmt.Fprintf(&b, "prepared transaction %q of %s", h.Prepared, h.User)
	} else {
		fmt.Fprintf(&b, "pid %d, application %q of %s", h.PID, h.Application, h.User)
	}
	if h.State != "" {
		fmt.Fprintf(&b, ", %s", h.State)
	}
	if !h.Since.IsZero() {
		fmt.Fprintf(&b, ", with a transaction open since %s", h.Since.UTC().Format(time.RFC3339))
	}
	return b.String()
}
