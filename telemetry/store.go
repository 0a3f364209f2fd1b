package telemetry

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/metrics"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// StoreConfig configures a collector of metrics that are read from the database.
type StoreConfig struct {
	// Status queries the store. Pass the method Status of a store's Admin, or of a postrider.Worker. Required.
	Status func(ctx context.Context, o admin.StatusOptions) (admin.Status, error)
	// MaxAge is how long the collector reuses an answer, or an error, before it asks again.
	// After a slow answer it waits at least ten times as long as the answer took. The
	// default is 5 s.
	MaxAge time.Duration
	// Timeout is the maximum duration of one request to the store. The default is 2 s.
	Timeout time.Duration
	// CountUpTo is that of postrider.StatusOptions. The default is 10,000.
	CountUpTo int
}

// NewStoreCollector returns a Prometheus collector that asks the database for the state of
// the routes. It asks rarely, and each request has a limited cost. A scrape never waits
// longer than the timeout.
//
// Every relay exports the same values, so use the maximum over all relays. If the database does not
// answer, the metrics are absent, and postrider_store_up is 0. If only one value takes too long to
// read, only that one is absent, and postrider_unknown_figures counts it. In both cases
// postrider_problems keeps the earlier problems for 10 minutes, so that their alerts do not resolve.
//
// docs/reference/metrics.md lists the metrics.
func NewStoreCollector(cfg StoreConfig) prometheus.Collector {
	if cfg.MaxAge <= 0 {
		cfg.MaxAge = 5 * time.Second
	}
	if cfg.Timeout <= 0 {
		cfg.Timeout = 2 * time.Second
	}
	if cfg.CountUpTo <= 0 {
		cfg.CountUpTo = 10_000
	}
	return &storeCollector{cfg: cfg}
}

type storeCollector struct {
	cfg StoreConfig

	mu       sync.Mutex
	next     time.Time // time of the next request
	status   admin.Status
	err      error
	problems knownProblems
}

var (
	oldestPending   = metrics.Describe("oldest_pending_age_seconds", "Age of the oldest pending message; 0 if there is none. It ignores retrying and blocked messages.", "route")
	pendingMessages = metrics.Describe("pending_messages", "Estimated number of pending messages: the backlog without retrying, blocked and scheduled messages.", "route")
	backlogMessages = metrics.Describe("backlog_messages", "Backlog: estimated number of unsent messages that are pending, retrying, blocked, or scheduled and due. The count per shard is capped.", "route")
	parkedMessages  = metrics.Describe("parked_messages", "Unsent messages by state: retrying, blocked, scheduled, failed, expired or discarded. The count per shard is capped.", "route", "state")
	heldMessages    = metrics.Describe("held_messages", "Messages that wait behind a message of their key that has failed, or is still retrying after 10 attempts with a wait of over 6 minutes. The count per shard is capped.", "route")
	oldestParked    = metrics.Describe("oldest_parked_age_seconds", "Time since the oldest message in the state was enqueued; absent if there is none.", "route", "state")
	routePaused     = metrics.Describe("route_paused", "1 if an operator paused the route.", "route")
	routeOrphaned   = metrics.Describe("route_orphaned", "1 if no relay serves the route and it is not paused.", "route")
	trouble         = metrics.Describe("trouble_seconds", "Duration of ongoing errors by class: unavailable, retryable or permanent (destination), or store (database); absent without errors.", "route", "class")
	unrouted        = metrics.Describe("unrouted_messages", "Stored messages that no route has sent or will send.")
	storedBytes     = metrics.Describe("stored_bytes", "Disk usage of all messages, including sent ones; absent if the database does not report it.")
	oldestStored    = metrics.Describe("oldest_stored_age_seconds", "Age of the oldest stored message; 0 if there is none.")
	waitingTimers   = metrics.Describe("waiting_timers", "Timers that have not fired, up to 100,000; absent if the role may not read them.")
	overdueTimer    = metrics.Describe("overdue_timer_age_seconds", "How long ago the oldest timer should have fired; 0 unless that is more than a minute. It ignores broken timers.")
	unknownFigures  = metrics.Describe("unknown_figures", "Database queries for these metrics that timed out. The affected metrics are absent or too low.")
	storeUp         = metrics.Describe("store_up", "1 if the last status query to the database succeeded.")
)

func (c *storeCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{oldestPending, pendingMessages, backlogMessages, problems, parkedMessages, heldMessages, oldestParked, routePaused, routeOrphaned, trouble, unrouted, storedBytes, oldestStored, waitingTimers, overdueTimer, unknownFigures, storeUp} {
		ch <- d
	}
}

// longestTrend is the greatest age of the previous answer that still shows how a backlog changes now.
const longestTrend = 5 * time.Minute

// statusStore lets package admin complete a Status that comes directly from a store. It has no other
// working method.
type statusStore struct {
	admin.Store
	status func(context.Context, admin.StatusOptions) (admin.Status, error)
}

func (s statusStore) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	status, err := s.status(ctx, o)
	status.Routes = slices.Clone(status.Routes) // they get a backlog and a trend
	return status, err
}

// Scan finds nothing, so the metrics know only the last error of each state.
func (statusStore) Scan(context.Context, admin.Scan) (admin.Window, error) {
	return admin.Window{}, nil
}

// ask returns the state of the routes. If another call is already asking, it waits for that
// answer.
func (c *storeCollector) ask() (admin.Status, knownProblems, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	start := time.Now()
	if start.Before(c.next) {
		return c.status, c.problems, c.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.Timeout)
	defer cancel()
	previous := c.status
	c.status, c.err = admin.New(statusStore{status: c.cfg.Status}).Status(ctx, admin.StatusOptions{CountUpTo: c.cfg.CountUpTo})
	if c.err == nil && c.status.At.Sub(previous.At) <= longestTrend {
		c.status.SetTrends(&previous)
	}
	end := time.Now()
	c.problems = c.problems.next(&c.status, c.err, end)
	c.next = end.Add(max(c.cfg.MaxAge, 10*end.Sub(start)))
	return c.status, c.problems, c.err
}

func (c *storeCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, metrics.Valid(labels)...)
	}
	status, known, err := c.ask()
	gauge(storeUp, metrics.Truth(err == nil))
	for labels, p := range known {
		gauge(problems, float64(p.count), labels.route, labels.kind, labels.level)
	}
	if err != nil {
		return
	}
	gauge(unknownFigures, float64(len(status.Unknown)))
	if status.Knows(admin.FigureUnrouted) {
		var strays int64
		for _, u := range status.Unrouted {
			strays += u.Messages
		}
		gauge(unrouted, float64(strays))
	}
	if status.Stored.Bytes > 0 {
		gauge(storedBytes, float64(status.Stored.Bytes))
	}
	if status.Knows(admin.FigureStored) {
		gauge(oldestStored, admin.Age(status.Stored.Oldest, status.At).Seconds())
	}
	if status.Knows(admin.FigureTimers) && !status.Timers.Denied {
		gauge(waitingTimers, float64(status.Timers.Waiting))
		gauge(overdueTimer, admin.Age(status.Timers.OverdueSince, status.At).Seconds())
	}
	for i := range status.Routes {
		r := &status.Routes[i]
		if status.Knows(admin.FigureOldestPending) {
			gauge(oldestPending, admin.Age(r.OldestPending, status.At).Seconds(), r.Name)
		}
		gauge(pendingMessages, float64(r.Pending), r.Name)
		if status.Knows(admin.FigureParked) {
			gauge(backlogMessages, float64(r.Backlog), r.Name)
			gauge(heldMessages, float64(r.Held.Messages+r.HeldByRetries.Messages), r.Name)
		}
		gauge(routePaused, metrics.Truth(r.Paused), r.Name)
		gauge(routeOrphaned, metrics.Truth(r.Orphaned && !r.Paused), r.Name)
		for _, state := range []outbox.State{
			outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled, outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded,
		} {
			if !status.Knows(admin.FigureParked) {
				break
			}
			n, _ := r.Count(state)
			gauge(parkedMessages, float64(n), r.Name, string(state))
		}
		longest := make(map[string]time.Duration)
		for _, t := range r.Troubles {
			longest[t.Class] = max(longest[t.Class], admin.Age(t.Since, status.At))
		}
		delete(longest, stored.ClassIntermittent) // it grows while messages are on time, which must fire no alert
		delete(longest, stored.ClassDisk)         // a single error, which has no duration
		for class, age := range longest {
			gauge(trouble, age.Seconds(), r.Name, class)
		}
		for _, parked := range r.Parked {
			gauge(oldestParked, admin.Age(parked.Oldest, status.At).Seconds(), r.Name, string(parked.State))
		}
	}
}

var problems = metrics.Describe("problems", "Problems that postrider status reports, by kind and level (error, late or note). "+
	"The route is empty if a problem has none. A series is absent without such a problem, except that of kind unknown.", "route", "kind", "level")

// problemLabels are the labels of postrider_problems. They have no topic or destination, because
// applications can create any number of those.
type problemLabels struct{ route, kind, level string }

// countProblems counts the findings of a Status. One series is always there, so that alerts can tell a
// healthy database from one whose status cannot be read.
func countProblems(s *admin.Status) map[problemLabels]int {
	counts := map[problemLabels]int{{kind: string(admin.KindUnknown), level: string(adminview.Error)}: 0}
	for _, f := range s.Findings(admin.DefaultMaxAge) {
		level := adminview.Problem{Finding: f}.Level()
		counts[problemLabels{strings.ToValidUTF8(f.Route, "\uFFFD"), string(f.Kind), string(level)}]++
	}
	return counts
}

// keepProblems is how long a problem is still reported while the database cannot confirm it. That is longer
// than the alerts on postrider_store_up and postrider_unknown_figures take to fire.
const keepProblems = 10 * time.Minute

// knownProblems are the series of postrider_problems. A series that vanished would resolve its alert.
type knownProblems map[problemLabels]knownProblem

type knownProblem struct {
	count  int
	seenAt time.Time
}

// next returns the problems of an answer. If it is incomplete, the recent earlier ones stay.
func (earlier knownProblems) next(s *admin.Status, err error, now time.Time) knownProblems {
	known := knownProblems{}
	if err != nil || slices.ContainsFunc(s.Unknown, hidesProblems) {
		maps.Copy(known, earlier)
		maps.DeleteFunc(known, func(_ problemLabels, p knownProblem) bool { return now.Sub(p.seenAt) > keepProblems })
	}
	if err == nil {
		for labels, n := range countProblems(s) {
			known[labels] = knownProblem{n, now}
		}
	}
	return known
}

func hidesProblems(f admin.Figure) bool { return f != admin.FigureStored && f != admin.FigureLastError }
