// Package telemetry exports the metrics of an embedded relay or worker to Prometheus. The
// postrider command and package program export them already.
//
// For a postrider.Worker, register [NewWorkerCollector]. For a [relay.Relay], register both
// [NewCollector] and [NewStoreCollector]. [NewTimings] adds the durations of calls.
// docs/reference/metrics.md lists the metrics.
//
// Package relay does not depend on this package, so without it nothing is collected and there
// is no cost.
package telemetry

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// NewCollector returns a Prometheus collector that calls stats at every scrape. stats is
// usually (*relay.Relay).Stats, and must be safe for concurrent use. The alerts about late and
// failed messages also need NewStoreCollector.
//
// docs/reference/metrics.md lists the metrics.
func NewCollector(stats func() relay.Stats) prometheus.Collector { return &collector{stats} }

type collector struct{ stats func() relay.Stats }

var (
	received      = metrics.Describe("received_messages_total", "Messages read from the database.", "route")
	outcomes      = metrics.Describe("outcomes_total", "Results of messages by new state: sent, retrying, failed, blocked, scheduled, expired or pending. The rate of sent is the throughput.", "route", "state")
	givenUp       = metrics.Describe("given_up_messages_total", "Messages that a handler's give-up function has ended. They also count as sent.", "route")
	unavailable   = metrics.Describe("unavailable_results_total", "Publish results that report an unavailable destination, including timeouts. They use attempts only while other messages succeed.", "route")
	fenced        = metrics.Describe("fenced_calls_total", "Stale writes that were rejected because another relay holds the lease.", "route")
	leasesLost    = metrics.Describe("leases_lost_total", "Leases that ended with an error.", "route")
	duplicates    = metrics.Describe("duplicates_possible_total", "Messages that may be published twice, because their result was not recorded.", "route")
	inFlight      = metrics.Describe("in_flight_messages", "Messages in memory: read, but without a recorded result.", "route")
	inFlightBytes = metrics.Describe("in_flight_bytes", "Bytes of the messages in flight.", "route")
	limitMessages = metrics.Describe("in_flight_limit_messages", "Limit of the route's in-flight messages.", "route")
	limitBytes    = metrics.Describe("in_flight_limit_bytes", "Limit of the route's in-flight bytes.", "route")
	limitPending  = metrics.Describe("parked_pending_limit_messages", "Limit of the messages that the route postpones for unavailable or slow destinations.", "route")
	rateWait      = metrics.Describe("rate_wait_seconds_total", "Total time that publish calls have waited for the route's rate limit.", "route")
	cleaned       = metrics.Describe("cleaned_messages_total", "Messages that this relay's retention cleanup deleted, by table: log or parked.", "from")
	cleanFailures = metrics.Describe("clean_failures_total", "Failed retention cleanups.")
	firedTimers   = metrics.Describe("fired_timers_total", "Timers whose messages this relay has enqueued.")
	oldest        = metrics.Describe("in_flight_oldest_age_seconds", "How long the oldest message has been in flight without a result.", "route")
	shardsHeld    = metrics.Describe("shards_held", "Shards whose lease this relay holds.", "route")
	shardsFailing = metrics.Describe("shards_failing", "Shards on which this relay is stalled by a database error.", "route")
	quota         = metrics.Describe("shards_quota", "Shards that this relay should hold.", "route")
	handedOver    = metrics.Describe("shards_handed_over_total", "Shards handed over gracefully to other relays.", "route")
	sourceBroken  = metrics.Describe("route_source_broken", "1 while the route's adopted or captured table does not produce messages.", "route")
	yielded       = metrics.Describe("route_yielded", "1 while this relay cannot send, and leaves its shards to other relays.", "route")
	paused        = metrics.Describe("paused", "1 while the route is paused, as last seen by this relay.", "route")
	breakerOpen   = metrics.Describe("breaker_open", "1 while the circuit breaker is open because a destination is unavailable.", "route")
	breakerTime   = metrics.Describe("breaker_open_seconds", "How long the circuit breaker has been open; 0 if it is closed.", "route")
	destinations  = metrics.Describe("destinations", "Destinations to which the route has published recently.", "route")
	away          = metrics.Describe("destinations_away", "Unavailable destinations of the route.", "route")
	awayTime      = metrics.Describe("destination_away_seconds", "How long the destination has been unavailable; 0 if it is only slow. At most 20 destinations per route.", "route", "destination")
	awayAlarm     = metrics.Describe("destination_alarm", "1 if the destination needs an operator: credentials, a permission or a queue is missing.", "route", "destination")
	awayParked    = metrics.Describe("destination_parked_messages", "Messages that this relay has postponed because the destination is unavailable or slow.", "route", "destination")
	readStopped   = metrics.Describe("reading_stopped_seconds", "How long backpressure has stopped reading, because too many messages wait for unavailable destinations.", "route")
	alarm         = metrics.Describe("alarm", "1 if delivery needs an operator: credentials, a permission or a queue is missing.", "route")
	lastError     = metrics.Describe("last_error_timestamp_seconds", "Unix time of the last error; absent if there was none.", "route")
	storeFailures = metrics.Describe("store_failures_total", "Failed database requests for a lease.")
	relays        = metrics.Describe("relays", "Running relays, including this one; absent if unknown.")
)

func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{received, outcomes, givenUp, unavailable, fenced, leasesLost, duplicates, inFlight,
		inFlightBytes, oldest, shardsHeld, quota, handedOver, sourceBroken, yielded, paused, shardsFailing, breakerOpen, breakerTime, destinations, away,
		awayTime, awayAlarm, awayParked, readStopped, alarm, lastError, storeFailures, relays, limitMessages, limitBytes, limitPending, rateWait, cleaned, cleanFailures, firedTimers} {
		ch <- d
	}
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	stats, now := c.stats(), time.Now()
	ch <- prometheus.MustNewConstMetric(storeFailures, prometheus.CounterValue, float64(stats.StoreFailures))
	ch <- prometheus.MustNewConstMetric(cleaned, prometheus.CounterValue, float64(stats.Clean.Log), "log")
	ch <- prometheus.MustNewConstMetric(cleaned, prometheus.CounterValue, float64(stats.Clean.Parked), "parked")
	ch <- prometheus.MustNewConstMetric(cleanFailures, prometheus.CounterValue, float64(stats.Clean.Failures))
	ch <- prometheus.MustNewConstMetric(firedTimers, prometheus.CounterValue, float64(stats.Timers.Fired))
	if stats.Members > 0 {
		ch <- prometheus.MustNewConstMetric(relays, prometheus.GaugeValue, float64(stats.Members))
	}
	for i := range stats.Routes {
		collectRoute(ch, &stats.Routes[i], now)
	}
}

func collectRoute(ch chan<- prometheus.Metric, r *relay.RouteStats, now time.Time) {
	counter := func(d *prometheus.Desc, value uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), metrics.Valid(append([]string{r.Name}, labels...))...)
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, metrics.Valid(append([]string{r.Name}, labels...))...)
	}
	ch <- prometheus.MustNewConstMetric(rateWait, prometheus.CounterValue, r.RateWait.Seconds(), metrics.Valid([]string{r.Name})...)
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
	counter(givenUp, r.GivenUp)
	counter(unavailable, r.Unavailable)
	counter(fenced, r.Fenced)
	counter(leasesLost, r.LeasesLost)
	counter(duplicates, r.DuplicatesPossible)
	gauge(inFlight, float64(r.InFlight))
	gauge(inFlightBytes, float64(r.InFlightBytes))
	gauge(oldest, metrics.Age(r.OldestInFlight, now))
	gauge(shardsHeld, float64(r.ShardsHeld))
	gauge(quota, float64(r.Quota))
	counter(handedOver, r.HandedOver)
	gauge(sourceBroken, metrics.Truth(r.SourceBroken))
	gauge(yielded, metrics.Truth(r.Yielded))
	gauge(paused, metrics.Truth(r.Paused))
	gauge(shardsFailing, float64(len(r.ShardsFailing)))
	gauge(breakerOpen, metrics.Truth(r.BreakerOpen))
	gauge(breakerTime, metrics.Age(r.BreakerSince, now))
	gauge(destinations, float64(r.DestinationsKnown))
	gauge(away, float64(r.DestinationsAway))
	seen := make(map[string]bool, len(r.Destinations))
	for _, d := range r.Destinations {
		if seen[d.Name] { // long names are cut; the same name twice would make the scrape fail
			continue
		}
		seen[d.Name] = true
		gauge(awayTime, metrics.Age(d.Since, now), d.Name)
		gauge(awayAlarm, metrics.Truth(d.Alarm), d.Name)
		gauge(awayParked, float64(d.Parked), d.Name)
	}
	gauge(readStopped, metrics.Age(r.ReadingStopped, now))
	gauge(alarm, metrics.Truth(r.Alarm))
	if !r.LastErrorAt.IsZero() {
		gauge(lastError, float64(r.LastErrorAt.UnixNano())/1e9)
	}
}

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
