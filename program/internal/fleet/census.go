package fleet

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Census counts the connections of a PostgreSQL server.
type Census struct {
	Max       int // max_connections
	Reserved  int // for superusers and other privileged roles
	All       int // of all clients
	Ours      int // of all of Postrider's programs, on all machines
	Databases int // in which Postrider has connections
}

// Every role may read these columns of other sessions. Background processes have no user or no database.
const censusSQL = `SELECT pg_catalog.current_setting('max_connections')::int,
		pg_catalog.current_setting('superuser_reserved_connections')::int + coalesce(pg_catalog.current_setting('reserved_connections', true)::int, 0),
		count(*), count(*) FILTER (WHERE ours), count(DISTINCT datid) FILTER (WHERE ours)
	FROM (SELECT datid, application_name IN ('postrider', pg_catalog.current_setting('application_name')) AS ours
		FROM pg_catalog.pg_stat_get_activity(NULL) WHERE usesysid IS NOT NULL AND datid IS NOT NULL) sessions`

type querier interface {
	QueryRow(context.Context, string, ...any) pgx.Row
}

// TakeCensus asks the server. It also works through a pooler.
func TakeCensus(ctx context.Context, db querier) (c Census, err error) {
	err = db.QueryRow(ctx, censusSQL, pgx.QueryExecModeSimpleProtocol).Scan(&c.Max, &c.Reserved, &c.All, &c.Ours, &c.Databases)
	return c, err
}

// Budget returns how many connections Postrider may have on the server. A setting above 0 is the
// budget. The default is half of the server's connections. It is lower if other clients have so many
// that less than a quarter would stay free.
func (c Census) Budget(setting int) int {
	if setting > 0 {
		return setting
	}
	usable := c.Max - c.Reserved
	return max(min(usable/2, usable-c.Max/4-(c.All-c.Ours)), 0)
}

// Demand is what a fleet asks of one server.
type Demand struct {
	Databases int // each counts once for each relay that serves it
	Relays    int
}

// overhead is what each relay needs besides its databases: a connection for the roster, and one for
// short checks.
const overhead = 2

// Need returns the lowest budget with which each database keeps a connection.
func (d Demand) Need() int { return d.Databases + overhead*d.Relays }
