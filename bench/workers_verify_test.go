package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func TestWrongInvoicesFailARun(t *testing.T) {
	db, err := pgxpool.New(t.Context(), pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, step := range []struct{ sql, want string }{
		{fmt.Sprintf(workerTablesSQL, 1, 3), "3 invoices are missing, and 0 are repeated"},
		{`INSERT INTO invoices SELECT key, n FROM source`, "<nil>"},
		{`INSERT INTO invoices SELECT key, n FROM source WHERE n = 1`, "0 invoices are missing, and 1 are repeated"},
		{`DELETE FROM invoices WHERE n = 2`, "1 invoices are missing, and 1 are repeated"},
	} {
		if _, err := db.Exec(t.Context(), step.sql); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(verifyInvoices(t.Context(), db)); !strings.Contains(got, step.want) {
			t.Errorf("after %s: got %q, want %q", step.sql, got, step.want)
		}
	}
}
