package pgstore

import (
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
)

// tryRecordBatchSQL is tryRecordSQL for the IDs in $4, of which $2 is the first. An advisory lock for each
// would fill the server's lock table, so only the first has one. A short lock_timeout ends the wait for the
// others. Each step reads the result of the one before, which fixes their order. The IDs travel as text,
// which all drivers pass alike.
const tryRecordBatchSQL = `WITH try AS MATERIALIZED (
		SELECT pg_try_advisory_xact_lock(` + recordLockKey + `) AS free, current_setting('lock_timeout') AS usual),
	limited AS MATERIALIZED (SELECT free, set_config('lock_timeout', '250ms', true) FROM try),
	added AS (INSERT INTO {s}.inbox (consumer, id)
		SELECT $1::text, id FROM limited, unnest(string_to_array($4::text, ',')::uuid[]) AS id WHERE free
		ON CONFLICT DO NOTHING RETURNING id)
	SELECT free, ids, set_config('lock_timeout', usual, true)
	FROM try, (SELECT coalesce(string_agg(id::text, ' '), '') AS ids FROM added) AS listed`

// The codes of a wait for a lock that has failed (PostgreSQL documentation, "Error Codes").
const (
	recordLockTimeout = "55P03"
	recordDeadlock    = "40P01"
)

// tryRecordBatch records the messages without waiting for other transactions, and sets batch.New.
func tryRecordBatch(schema Schema, consumer string, batch *contract.Batch, query func(statement string, args ...any) pgx.Row) (anyNew bool, err error) {
	ids := uuid.UUIDs(batch.IDs).Strings()
	var result recordResult
	var added, restoredTimeout string
	row := query(schema.sql(tryRecordBatchSQL), consumer, ids[0], schema.Name(), strings.Join(ids, ","))
	result.err = row.Scan(&result.free, &added, &restoredTimeout)
	if code := sqlState(result.err); code == recordLockTimeout || code == recordDeadlock {
		return false, contract.ErrRecordHeld
	}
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
