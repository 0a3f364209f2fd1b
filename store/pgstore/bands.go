package pgstore

import (
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/dueorder"
	"github.com/postrider/postrider/internal/inflight"
)

const (
	// byOperatorSQL is the due time of messages that an operator has retried or replayed. It is Go's zero
	// time, the only finite one that the status of older versions does not report as overdue. So the
	// two bands share it, and replays have negative arrivals. They have no place in their key's order.
	byOperatorSQL = `'0001-01-01 00:00:00+00'::timestamptz`
	// replayOffset is subtracted from the arrival of a replay.
	replayOffset, replayOffsetSQL = 1 << 62, ` - (1::bigint << 62)`
	// recalledSQL is the due time of a recalled message.
	recalledSQL = `CASE WHEN replay = 0 THEN '-infinity' ELSE ` + byOperatorSQL + ` END`
)

// bandSQL has each band's range of the index parked_due.
var bandSQL = [inflight.Bands]string{
	inflight.Unblocked: `due_at < ` + byOperatorSQL,
	inflight.Replayed:  `due_at = ` + byOperatorSQL + ` AND arrival < 0`,
	inflight.Retried:   `due_at = ` + byOperatorSQL + ` AND arrival >= 0`,
	inflight.Timed:     `due_at > ` + byOperatorSQL + ` AND due_at <= statement_timestamp()`,
}

// bandRowsSQL selects the first rows of each band. $7 is the band that comes first, and the following
// parameters are the limits of the bands.
func bandRowsSQL(singleRun, skipScheduled bool) string {
	var parts []string
	for band, within := range bandSQL {
		rows := availableSQL + ` AND ` + within
		first := fmt.Sprintf(` ORDER BY due_at, arrival LIMIT $%d::bigint`, 8+band)
		if band == inflight.Timed && singleRun {
			rows += finiteSQL
		}
		if band == inflight.Timed && skipScheduled {
			rows = fmt.Sprintf(`SELECT * FROM (%s%s + %d) AS due WHERE NOT %s`, rows, first, dueorder.MaxSkipped, isScheduledSQL)
		}
		parts = append(parts, fmt.Sprintf(`SELECT *, (%d - $7::integer) %% %d AS turn FROM (%s%s) AS band`, band+inflight.Bands, inflight.Bands, rows, first))
	}
	return strings.Join(parts, ` UNION ALL `)
}
