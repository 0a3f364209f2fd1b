package postgres_test

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgrig"
)

var (
	open, migrated, poolAt       = pgrig.Empty, pgrig.Migrated, pgrig.At
	exec, setDatabase, asNewRole = pgrig.Exec, pgrig.SetDatabase, pgrig.AsNewRole
	wantPlaced                   = pgrig.WantPlaced
)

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
