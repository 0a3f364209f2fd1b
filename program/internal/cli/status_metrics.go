package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/service"
	"github.com/postrider/postrider/telemetry"
)

// writeMetrics saves the metrics that a relay reads from the database. It also writes the file if a
// database does not answer, so that old values do not stay and postrider_store_up becomes 0.
func (s *statusCommand) writeMetrics(p *process, ctx context.Context, path string) error {
	if path == "" {
		return advice.Usage(errors.New("--metrics-file is empty"), "name a file, such as postrider.prom")
	}
	if s.Check || s.Once || s.JSON || s.MaxAge != admin.DefaultMaxAge {
		return advice.Usage(errors.New("--metrics-file cannot be combined with --check, --json, --max-age or --once"), "run status separately for those")
	}
	c, err := load(p, &s.commonFlags, nil, config.Input{Database: true, Fleet: true})
	if err != nil {
		return err
	}
	service.Warn(service.NewLogger(p.Stderr, c.Log), c.Warnings)
	registry := prometheus.NewRegistry()
	unread := registerStatuses(p, ctx, c, registry)
	if err := prometheus.WriteToTextfile(path, registry); err != nil {
		return advice.Usage(fmt.Errorf("--metrics-file: cannot write %s: %w", path, err), "choose a file in a folder that exists and is writable")
	}
	return unread
}

// registerStatuses registers the metrics of each database, and returns the errors of those that did not answer.
func registerStatuses(p *process, ctx context.Context, c *config.Config, registry *prometheus.Registry) error {
	read := func(ctx context.Context, c *config.Config) (admin.Status, error) { return readStatus(p, ctx, c) }
	if c.Fleet == nil {
		status, err := read(ctx, c)
		registry.MustRegister(collectorOf(status, err))
		return err
	}
	var unread []error
	names := c.Fleet.Names()
	answers := service.Survey(ctx, c, names, read)
	for range names {
		a := <-answers
		prometheus.WrapRegistererWith(prometheus.Labels{"database": a.Name}, registry).MustRegister(collectorOf(a.Value, a.Err))
		if a.Err != nil {
			unread = append(unread, fmt.Errorf("database %s: %w", a.Name, a.Err))
		}
	}
	return errors.Join(unread...)
}

func readStatus(p *process, ctx context.Context, c *config.Config) (status admin.Status, err error) {
	o, err := openOfficeOf(p, ctx, c, false, false)
	if err != nil {
		return status, err
	}
	err = o.work(ctx, func(ctx context.Context, o *office) (err error) {
		status, err = o.StatusWithTrends(ctx, databases.StatusOptions(c))
		return err
	})
	return status, err
}

func collectorOf(status admin.Status, err error) prometheus.Collector {
	return telemetry.NewStoreCollector(telemetry.StoreConfig{
		Status: func(context.Context, admin.StatusOptions) (admin.Status, error) { return status, err },
	})
}
