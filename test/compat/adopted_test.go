package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// The released trigger goes on enqueueing, and a relay of this version sends and marks its rows.
func TestReleasedAdoption(t *testing.T) {
	sampleSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		finishAdopted(t, db, func(string) string { return db })
		succeed(t, db, "adopt", "--table", "invoices", "--undo", "--yes")
		if left := column(t, connect(t, db), `SELECT tgname FROM pg_trigger WHERE tgrelid = 'invoices'::regclass`); left != nil {
			t.Errorf("--undo has left the triggers %v", left)
		}
	}, "postgres")
}

// finishAdopted sends the rows of the adopted table; testdata/make/d9bedd8.go describes them.
func finishAdopted(t *testing.T, db string, as func(role string) string) {
	t.Helper()
	handle := connect(t, db)
	if _, err := handle.ExecContext(t.Context(), `INSERT INTO invoices VALUES (7, 'a', '', '7')`); err != nil {
		t.Fatal(err)
	}
	broker := serve(t, as("relay"), "invoices")
	await := func(want string) {
		t.Helper()
		programs.Eventually(t, "the rows are marked", nil, func() error {
			got := strings.Join(column(t, handle, `SELECT id, status FROM invoices WHERE status <> 'sent'`), ", ")
			return programs.Unless(got == want, "these are not sent: %s", got)
		})
	}
	await("3 failed, 6 pending")
	succeed(t, as("operator"), "retry", "--route", "invoices", "--state", "failed", "--yes")
	await("6 pending")
	var got []string
	for _, m := range broker.Messages("invoices") {
		got = append(got, string(m.Payload))
	}
	if want := []string{"4", "5", "7", "3"}; !slices.Equal(got, want) {
		t.Errorf("the rows %v were sent, want %v", got, want)
	}
	if text := succeed(t, as("viewer"), "status"); !strings.Contains(text, "refused") {
		t.Errorf("status does not show the refused row:\n%s", text)
	}
}

// Since bc988bd0 the trigger refuses a row that an UPDATE makes pending again. Adopting the table again
// keeps that row's record, and the messages.
func TestReleasedAdoptionRefusesARenewedRow(t *testing.T) {
	sampleSince(t, third, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		handle := connect(t, db)
		const messagesSQL = `SELECT (postrider.adopted_invoices_0586f3_read(r))::text FROM invoices AS r`
		before := column(t, handle, messagesSQL)
		succeed(t, db, "migrate", "up")
		column(t, handle, `UPDATE invoices SET status = 'pending' WHERE id = 1`)
		column(t, handle, `UPDATE invoices SET status = 'sent' WHERE id = 1`)
		if got := column(t, handle, `SELECT reason FROM postrider.adopted_invoices_0586f3_refused`); len(got) != 2 {
			t.Errorf("want row 6 and the UPDATE refused, got %q", got)
		}
		succeed(t, db, "adopt", "--table", "invoices", "--again", "--yes")
		if got := column(t, handle, messagesSQL); !slices.Equal(got, before) {
			t.Errorf("the messages have changed from %q to %q", before, got)
		}
		finishAdopted(t, db, func(string) string { return db })
	}, "postgres")
}
