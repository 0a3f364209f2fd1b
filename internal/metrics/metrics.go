// Package metrics has the Prometheus collectors that only the program uses: timings, the stream and fleets. Those that
// applications use are in package telemetry. Both take their helpers from here.
package metrics

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Describe declares a metric. The name gets our prefix.
func Describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("postrider_"+name, help, labels, nil)
}

// Valid makes the values of labels valid UTF-8, because Prometheus refuses anything else.
func Valid(labels []string) []string {
	for i, l := range labels {
		labels[i] = strings.ToValidUTF8(l, "\uFFFD")
	}
	return labels
}

// Age returns the seconds since a time, or 0 for the zero time.
func Age(since, now time.Time) float64 {
	if since.IsZero() {
		return 0
	}
	return max(now.Sub(since), 0).Seconds()
}

// Truth returns 1 for true and 0 for false.
func Truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
