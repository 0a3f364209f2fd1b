// Package telemetry exports a relay's figures to Prometheus. The package relay does not
// depend on it. Without it, nothing is collected, and there is no cost.
package telemetry

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// NewCollector returns a Prometheus collector that calls stats at every scrape. stats is
// usually (*relay.Relay).Stats, and must be safe for concurrent use.
//
// The metrics have the label route, if nothing else is said:
//
//	postrider_received_messages_total            messages that the store handed out
//	postrider_outcomes_total                     outcomes by state: sent, retrying, failed, blocked, scheduled, expired, pending
//	postrider_unavailable_results_total          publish results that mean that the broker is away
//	postrider_fenced_calls_total                 outdated writes that were refused because another relay has the lease
//	postrider_leases_lost_total                  leases that ended with an error
//	postrider_duplicates_possible_total          messages that may be published twice
//	postrider_in_flight_messages, _bytes         messages received and not settled yet
//	postrider_in_flight_limit_messages, _bytes   their limit for the route
//	postrider_parked_pending_limit_messages      limit of messages that are parked because their destination is away or slow
//	postrider_rate_wait_seconds_total            how long publishing has waited because of the route's rate
//	postrider_in_flight_oldest_age_seconds       how long the oldest message has been in flight without an outcome
//	postrider_shards_held                        shards on which this relay has the lease
//	postrider_shards_quota                       shards that this relay should have
//	postrider_shards_handed_over_total           shards given up to other relays with everything settled
//	postrider_route_source_broken                1 while the route's adopted table does not make messages
//	postrider_route_yielded                      1 while this relay cannot send, and leaves its shards to other relays
//	postrider_paused                             1 while an operator has paused the route
//	postrider_destinations                       destinations to which the route has published lately
//	postrider_destinations_away                  how many of them are away
//	postrider_destination_away_seconds           by destination: how long it has been away; at most 20 destinations
//	postrider_destination_alarm                  by destination: 1 if an operator must act
//	postrider_destination_parked_messages        by destination: messages that are parked because of it
//	postrider_reading_stopped_seconds            how long the route has not been reading, because too many messages are parked for destinations that are away
//	postrider_shards_failing                     shards that stand still because of the store
//	postrider_breaker_open                       1 while a destination is away
//	postrider_breaker_open_seconds               how long it has been away
//	postrider_alarm                              1 if an operator must act
//	postrider_last_error_timestamp_seconds       time of the last error; absent if there was none
//	postrider_store_failures_total               (no label) failed requests to the store for a lease
//	postrider_cleaned_messages_total             (label from: log or parked) old messages that this relay has deleted
//	postrider_clean_failures_total               (no label) failed tries to delete them
//	postrider_relays                             (no label) relays that work on the store; absent if unknown
func NewCollector(stats func() relay.Stats) prometheus.Collector { return &collector{stats} }

type collector struct{ stats func() relay.Stats }

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("postrider_"+name, help, labels, nil)
}

var (
	received      = describe("received_messages_total", "Messages received from the store.", "route")
	outcomes      = describe("outcomes_total", "Outcomes of messages, by their new state.", "route", "state")
	unavailable   = describe("unavailable_results_total", "Publish results that mean that the destination is away. They use up no attempt.", "route")
	fenced        = describe("fenced_calls_total", "Outdated writes that were refused because another relay has the lease.", "route")
	leasesLost    = describe("leases_lost_total", "Leases that ended with an error.", "route")
	duplicates    = describe("duplicates_possible_total", "Messages that may be published twice, because no outcome was recorded.", "route")
	inFlight      = describe("in_flight_messages", "Messages in flight: received and not settled yet.", "route")
	inFlightBytes = describe("in_flight_bytes", "Bytes of the messages in flight.", "route")
	limitMessages = describe("in_flight_limit_messages", "The maximum number of messages that the route may have in flight.", "route")
	limitBytes    = describe("in_flight_limit_bytes", "The maximum number of bytes that the route may have in flight.", "route")
	limitPending  = describe("parked_pending_limit_messages", "The maximum number of messages that the route may park for destinations that are away.", "route")
	rateWait      = describe("rate_wait_seconds_total", "How long publishing has waited because of the route's rate, added up over all calls.", "route")
	cleaned       = describe("cleaned_messages_total", "Old messages that this relay has deleted, from the message tables (log) and from the table parked (parked).", "from")
	cleanFailures = describe("clean_failures_total", "How often old messages could not be deleted.")
	oldest        = describe("in_flight_oldest_age_seconds", "How long the oldest message has been in flight without an outcome.", "route")
	shardsHeld    = describe("shards_held", "Shards on which this relay has the lease.", "route")
	shardsFailing = describe("shards_failing", "Shards that this relay cannot read, because the store answers with an error.", "route")
	quota         = describe("shards_quota", "Shards that this relay should have.", "route")
	handedOver    = describe("shards_handed_over_total", "Shards given up to other relays with everything settled.", "route")
	sourceBroken  = describe("route_source_broken", "1 while the route's adopted table does not make messages.", "route")
	yielded       = describe("route_yielded", "1 while this relay cannot send, and leaves its shards to other relays.", "route")
	paused        = describe("paused", "1 while an operator has paused the route, as this relay last saw.", "route")
	breakerOpen   = describe("breaker_open", "1 while a destination is away.", "route")
	breakerTime   = describe("breaker_open_seconds", "How long a destination has been away; 0 if none is.", "route")
	destinations  = describe("destinations", "Destinations to which the route has published lately.", "route")
	away          = describe("destinations_away", "Destinations of the route that are away.", "route")
	awayTime      = describe("destination_away_seconds", "How long the destination has been away; 0 if it is only slow. At most 20 destinations of a route.", "route", "destination")
	awayAlarm     = describe("destination_alarm", "1 if messages cannot go to the destination until an operator fixes something.", "route", "destination")
	awayParked    = describe("destination_parked_messages", "Messages that this relay has parked because of the destination.", "route", "destination")
	readStopped   = describe("reading_stopped_seconds", "How long the route has read nothing, because too many messages are parked for destinations that are away.", "route")
	alarm         = describe("alarm", "1 if messages cannot be sent until an operator fixes something.", "route")
	lastError     = describe("last_error_timestamp_seconds", "Time of the last error.", "route")
	storeFailures = describe("store_failures_total", "Failed requests to the store for a lease.")
	relays        = describe("relays", "Running relays, this one included, as last seen.")
)

func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{received, outcomes, unavailable, fenced, leasesLost, duplicates, inFlight,
		inFlightBytes, oldest, shardsHeld, quota, handedOver, sourceBroken, yielded, paused, shardsFailing, breakerOpen, breakerTime, destinations, away,
		awayTime, awayAlarm, awayParked, readStopped, alarm, lastError, storeFailures, relays, limitMessages, limitBytes, limitPending, rateWait, cleaned, cleanFailures} {
		ch <- d
	}
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	stats, now := c.stats(), time.Now()
	ch <- prometheus.MustNewConstMetric(storeFailures, prometheus.CounterValue, float64(stats.StoreFailures))
	ch <- prometheus.MustNewConstMetric(cleaned, prometheus.CounterValue, float64(stats.Clean.Log), "log")
	ch <- prometheus.MustNewConstMetric(cleaned, prometheus.CounterValue, float64(stats.Clean.Parked), "parked")
	ch <- prometheus.MustNewConstMetric(cleanFailures, prometheus.CounterValue, float64(stats.Clean.Failures))
	if stats.Members > 0 {
		ch <- prometheus.MustNewConstMetric(relays, prometheus.GaugeValue, float64(stats.Members))
	}
	for i := range stats.Routes {
		collectRoute(ch, &stats.Routes[i], now)
	}
}

func collectRoute(ch chan<- prometheus.Metric, r *relay.RouteStats, now time.Time) {
	counter := func(d *prometheus.Desc, value uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), valid(append([]string{r.Name}, labels...))...)
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, valid(append([]string{r.Name}, labels...))...)
	}
	ch <- prometheus.MustNewConstMetric(rateWait, prometheus.CounterValue, r.RateWait.Seconds(), valid([]string{r.Name})...)
	gauge(limitMessages, float64(r.Limits.InFlightMessages))
	gauge(limitBytes, float64(r.Limits.InFlightBytes))
	gauge(limitPending, float64(r.Limits.ParkedPending))
	counter(received, r.Received)
	counter(outcomes, r.Sent, string(outbox.StateSent))
	counter(outcomes, r.Retried, string(outbox.StateRetrying))
	counter(outcomes, r.Failed, string(outbox.StateFailed))
	counter(outcomes, r.Blocked, string(outbox.StateBlocked))
	counter(outcomes, r.Scheduled, string(outbox.StateScheduled))
	counter(outcomes, r.Expired, string(outbox.StateExpired))
	counter(outcomes, r.Pending, string(outbox.StatePending))
	counter(unavailable, r.Unavailable)
	counter(fenced, r.Fenced)
	counter(leasesLost, r.LeasesLost)
	counter(duplicates, r.DuplicatesPossible)
	gauge(inFlight, float64(r.InFlight))
	gauge(inFlightBytes, float64(r.InFlightBytes))
	gauge(oldest, age(r.OldestInFlight, now))
	gauge(shardsHeld, float64(r.ShardsHeld))
	gauge(quota, float64(r.Quota))
	counter(handedOver, r.HandedOver)
	gauge(sourceBroken, truth(r.SourceBroken))
	gauge(yielded, truth(r.Yielded))
	gauge(paused, truth(r.Paused))
	gauge(shardsFailing, float64(len(r.ShardsFailing)))
	gauge(breakerOpen, truth(r.BreakerOpen))
	gauge(breakerTime, age(r.BreakerSince, now))
	gauge(destinations, float64(r.DestinationsKnown))
	gauge(away, float64(r.DestinationsAway))
	seen := make(map[string]bool, len(r.Destinations))
	for _, d := range r.Destinations {
		if seen[d.Name] { // long names are cut; the same name twice would make the scrape fail
			continue
		}
		seen[d.Name] = true
		gauge(awayTime, age(d.Since, now), d.Name)
		gauge(awayAlarm, truth(d.Alarm), d.Name)
		gauge(awayParked, float64(d.Parked), d.Name)
	}
	gauge(readStopped, age(r.ReadingStopped, now))
	gauge(alarm, truth(r.Alarm))
	if !r.LastErrorAt.IsZero() {
		gauge(lastError, float64(r.LastErrorAt.UnixNano())/1e9)
	}
}

// valid makes the values of labels valid UTF-8, because Prometheus refuses anything else.
func valid(labels []string) []string {
	for i, l := range labels {
		labels[i] = strings.ToValidUTF8(l, "\uFFFD")
	}
	return labels
}

func age(since, now time.Time) float64 {
	if since.IsZero() {
		return 0
	}
	return max(now.Sub(since), 0).Seconds()
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
