package services

import (
	"database/sql"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// Services with an inbox forget what they handled so long ago that it cannot come again,
// and nothing else.
func TestServicesForget(t *testing.T) {
	t.Parallel()
	r := newRig(t, testsize.Seed(t))
	orders := r.orders(1, 5)
	for _, service := range []string{analyticsService, notificationService} {
		p := r.start(service)
		r.send(service, orders...)
		r.drained(service)
		p.Stop()
		db, err := sql.Open("sqlite", filepath.Join(r.dir, service+".db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		const day = `86400000000` // in microseconds
		var young string
		_, err = db.ExecContext(t.Context(), `UPDATE postrider_inbox SET handled_at = handled_at - iif(id = (SELECT min(id) FROM postrider_inbox), 29, 31) * `+day)
		if err == nil {
			err = db.QueryRowContext(t.Context(), `SELECT hex(min(id)) FROM postrider_inbox`).Scan(&young)
		}
		if err != nil {
			t.Fatal(err)
		}
		p = r.start(service)
		eventually(t, service+" forgets all but one", func() error {
			var left string
			err := db.QueryRowContext(t.Context(), `SELECT group_concat(hex(id)) FROM postrider_inbox`).Scan(&left)
			return programs.Unless(err == nil && left == young, "it remembers %s, want %s: %v", left, young, err)
		})
		p.Stop()
	}
}
