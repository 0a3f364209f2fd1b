package mysqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"

	"github.com/postrider/postrider/internal/db/sqltx"
)

// rowReader takes the current row of a result.
type rowReader func(*sql.Rows) error

// readResults runs several statements in one round trip. Each SELECT has a reader, which gets
// its rows. The last statement must be a SELECT.
func readResults(ctx context.Context, q sqltx.Querier, statements string, readers ...rowReader) error {
	rows, err := q.QueryContext(ctx, statements)
	if err != nil {
		return err
	}
	defer rows.Close()
	for i, read := range readers {
		if i > 0 && !rows.NextResultSet() {
			return cmp.Or(rows.Err(), errors.New("the server did not answer each statement of a request"))
		}
		for rows.Next() {
			if err := read(rows); err != nil {
				return err
			}
		}
	}
	return rows.Err()
}

// noteRow sets found if the result has a row.
func noteRow(found *bool) rowReader {
	return func(*sql.Rows) error {
		*found = true
		return nil
	}
}

// scanInto scans a result of at most one row.
func scanInto(values ...any) rowReader {
	return func(rows *sql.Rows) error { return rows.Scan(values...) }
}
