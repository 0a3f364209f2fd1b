package pgstore

import "github.com/jackc/pgx/v5"

const (
	// describedSQL selects the destination and on_failure of the cursor c. They are empty if an older
	// relay had the last lease.
	describedSQL = `CASE WHEN c.described_by = c.owner THEN c.destination ELSE '' END, CASE WHEN c.described_by = c.owner THEN c.on_failure ELSE '' END`

	// holdingSQL lists the routes of older relays in which a failed message closes its key. That
	// proves on_failure: hold.
	holdingSQL = `SELECT route FROM {s}.cursor AS c WHERE c.described_by IS DISTINCT FROM c.owner AND EXISTS (SELECT FROM (
		SELECT p.state FROM {s}.parked AS p WHERE p.route = c.route AND p.shard = c.shard AND p.closes AND p.state <> 'blocked' ORDER BY p.key LIMIT 1000
	) AS closing WHERE state = 'failed')`
)

func (r *statusReader) holding(row pgx.CollectableRow) error {
	var name string
	if err := row.Scan(&name); err != nil {
		return err
	}
	r.route(name).OnFailure = "hold"
	return nil
}
