package snippets

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/telemetry"
)

// RegisterMetrics and Ready are run by the tests of the documents.
func RegisterMetrics(registry prometheus.Registerer, r *relay.Relay, pool *pgxpool.Pool) {
	registry.MustRegister(
		telemetry.NewCollector(r.Stats),
		telemetry.NewStoreCollector(telemetry.StoreConfig{Status: pgstore.NewAdmin(pool, pgstore.DefaultSchema).Status}),
	)
}

var Ready = ready

func ready(r *relay.Relay) bool {
	routes := r.Stats().Routes // empty until the database and its tables are there
	for _, route := range routes {
		if !route.Begun || route.Stalled != "" || route.BreakerOpen || len(route.ShardsFailing) > 0 {
			return false
		}
	}
	return len(routes) > 0
}

func testRoutes(t *testing.T, db *pgxpool.Pool, routes []relay.Route) {
	delivered := outboxtest.Deliver(t, db, routes...) // messages by route name
	_ = delivered
}
