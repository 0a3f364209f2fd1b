package pgdb

import (
	"context"
	"log/slog"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/pgstore"
)

// Collectors leaves out the connections in a fleet, where their limit changes.
func (p *DB) Collectors(logger *slog.Logger) []prometheus.Collector {
	if p.frugal != nil {
		return []prometheus.Collector{database.StoreCollector(p.status, logger)}
	}
	all := []prometheus.Collector{connections{p.Pool}, database.StoreCollector(p.status, logger)}
	if p.stream != nil {
		all = append(all, metrics.NewStreamCollector(metrics.StreamConfig{States: streamStates, Stats: p.figures}))
	}
	return all
}

// status judges replication slots by the relay's configuration, as the command status does.
func (p *DB) status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	o.Slot, o.MaxRetained = p.config.WAL.Slot, int64(p.config.WAL.MaxRetained)
	return pgstore.NewAdmin(p.db(), p.Schema).Status(ctx, o)
}

// connections exports the use and the limit of a connection pool.
type connections struct{ pool *pgxpool.Pool }

var (
	connectionsUsed  = prometheus.NewDesc("postrider_connections", "Connections to the database, by state: working or idle.", []string{"state"}, nil)
	connectionsLimit = prometheus.NewDesc("postrider_connections_limit", "The maximum number of connections to the database.", nil, nil)
	connectionsWait  = prometheus.NewDesc("postrider_connections_wait_seconds_total", "Total time spent waiting for a pooled connection.", nil, nil)
	connectionsMade  = prometheus.NewDesc("postrider_connections_made_total", "Connections opened.", nil, nil)
)

func (connections) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{connectionsUsed, connectionsLimit, connectionsWait, connectionsMade} {
		ch <- d
	}
}

func (c connections) Collect(ch chan<- prometheus.Metric) {
	s := c.pool.Stat()
	ch <- prometheus.MustNewConstMetric(connectionsUsed, prometheus.GaugeValue, float64(s.AcquiredConns()), "working")
	ch <- prometheus.MustNewConstMetric(connectionsUsed, prometheus.GaugeValue, float64(s.IdleConns()), "idle")
	ch <- prometheus.MustNewConstMetric(connectionsLimit, prometheus.GaugeValue, float64(s.MaxConns()))
	ch <- prometheus.MustNewConstMetric(connectionsWait, prometheus.CounterValue, s.EmptyAcquireWaitTime().Seconds())
	ch <- prometheus.MustNewConstMetric(connectionsMade, prometheus.CounterValue, float64(s.NewConnsCount()))
}
