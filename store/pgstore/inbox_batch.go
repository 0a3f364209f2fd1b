package pgstore

import (
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
)

// tryRecordBatchSQL is tryRecordSQL for the IDs in $4, of which $2 is the first. It returns the new ones.
// IDs travel as text, which works in every mode in which pgx sends statements.
const tryRecordBatchSQL = tryLockSQL + `,
	added AS (INSERT INTO {s}.inbox (consumer, id)
		SELECT $1::text, id FROM try, unnest(string_to_array($4::text, ',')::uuid[]) AS id WHERE free
		ON CONFLICT DO NOTHING RETURNING id)
	SELECT free, ids, set_config('lock_timeout', usual, true)
	FROM try, (SELECT coalesce(string_agg(id::text, ' '), '') AS ids FROM added) AS listed`

// tryRecordBatch records the messages without waiting for other transactions, and sets batch.New.
func tryRecordBatch(schema Schema, consumer string, batch *contract.Batch, query func(statement string, args ...any) pgx.Row) (anyNew bool, err error) {
	ids := uuid.UUIDs(batch.IDs).Strings()
	var result recordResult
	var added, restoredTimeout string
	row := query(schema.sql(tryRecordBatchSQL), consumer, ids[0], schema.Name(), strings.Join(ids, ","))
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
