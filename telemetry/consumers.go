package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ConsumerDelay says how far a consumer is behind its route.
type ConsumerDelay struct {
	Route, Consumer string
	// Known is false if the consumer's inbox could not be compared with the outbox.
	Known bool
	// Delay is the age of the oldest sent message that the consumer has not handled.
	Delay time.Duration
}

// NewConsumerCollector returns a Prometheus collector for the delays of consumers. Each scrape calls
// delays, so it must not wait. The metrics have the labels route and consumer:
//
//	postrider_consumer_delay_seconds   age of the oldest sent message that the inbox lacks; 0: none; absent if it is not known
//	postrider_consumer_inbox_up        1 if the inbox could be compared with the outbox
func NewConsumerCollector(delays func() []ConsumerDelay) prometheus.Collector {
	return consumerCollector(delays)
}

type consumerCollector func() []ConsumerDelay

var (
	consumerDelay = describe("consumer_delay_seconds", "Age of the oldest sent message that the consumer has not handled, from samples; 0 if there is none. The same from every relay.", "route", "consumer")
	inboxUp       = describe("consumer_inbox_up", "1 if the consumer's inbox could be compared with the outbox.", "route", "consumer")
)

func (consumerCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- consumerDelay
	ch <- inboxUp
}

func (delays consumerCollector) Collect(ch chan<- prometheus.Metric) {
	for _, d := range delays() {
		labels := valid([]string{d.Route, d.Consumer})
		ch <- prometheus.MustNewConstMetric(inboxUp, prometheus.GaugeValue, truth(d.Known), labels...)
		if d.Known {
			ch <- prometheus.MustNewConstMetric(consumerDelay, prometheus.GaugeValue, d.Delay.Seconds(), labels...)
		}
	}
}
