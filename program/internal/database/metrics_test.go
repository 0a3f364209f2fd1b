package database_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/program/internal/database"
)

func TestMissingMetricsAreLoggedOnceAMinute(t *testing.T) {
	for _, c := range []struct {
		status admin.Status
		err    error
		text   string
		lines  int
	}{
		{text: "metrics"},
		{err: errors.New("away"), text: "error=away", lines: 2},
		{status: admin.Status{Unknown: []admin.Figure{admin.FigureParked}}, text: "figures=[parked]", lines: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			status := func(context.Context, admin.StatusOptions) (admin.Status, error) { return c.status, c.err }
			collector := database.StoreCollector(status, slog.New(slog.NewTextHandler(&log, nil)))
			for range 10 {
				collector.Collect(make(chan prometheus.Metric, 100))
				time.Sleep(10 * time.Second)
			}
			if strings.Count(log.String(), c.text) != c.lines {
				t.Errorf("want %d lines with %s, got %s", c.lines, c.text, &log)
			}
		})
	}
}
