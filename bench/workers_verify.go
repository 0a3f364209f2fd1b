package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
)

// wrongInvoicesSQL counts the orders without an invoice, and the invoices that are repeated or have no order.
const wrongInvoicesSQL = `SELECT
	(SELECT count(*) FROM (SELECT key, n FROM source EXCEPT ALL SELECT order_id, n FROM invoices) AS missing),
	(SELECT count(*) FROM (SELECT order_id, n FROM invoices EXCEPT ALL SELECT key, n FROM source) AS extra)`

// verifyInvoices fails unless each row of the table source has exactly one invoice.
func verifyInvoices(ctx context.Context, db *pgxpool.Pool) error {
	var missing, extra int
	if err := db.QueryRow(ctx, wrongInvoicesSQL).Scan(&missing, &extra); err != nil {
		return err
	}
	if missing > 0 || extra > 0 {
		return fmt.Errorf("%d invoices are missing, and %d are repeated or have no order", missing, extra)
	}
	return nil
}
