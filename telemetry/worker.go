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
	return collectors{NewCollector(worker.Stats), NewStoreCollector(StoreConfig{Status: worker.Status})}
}

type collectors []prometheus.Collector

func (all collectors) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range all {
		c.Describe(ch)
	}
}

func (all collectors) Collect(ch chan<- prometheus.Metric) {
	for _, c := range all {
		c.Collect(ch)
	}
}
