package consumers

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

const (
	// After a measurement comes a rest of restFactor times its duration, within these limits.
	minRest, maxRest = 5 * time.Second, time.Minute
	restFactor       = 10
	// measureTimeout limits one measurement.
	measureTimeout = time.Minute
	// staleAfter is the age at which a measurement is no longer shown.
	staleAfter = 5 * time.Minute
)

// Watch measures the delays of the consumers for one database. It does so in the background, and only
// while somebody asks for them. It is an overview.Consumers.
type Watch struct {
	*Set
	store  admin.Reader
	logger *slog.Logger
	// reading lets all consumers share one connection to the store. Nobody holds it while an inbox is asked.
	reading sync.Mutex

	mu     sync.Mutex
	latest []measurement // in the order of Set.all
}

type measurement struct {
	delay       overview.Delay
	ended, next time.Time
	running     bool
}

// Watch returns the Watch for one database. It starts nothing, and ends with the Set.
func (s *Set) Watch(store admin.Reader, logger *slog.Logger) *Watch {
	return &Watch{Set: s, store: store, logger: logger, latest: make([]measurement, len(s.all))}
}

// Delays returns the latest measurements at once, and starts those that are due.
func (w *Watch) Delays() []overview.Delay {
	w.mu.Lock()
	defer w.mu.Unlock()
	delays := make([]overview.Delay, len(w.all))
	for i, c := range w.all {
		m := &w.latest[i]
		if !m.running && !time.Now().Before(m.next) {
			m.running = true
			go w.refresh(c, m)
		}
		if time.Since(m.ended) < staleAfter {
			delays[i] = m.delay
		}
		delays[i].Route, delays[i].Consumer = c.route, c.Name
	}
	return delays
}

func (w *Watch) refresh(c *consumer, m *measurement) {
	c.measuring.Lock()
	began := time.Now()
	delay, err := w.measure(c)
	c.measuring.Unlock()
	if delay.Measured = true; err != nil {
		delay.Error = err.Error()
	}
	w.mu.Lock()
	before := m.delay
	*m = measurement{delay: delay, ended: time.Now(), next: time.Now().Add(min(max(restFactor*time.Since(began), minRest), maxRest))}
	w.mu.Unlock()
	if err != nil && before.Error == "" && w.ctx.Err() == nil {
		w.logger.Warn("cannot measure the delay of a consumer; delivery is not affected", "route", c.route, "consumer", c.Name, "error", err,
			"fix", "check the URL of the consumer's inbox, and the permission to read it")
	} else if err == nil && before.Error != "" {
		w.logger.Info("the delay of a consumer can be measured again", "route", c.route, "consumer", c.Name)
	}
}

func (w *Watch) measure(c *consumer) (delay overview.Delay, err error) {
	ctx, cancel := context.WithTimeout(w.ctx, measureTimeout)
	defer cancel()
	// This shows a broken inbox even if there is no message to look up.
	if _, err := c.inbox.handled(ctx, []uuid.UUID{uuid.Nil}); err != nil {
		return delay, err
	}
	w.reading.Lock()
	status, err := w.store.Status(ctx, admin.StatusOptions{RoutesOnly: true})
	w.reading.Unlock()
	if err != nil {
		return delay, fmt.Errorf("cannot read the outbox: %w", err)
	}
	route := status.Route(c.route)
	if route == nil { // no relay has served it, so nothing was sent
		return delay, nil
	}
	s := search{consumer: c, scan: w.scan, now: status.At, handler: adminview.HandlerOf(&status, c.route)}
	for _, shard := range route.Shards {
		if err := s.shard(ctx, shard.Shard, shard.Position); err != nil {
			return delay, err
		}
	}
	if s.oldest.Seq > 0 {
		delay.Oldest, delay.Age = s.oldest.String(), s.age
	}
	return delay, nil
}

func (w *Watch) scan(ctx context.Context, s admin.Scan) (admin.Window, error) {
	w.reading.Lock()
	defer w.reading.Unlock()
	return w.store.Scan(ctx, s)
}

// A sample reads sampleSpan numbers of a shard. It looks the newest sampleSize of the consumer's
// messages among them up in the inbox.
const (
	sampleSpan = 1000
	sampleSize = 50
)

// search finds the oldest message that a route has sent and a consumer has not handled. It takes
// samples, so its cost grows only with the logarithm of the consumer's backlog. It may miss a message,
// but what it finds is really not in the inbox.
type search struct {
	*consumer
	scan    func(context.Context, admin.Scan) (admin.Window, error)
	now     time.Time // by the database's clock
	handler adminview.Handler

	oldest admin.Place
	age    time.Duration
}

// sample is what the search has learned about the numbers after from, up to the sample's end.
type sample struct {
	from           int64
	empty, lacking bool // no message is for the consumer; the inbox lacks one
}

// shard goes back from the route's position in steps that double, until the consumer has handled a
// whole sample. Then it halves the range between that sample and the oldest one with a lacking message.
func (s *search) shard(ctx context.Context, shard int, position int64) error {
	var low, high int64
	for end := position; end > 0 && low == 0; {
		got, err := s.take(ctx, shard, end)
		switch {
		case err != nil:
			return err
		case got.lacking:
			high = got.from
		case !got.empty:
			low = end
		}
		end = got.from - (position - end)
	}
	for low < high {
		end := (low + high + 1) / 2
		got, err := s.take(ctx, shard, end)
		switch {
		case err != nil:
			return err
		case got.lacking:
			high = got.from
		default:
			low = end
		}
	}
	return nil
}

// take takes the sample that ends with a number.
func (s *search) take(ctx context.Context, shard int, end int64) (sample, error) {
	got := sample{from: max(end-sampleSpan, 0)}
	w, err := s.scan(ctx, admin.Scan{
		Route: s.route, Shard: shard, After: got.from, UpTo: end, Look: sampleSpan, Limit: sampleSpan,
		Filter: admin.Filter{States: []outbox.State{outbox.StateSent}},
	})
	if err != nil {
		return got, err
	}
	items := slices.DeleteFunc(w.Items, func(m admin.Item) bool {
		return !s.takes(m.Topic) || slices.Contains(s.Ignore, m.Type) || s.handler.Ignores(m.Topic, m.Type)
	})
	if got.empty = len(items) == 0; len(items) > sampleSize {
		items = items[len(items)-sampleSize:]
		got.from = items[0].Seq - 1
	}
	items = slices.DeleteFunc(items, func(m admin.Item) bool {
		return m.CreatedAt.Before(s.Since) || m.Expires.Equal(stored.ErasedExpires) ||
			stored.MayBeForgotten(stored.EarliestSend(m.CreatedAt, m.NotBefore), s.now, s.InboxRetention)
	})
	ids := make([]uuid.UUID, len(items))
	for i := range items {
		ids[i] = items[i].ID
	}
	if len(ids) == 0 {
		return got, nil
	}
	handled, err := s.inbox.handled(ctx, ids)
	if err != nil {
		return got, err
	}
	for _, m := range items {
		if _, ok := handled[m.ID]; !ok {
			got.lacking = true
			if age := admin.Age(stored.EarliestSend(m.CreatedAt, m.NotBefore), s.now); age > s.age || s.oldest.Seq == 0 {
				s.oldest, s.age = m.Place, age
			}
		}
	}
	return got, nil
}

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
