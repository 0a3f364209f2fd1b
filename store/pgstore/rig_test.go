package pgstore_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/testkit/pgrig"
	"github.com/postrider/postrider/store/pgstore"
)

var open, migrated, exec = pgrig.Empty, pgrig.Migrated, pgrig.Exec

// mustAnswer returns a function that ends the test if there is an error instead of an answer.
func mustAnswer[T any](t testing.TB) func(T, error) T {
	return func(answer T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
}

func sqlInbox(t testing.TB, pool *pgxpool.Pool) pgstore.SQLInbox {
	db := stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { _ = db.Close() })
	return pgstore.SQLInbox{DB: db}
}
