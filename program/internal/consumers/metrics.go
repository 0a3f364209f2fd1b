package consumers

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	labels      = []string{"route", "consumer"}
	delayMetric = prometheus.NewDesc("postrider_consumer_delay_seconds",
		"Consumer lag: sampled age of the oldest sent message that is not handled; 0 if there is none.", labels, nil)
	upMetric = prometheus.NewDesc("postrider_consumer_inbox_up", "1 if the consumer's inbox could be compared with the outbox.", labels, nil)
)

// Describe implements prometheus.Collector.
func (*Watch) Describe(ch chan<- *prometheus.Desc) {
	ch <- delayMetric
	ch <- upMetric
}

// Collect implements prometheus.Collector. It never waits, so a scrape gets the measurements that the
// one before it has started.
func (w *Watch) Collect(ch chan<- prometheus.Metric) {
	for _, d := range w.Delays() {
		gauge := func(desc *prometheus.Desc, value float64) {
			ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, d.Route, strings.ToValidUTF8(d.Consumer, "\uFFFD"))
		}
		switch {
		case d.Error != "":
			gauge(upMetric, 0)
		case d.Measured:
			gauge(upMetric, 1)
			gauge(delayMetric, d.Age.Seconds())
		}
	}
}
