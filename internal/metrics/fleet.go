package metrics

import "github.com/prometheus/client_golang/prometheus"

// FleetStats is what one relay knows about its fleet.
type FleetStats struct {
	// Relays is the number of running relays in the fleet, as last seen.
	Relays int
	// HomeUp means that the relay can read the list of running relays from the fleet's home
	// database.
	HomeUp bool
	// Yielded means that the relay cannot send, and leaves its databases to other relays.
	Yielded bool
	// Started has the databases that this relay should serve. A value is false while the relay
	// cannot start on that database.
	Started map[string]bool
}

// NewFleetCollector returns a Prometheus collector for a relay that serves several databases. It
// calls stats at every scrape. stats must be safe for concurrent use.
//
// docs/reference/metrics.md lists the metrics.
func NewFleetCollector(stats func() FleetStats) prometheus.Collector { return &fleetCollector{stats} }

type fleetCollector struct{ stats func() FleetStats }

var (
	fleetRelays     = Describe("fleet_relays", "Relays in the fleet, as last seen by this relay.")
	fleetHomeUp     = Describe("fleet_home_up", "1 if this relay can read the fleet's membership from the home database.")
	fleetYielded    = Describe("fleet_yielded", "1 while this relay cannot send, and leaves its databases to other relays.")
	databaseStarted = Describe("database_started", "1 once this relay has connected to an assigned database and found the tables.", "database")
)

func (c *fleetCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- fleetRelays
	ch <- fleetHomeUp
	ch <- fleetYielded
	ch <- databaseStarted
}

func (c *fleetCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.stats()
	ch <- prometheus.MustNewConstMetric(fleetRelays, prometheus.GaugeValue, float64(s.Relays))
	ch <- prometheus.MustNewConstMetric(fleetHomeUp, prometheus.GaugeValue, Truth(s.HomeUp))
	ch <- prometheus.MustNewConstMetric(fleetYielded, prometheus.GaugeValue, Truth(s.Yielded))
	for name, started := range s.Started {
		ch <- prometheus.MustNewConstMetric(databaseStarted, prometheus.GaugeValue, Truth(started), Valid([]string{name})...)
	}
}
