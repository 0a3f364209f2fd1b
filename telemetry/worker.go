package telemetry

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/relay"
)

// NewWorkerCollector returns the metrics of a *postrider.Worker: those of NewCollector and of
// NewStoreCollector.
func NewWorkerCollector(worker interface {
	Stats() relay.Stats
	Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error)
}) prometheus.Collector {
	both := prometheus.NewRegistry() // a Registry is a Collector
	both.MustRegister(NewCollector(worker.Stats), NewStoreCollector(StoreConfig{Status: worker.Status}))
	return both
}
