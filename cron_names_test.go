package postrider_test

import (
	"testing"

	"github.com/postrider/postrider"
)

func TestSchedulesShareTheRouteOfTheirHandlerName(t *testing.T) {
	f := newFixture(t)
	reports := postrider.NewTopic[postrider.Run]("reports")
	invoices := postrider.NewTopic[postrider.Run]("invoices")
	f.start(reports.Handle("jobs", purge).Cron("@yearly", ""), invoices.Handle("jobs", purge).Cron("@monthly", ""))
	f.eventually("one route has both schedules", func() bool {
		var schedules, routes int
		err := f.pool.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM postrider.cron), count(DISTINCT route) FROM postrider.cursor`).Scan(&schedules, &routes)
		return err == nil && schedules == 2 && routes == 1
	})
}
