package metrics

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// Timings measures how long a relay's calls to its brokers and its store take. It wraps the
// publishers and the store. It is also a Prometheus collector; docs/reference/metrics.md lists the metrics.
type Timings struct {
	publish, delivery, settle *prometheus.HistogramVec
	results                   *prometheus.CounterVec
}

// NewTimings returns a Timings. Register it with Prometheus.
func NewTimings() *Timings {
	histogram := func(name, help string, first float64, n int) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: "postrider", Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(first, 2.5, n),
		}, []string{"route"})
	}
	return &Timings{
		publish:  histogram("publish_duration_seconds", "Duration of a call to the broker, with one or more messages.", 0.0005, 12),
		delivery: histogram("delivery_duration_seconds", "Latency from enqueue (database clock) to the broker's acknowledgement (relay clock), excluding scheduled and replayed messages.", 0.001, 14),
		settle:   histogram("settle_duration_seconds", "Duration of a transaction that records outcomes.", 0.0005, 12),
		results: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "postrider", Name: "publish_results_total", Help: "Publish attempts by result: sent, retryable, permanent or unavailable.",
		}, []string{"route", "result"}),
	}
}

// Describe implements prometheus.Collector.
func (t *Timings) Describe(ch chan<- *prometheus.Desc) {
	t.publish.Describe(ch)
	t.delivery.Describe(ch)
	t.settle.Describe(ch)
	t.results.Describe(ch)
}

// Collect implements prometheus.Collector.
func (t *Timings) Collect(ch chan<- prometheus.Metric) {
	t.publish.Collect(ch)
	t.delivery.Collect(ch)
	t.settle.Collect(ch)
	t.results.Collect(ch)
}

// Publisher returns a Publisher that measures p. The relay still finds the optional
// interfaces of p.
func (t *Timings) Publisher(route string, p outbox.Publisher) outbox.Publisher {
	m := &meter{duration: t.publish.WithLabelValues(route), delivery: t.delivery.WithLabelValues(route)}
	for i, name := range resultNames {
		m.results[i] = t.results.WithLabelValues(route, name)
	}
	return wrap.Publisher(p, m.publish)
}

// resultNames begins with "sent". The classes of errors follow in the order of resultOf.
var resultNames = [...]string{"sent", "retryable", "unavailable", "permanent"}

// meter measures the publishers of one route.
type meter struct {
	duration, delivery prometheus.Observer
	results            [len(resultNames)]prometheus.Counter
}

func (m *meter) publish(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
	start := time.Now()
	results := next.Publish(ctx, msgs)
	if len(results) > 0 && errors.Is(results[0].Err, contract.ErrUnstarted) {
		return results
	}
	end := time.Now()
	m.duration.Observe(end.Sub(start).Seconds())
	var counts [len(resultNames)]int
	for i := range results {
		if results[i].Err != nil {
			counts[resultOf(results[i].Err)]++
			continue
		}
		counts[0]++
		if i < len(msgs) && !msgs[i].CreatedAt.IsZero() && msgs[i].NotBefore.IsZero() && msgs[i].Replay == 0 {
			m.delivery.Observe(max(end.Sub(msgs[i].CreatedAt), 0).Seconds())
		}
	}
	for i, n := range counts {
		if n > 0 {
			m.results[i].Add(float64(n))
		}
	}
	return results
}

func resultOf(err error) int {
	switch outbox.ClassOf(err) {
	case outbox.ClassUnavailable:
		return 2
	case outbox.ClassPermanent:
		return 3
	default:
		return 1
	}
}

// Store returns a Store that measures s.
func (t *Timings) Store(s storage.Store) storage.Store { return &store{s, t} }

type store struct {
	storage.Store
	timings *Timings
}

func (s *store) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	l, err := s.Store.Acquire(ctx, claim)
	if err != nil {
		return nil, err
	}
	return &lease{l, s.timings.settle.WithLabelValues(claim.Route)}, nil
}

type lease struct {
	storage.Lease
	duration prometheus.Observer
}

func (l *lease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	start := time.Now()
	err := l.Lease.Settle(ctx, outcomes)
	if err == nil && len(outcomes) > 0 {
		l.duration.Observe(time.Since(start).Seconds())
	}
	return err
}
