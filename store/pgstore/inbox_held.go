package pgstore

import (
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
)

// An INSERT cannot skip a row that another transaction is inserting, and nobody can see whose row
// it is. So the handler of a route also takes an advisory lock for its record, in the same
// statement. The primary key alone still decides whether a message was handled.
//
// A batch locks only its first message, because a lock for each would fill the server's lock table.
// So a short lock_timeout ends the wait for any other record. Each step of a statement reads the
// result of the one before, which fixes their order.
const (
	tryLockSQL = `WITH try AS MATERIALIZED (
		SELECT pg_try_advisory_xact_lock(` + postgres.RecordLockKey + `) AS free, set_config('lock_timeout', '250ms', true), usual
		FROM (SELECT current_setting('lock_timeout') AS usual OFFSET 0) AS before)`

	tryRecordSQL = tryLockSQL + `,
		added AS (INSERT INTO {s}.inbox (consumer, id) SELECT $1::text, $2::uuid FROM try WHERE free ON CONFLICT DO NOTHING RETURNING 1)
		SELECT free, n > 0, set_config('lock_timeout', usual, true) FROM try, (SELECT count(*) AS n FROM added) AS counted`
)

// The codes of a wait for a lock that has failed (PostgreSQL documentation, "Error Codes").
const (
	recordLockTimeout = "55P03"
	recordDeadlock    = "40P01"
)

// tryRecord is Record for contract.WithNoWait. query runs a statement in the handler's transaction.
func tryRecord(schema Schema, consumer string, id uuid.UUID, query func(statement string, args ...any) pgx.Row) (first bool, err error) {
	var r recordResult
	r.scan(query(schema.SQL(tryRecordSQL), consumer, id, schema.Name()))
	return r.explain(schema, consumer, id, query)
}

// recordResult is the result of tryRecordSQL.
type recordResult struct {
	free, first bool
	err         error
}

func (r *recordResult) scan(row pgx.Row) {
	var restoredTimeout string
	r.err = row.Scan(&r.free, &r.first, &restoredTimeout)
}

// explain turns the result into that of Record.
func (r recordResult) explain(schema Schema, consumer string, id uuid.UUID, query func(statement string, args ...any) pgx.Row) (first bool, err error) {
	if code := postgres.SQLState(r.err); code == recordLockTimeout || code == recordDeadlock {
		return false, contract.ErrRecordHeld
	}
	if r.err != nil || r.free {
		return r.first, explainNoInbox(schema, r.err)
	}
	return false, postgres.ExplainHeldRecord(schema, consumer, id, query)
}

// insertRecordsSQL inserts the IDs in $4, of which $2 is the first. It follows the query "try".
// IDs travel as text, which works in every mode in which pgx sends statements.
const insertRecordsSQL = `INSERT INTO {s}.inbox (consumer, id)
	SELECT $1::text, id FROM try, unnest(string_to_array($4::text, ',')::uuid[]) AS id WHERE free ON CONFLICT DO NOTHING`

// tryRecordBatchSQL is tryRecordSQL for several IDs. It returns the new ones.
const tryRecordBatchSQL = tryLockSQL + `, added AS (` + insertRecordsSQL + ` RETURNING id)
	SELECT free, ids, set_config('lock_timeout', usual, true)
	FROM try, (SELECT coalesce(string_agg(id::text, ' '), '') AS ids FROM added) AS listed`

// tryRecordBatch records the messages without waiting for other transactions, and sets batch.New.
func tryRecordBatch(schema Schema, consumer string, batch *contract.Batch, query func(statement string, args ...any) pgx.Row) (anyNew bool, err error) {
	ids := uuid.UUIDs(batch.IDs).Strings()
	var result recordResult
	var added, restoredTimeout string
	row := query(schema.SQL(tryRecordBatchSQL), consumer, ids[0], schema.Name(), strings.Join(ids, ","))
	result.err = row.Scan(&result.free, &added, &restoredTimeout)
	batch.New = nil
	for text := range strings.FieldsSeq(added) {
		id, err := uuid.Parse(text)
		if err != nil {
			return false, fmt.Errorf("read the id of a new inbox record: %w", err)
		}
		batch.New = append(batch.New, id)
	}
	result.first = len(batch.New) > 0
	return result.explain(schema, consumer, batch.IDs[0], query)
}
