package main

import (
	"os"
	"runtime/debug"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
)

// memoryBase is the memory that the process needs in addition to messages.
const memoryBase = 64 << 20

// limitMemory makes the garbage collector run more often when the process uses more than
// twice the bytes that may be in flight. So garbage does not add to the maximum that the
// process uses. GOMEMLIMIT overrides this.
func limitMemory(c *config.Config, databases int) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(2*int64(c.Limits.InFlightBytes)*int64(databases) + memoryBase)
	}
}

// connections exports the use and the limit of a connection pool.
type connections struct{ pool *pgxpool.Pool }

var (
	connectionsUsed  = prometheus.NewDesc("postrider_connections", "Connections to the database, by state: working or idle.", []string{"state"}, nil)
	connectionsLimit = prometheus.NewDesc("postrider_connections_limit", "The maximum number of connections to the database.", nil, nil)
	connectionsWait  = prometheus.NewDesc("postrider_connections_wait_seconds_total", "How long calls have waited for a connection, added up over all calls.", nil, nil)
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
