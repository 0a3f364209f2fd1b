package postrider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// relayConnections is the most connections of the relay's own pool. A smaller pool of the caller lowers it.
const relayConnections = 8

// Options are the optional settings of a Worker. A duration that is set must be at least a millisecond.
type Options struct {
	// Logger receives the log. The default is slog.Default().
	Logger *slog.Logger
	// Lease is the duration of this process's claim on a shard. After a crash, the shard's
	// messages wait up to this long for another process to take over. The default is 15 s.
	Lease time.Duration
	// Drain is the maximum time that a graceful shutdown allows for running handlers to finish and
	// for their results to be recorded; see relay.Config.Drain. By default, a handler's context is
	// cancelled 23 s after the shutdown begins, and the shutdown ends within 28 s.
	Drain time.Duration
	// MaxPollInterval is the longest pause between two polls for new messages, at most 1 s. The pause
	// reaches it only after a silence; see relay.Config.MaxPollInterval. The default is 250 ms, and 1 s
	// while notifications wake the worker.
	MaxPollInterval time.Duration
	// Retention says when sent and failed messages are deleted.
	Retention relay.Retention
	// Middleware wraps the handling of each message, the first one outermost. An example is
	// tracing.Process. It does not apply to Publish, to Route, or to batches from the outbox.
	Middleware []inbox.Middleware
	// BatchMiddleware wraps the handling of each batch from the outbox, the first one outermost.
	BatchMiddleware []BatchMiddleware
}

// BatchMiddleware runs around a batch, for example to report its errors. It must call next, which runs the handler and commits
// its transaction, and must not change msgs. Its error counts as the handler's, but returning nil does not hide that of next.
// A panic of the handler arrives as an [*inbox.PanicError].
type BatchMiddleware = func(ctx context.Context, msgs []outbox.Message, next func(context.Context) error) error

func (o Options) check() error {
	return errors.Join(
		typed.CheckDuration("Lease", o.Lease),
		typed.CheckDuration("Drain", o.Drain),
		typed.CheckDuration("MaxPollInterval", o.MaxPollInterval),
		typed.CheckDuration("Retention.Sent", o.Retention.Sent),
		typed.CheckDuration("Retention.Failed", o.Retention.Failed),
	)
}

// Work runs the handlers until ctx ends. It is NewWorker followed by Worker.Run.
func Work(ctx context.Context, pool *pgxpool.Pool, options Options, handlers ...Handler) error {
	w, err := NewWorker(pool, options, handlers...)
	if err != nil {
		return err
	}
	return w.Run(ctx)
}

// Worker runs handlers, and reports its readiness and statistics. Processes with the same handlers
// share the work. It is safe for concurrent use.
type Worker struct {
	pool    *pgxpool.Pool
	options Options
	plan    typed.Plan
	sources map[string][]string // of each route's functions
	current atomic.Pointer[run] // nil unless Run is running
}

// run is the state of one call of Run.
type run struct {
	stopping <-chan struct{}
	pool     *pgxpool.Pool // the relay's own
	relay    *relay.Relay  // nil if brokers feed all handlers
	hasInbox atomic.Bool   // Ready has found that handlers behind brokers can use it
}

func (r *run) isStopping() bool {
	select {
	case <-r.stopping:
		return true
	default:
		return false
	}
}

// NewWorker checks the handlers and options, and reports their problems together. It does not connect.
//
// The handlers' transactions use pool, and leave a quarter of it free. The relay has its own pool with the
// same settings and at most 8 connections, so that a busy application does not delay it.
func NewWorker(pool *pgxpool.Pool, options Options, handlers ...Handler) (*Worker, error) {
	if pool == nil {
		return nil, errors.New("postrider: the pool is nil")
	}
	if len(handlers) == 0 {
		return nil, errors.New("postrider: there are no handlers: pass at least one, from a method of a topic such as Handle")
	}
	definitions := make([]typed.Definition, len(handlers))
	for i, h := range handlers {
		definitions[i], _ = typed.Open(h)
	}
	options.Logger = cmp.Or(options.Logger, slog.Default())
	settings := typed.Settings{DB: pool, Logger: options.Logger, Middleware: options.Middleware, BatchMiddleware: options.BatchMiddleware}
	plan, planErr := typed.NewPlan(settings, definitions)
	if err := errors.Join(options.check(), planErr); err != nil {
		return nil, fmt.Errorf("postrider: %w", err)
	}
	w := &Worker{pool: pool, options: options, plan: plan, sources: sourcesByRoute(plan, definitions)}
	if _, err := w.newRelay(pool); err != nil {
		return nil, fmt.Errorf("postrider: %w", err)
	}
	return w, nil
}

// Run runs the handlers until ctx ends, and then lets running calls finish. Wait for it to return
// before you close the pool. It keeps running through outages, and waits for missing tables to be
// created. It does not start while another worker on the same pool has other functions under one of
// its handlers' names.
//
// Run returns nil after a graceful shutdown, and a [*relay.UnsettledError] if some messages may be
// resent. If a broker's consumer fails unrecoverably, Run stops the other handlers and returns that
// error.
func (w *Worker) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	own, err := pgxpool.NewWithConfig(ctx, relayPoolConfig(w.pool))
	if err != nil {
		return fmt.Errorf("postrider: create the relay's pool: %w", err)
	}
	defer own.Close()
	r, err := w.newRelay(own)
	if err != nil {
		return fmt.Errorf("postrider: %w", err)
	}
	if !w.current.CompareAndSwap(nil, &run{stopping: ctx.Done(), pool: own, relay: r}) {
		return errors.New("postrider: the worker is running already")
	}
	defer w.current.Store(nil)
	if err := w.claimNames(); err != nil {
		return err
	}
	defer w.releaseNames()

	var running sync.WaitGroup
	var relayErr error
	if r != nil {
		running.Go(func() {
			if awaitTables(ctx, own, w.plan.Schema, w.options.Logger) {
				relayErr = r.Run(ctx)
				stop()
			}
		})
	}
	errs := make([]error, len(w.plan.Consumers))
	for i, consumer := range w.plan.Consumers {
		running.Go(func() {
			if err := consumer.Run(ctx); err != nil {
				errs[i] = fmt.Errorf("postrider: handler %q: %w", consumer.Name, err)
				stop()
			}
		})
	}
	running.Wait()
	return errors.Join(append(errs, relayErr)...)
}

// newRelay returns nil if there is no route.
func (w *Worker) newRelay(pool *pgxpool.Pool) (*relay.Relay, error) {
	if len(w.plan.Routes) == 0 {
		return nil, nil
	}
	o := w.options
	return pgrelay.New(pool, w.plan.Schema, relay.Config{
		Routes:          w.plan.Routes,
		Schedules:       w.plan.Schedules,
		Logger:          o.Logger,
		Lease:           o.Lease,
		Drain:           o.Drain,
		Retention:       o.Retention,
		MaxPollInterval: o.MaxPollInterval,
	})
}

// relayPoolConfig keeps the caller's address, login and hooks. It drops the tracer, which would record every poll.
func relayPoolConfig(pool *pgxpool.Pool) *pgxpool.Config {
	config := pool.Config()
	config.MaxConns = min(config.MaxConns, relayConnections)
	config.MinConns, config.MinIdleConns = 0, 0
	config.ConnConfig.Tracer = nil
	pgstore.Watchful(config, 0)
	pgtx.CloseSpare(config)
	return config
}

var errNotRunning = errors.New("the worker is not running")

// Ready returns nil if the worker is running, the database answers, and each route can make progress.
// Otherwise the error says why not. It does not check the brokers behind Handler.From. It omits
// the errors of handlers, which may quote a payload. Stats and the log have them.
func (w *Worker) Ready(ctx context.Context) error {
	current := w.current.Load()
	if current == nil {
		return errNotRunning
	}
	if current.isStopping() {
		return errors.New("the worker is stopping")
	}
	if err := current.pool.Ping(ctx); err != nil {
		return fmt.Errorf("the database does not answer: %w", err)
	}
	if err := w.checkInbox(ctx, current); err != nil {
		return err
	}
	if current.relay == nil {
		return nil
	}
	routes := current.relay.Stats().Routes
	if len(routes) == 0 {
		return errors.New("the worker is waiting for its tables: if they are missing, call Migrate")
	}
	var errs []error
	for i := range routes {
		if reason := notReady(&routes[i]); reason != "" {
			errs = append(errs, fmt.Errorf("handler %q: %s", routes[i].Name, reason))
		}
	}
	return errors.Join(errs...)
}

// checkInbox checks the inbox for the handlers behind brokers. The check writes, so it stops once it has passed.
func (w *Worker) checkInbox(ctx context.Context, current *run) error {
	if len(w.plan.Consumers) == 0 || current.hasInbox.Load() {
		return nil
	}
	if err := w.plan.Consumers[0].CheckInbox(ctx, pgstore.Inbox{DB: current.pool, Schema: w.plan.Schema}); err != nil {
		return err
	}
	current.hasInbox.Store(true)
	return nil
}

// notReady returns why a route makes no progress, or "".
func notReady(route *relay.RouteStats) string {
	othersWork := route.DestinationsAway < route.DestinationsKnown && route.DestinationsKnown > 1
	switch {
	case route.Unfit != "":
		return clean.HideCause(route.Unfit)
	case route.Stalled != "":
		return route.Stalled
	case len(route.ShardsFailing) > 0:
		return fmt.Sprintf("shard %d is stalled: %s", route.ShardsFailing[0].Shard, route.ShardsFailing[0].Error)
	case !route.Begun:
		return "starting"
	case !route.ReadingStopped.IsZero():
		return "reading has stopped, because too many messages wait for unavailable destinations"
	case route.BreakerOpen && !othersWork:
		return "unavailable: " + clean.HiddenError
	}
	return ""
}

// Stats returns the statistics of this process's routes. They are empty unless the worker is
// running.
func (w *Worker) Stats() relay.Stats {
	current := w.current.Load()
	if current == nil || current.relay == nil {
		return relay.Stats{}
	}
	return current.relay.Stats()
}

// Status is the state of an outbox. As JSON, its fields are those of `postrider status --json`.
type Status = admin.Status

// StatusOptions limit what reading a [Status] costs. The zero value works. The field CountUpTo is the most parked
// messages that are counted for each state, shard and route. Its default is 100,000.
type StatusOptions = admin.StatusOptions

// Status asks the database for the backlog and the failed messages of all routes, as `postrider status` does.
func (w *Worker) Status(ctx context.Context, options StatusOptions) (Status, error) {
	pool := w.pool
	if current := w.current.Load(); current != nil {
		pool = current.pool // it answers while the application's pool is exhausted
	}
	return admin.New(pgstore.NewAdmin(pool, w.plan.Schema)).Status(ctx, options)
}
