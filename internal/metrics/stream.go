package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
)

// StreamStats contains the statistics of streaming from PostgreSQL's write-ahead log.
type StreamStats struct {
	// State is the state of the stream. Streaming means that messages come through it.
	State     string
	Streaming bool
	// Retained is the number of bytes of the log that the server keeps for the slot. It is
	// -1 if there is no slot. Limit is the maximum.
	Retained, Limit int64
	// Begun counts how often streaming started. Lost counts how often it stopped. GivenUp counts
	// how often the slot was dropped because it retained too much.
	Begun, Lost, GivenUp uint64
}

// StreamConfig configures [NewStreamCollector].
type StreamConfig struct {
	// States lists all possible values of StreamStats.State.
	States []string
	// Stats is called at every scrape. It must be safe for concurrent use. Required.
	Stats func() StreamStats
}

// NewStreamCollector returns a Prometheus collector for a stream of the write-ahead log. Only
// one relay streams at a time, and all relays see the same slot. So use the maximum over all
// relays.
//
// docs/reference/metrics.md lists the metrics.
func NewStreamCollector(cfg StreamConfig) prometheus.Collector { return &streamCollector{cfg} }

type streamCollector struct{ cfg StreamConfig }

var (
	walStreaming = Describe("wal_streaming", "1 while this relay streams messages from the write-ahead log; 0 while it only polls.")
	walState     = Describe("wal_state", "1 for the current state of this relay's stream: streaming, behind, standby, waiting or refused (the server or role does not allow streaming, so the relay polls).", "state")
	walRetained  = Describe("wal_retained_bytes", "Bytes of write-ahead log that the replication slot retains; absent without a slot.")
	walLimit     = Describe("wal_retained_limit_bytes", "Bytes of write-ahead log above which the relay drops the slot.")
	walBegun     = Describe("wal_begun_total", "Times that this relay started streaming.")
	walLost      = Describe("wal_lost_total", "Times that this relay fell back from streaming to polling.")
	walGivenUp   = Describe("wal_given_up_total", "Times that this relay dropped the slot because it retained too much write-ahead log.")
)

func (c *streamCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{walStreaming, walState, walRetained, walLimit, walBegun, walLost, walGivenUp} {
		ch <- d
	}
}

func (c *streamCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.cfg.Stats()
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	counter := func(d *prometheus.Desc, value uint64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value))
	}
	gauge(walStreaming, Truth(s.Streaming))
	for _, state := range c.cfg.States {
		gauge(walState, Truth(state == s.State), state)
	}
	if s.Retained >= 0 {
		gauge(walRetained, float64(s.Retained))
	}
	gauge(walLimit, float64(s.Limit))
	counter(walBegun, s.Begun)
	counter(walLost, s.Lost)
	counter(walGivenUp, s.GivenUp)
}
