package postgres_test

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// An application that uses database/sql hears what to do, too.
func TestEnqueueWithoutTables(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close()
	for name, enqueue := range map[string]func(*sql.Tx) error{
		"insert": func(tx *sql.Tx) error {
			return pgstore.SQL{}.Insert(t.Context(), tx, []outbox.Message{{ID: uuid.New(), Topic: "orders"}})
		},
		"lock": func(tx *sql.Tx) error { return pgstore.SQL{}.LockKeys(t.Context(), tx, []string{"k"}) },
	} {
		tx, err := db.BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := enqueue(tx); !errors.Is(err, postgres.ErrNoSchema) || !strings.Contains(err.Error(), "postrider migrate up") {
			t.Errorf("%s: %v", name, err)
		}
		_ = tx.Rollback() // it has failed already
	}
}
