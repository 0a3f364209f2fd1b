// Package service is the running relay: one assembly for each database, and around them HTTP,
// readiness, traces and the dashboard.
package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/publishers"
	"github.com/postrider/postrider/program/internal/version"
	"github.com/postrider/postrider/relay"
)

// Options are what a relay needs besides its settings.
type Options struct {
	Logger *slog.Logger
	// Stdout gets only the messages for the destination stdout:.
	Stdout io.Writer
	// Reload reads a fleet's settings again. With nil, its databases never change.
	Reload func() (*config.Config, error)
	// ChangeRoute is the flag --change-route.
	ChangeRoute bool
	// Serving is told how many databases of a fleet the relay serves. It may be nil.
	Serving func(databases int)
	// OwnsTelemetry allows the relay to replace OpenTelemetry's global logger and error handler.
	OwnsTelemetry bool

	once *singleRun // set by RunOnce
}

// shared is what all databases of one call of Run have in common.
type shared struct {
	Options
	routes    []relay.Route // all databases share their publishers
	handlers  Handlers      // set by RunHandlers, instead of routes
	guard     guard
	traces    *traces
	listener  net.Listener // nil: there is no HTTP
	registry  *prometheus.Registry
	consumers *consumers.Set
}

// mostWarnings is the maximum number of warnings about settings in the log.
const mostWarnings = 20

// Warn logs the warnings about settings.
func Warn(logger *slog.Logger, warnings []config.Problem) {
	for _, w := range warnings[:min(len(warnings), mostWarnings)] {
		logger.Warn("unusual setting", "problem", w.String())
	}
	if more := len(warnings) - mostWarnings; more > 0 {
		logger.Warn("more unusual settings", "count", more, "fix", "correct those above to see the rest")
	}
}

// unlessStopped returns the error of a step before the relay publishes. If ctx has ended,
// it returns nil: the stop caused the error, and there is nothing to finish.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// ownStop is why the relay has stopped itself: the output is closed, or the guard has refused. Any other
// cause of its context is the caller's, and is no error.
type ownStop struct{ error }

// Run runs the relay until ctx ends. It first checks everything that it can check without the
// database.
func Run(ctx context.Context, c *config.Config, o Options) (err error) {
	logger := o.Logger
	defer login.LogTo(logger)()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stopPrinting := func(why error) { cancel(ownStop{why}) }
	opening := ctx
	if o.once != nil {
		opening = contract.WithSingleRun(ctx)
	}
	made, end, err := publishers.Routes(opening, c, o.Stdout, stopPrinting, logger)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer func() { err = errors.Join(err, end()) }()
	listener, err := listen(c, logger)
	if err != nil {
		return err
	}
	if listener != nil {
		defer func() { _ = listener.Close() }() // the monitor may have closed it already
	}
	traces := startTraces(opening, logger, o.OwnsTelemetry)
	defer traces.stop(ctx)
	s := &shared{Options: o, routes: made, guard: guard{insist: o.ChangeRoute, stop: stopPrinting}, traces: traces, listener: listener, registry: processRegistry()}
	s.consumers = consumers.New(c.Routes)
	defer s.consumers.Close()
	if c.Fleet != nil {
		err = s.relayFleet(ctx, c)
	} else {
		err = s.relayDatabase(ctx, c)
	}
	if o.once != nil {
		own, _ := context.Cause(ctx).(ownStop)
		return errors.Join(own.error, err)
	}
	if u, ok := errors.AsType[*relay.UnsettledError](err); ok {
		return &advice.Failure{Code: advice.ExitUnsettled, Err: advice.Reword(u, fmt.Sprintf("stopped; messages that may be sent again: %d", u.Messages))}
	}
	if err != nil {
		return err
	}
	logger.Info("stopped, all sent messages are recorded")
	if own, ok := context.Cause(ctx).(ownStop); ok {
		return own.error
	}
	return nil
}

// relayDatabase relays the messages of the only database until ctx ends.
func (s *shared) relayDatabase(ctx context.Context, c *config.Config) error {
	logger := s.Logger
	return s.assemble(ctx, c, "", database.Opening{}, logger, func(a assembly) error {
		announce(logger, c, s.listener, aboutDatabase(c, a.db, a.shards)...)
		a.db.Report(ctx, logger)
		if s.once != nil && s.listener == nil {
			return s.once.run(ctx, a.relay)
		}
		watch := newLogWatch(a.db, logger)
		defer watch.start(ctx)()
		mux := healthAndMetrics(s.registry, (&readiness{ctx: ctx, relay: a.relay, db: a.db, log: watch, command: c.Command, handlers: s.handlers.Open != nil}).ask, logger)
		stopDashboard, err := addDashboard(ctx, mux, s.listener, c, a.db, a.delays, logger)
		if err != nil {
			return unlessStopped(ctx, err)
		}
		defer stopDashboard()
		if server := s.handlers.Server; server != nil {
			server.paths.Store(mux)
		} else {
			defer serve(s.listener, mux, logger).close(ctx)
		}
		if s.once != nil {
			return s.once.run(ctx, a.relay)
		}
		return a.run(ctx)
	})
}

// aboutDatabase returns log attributes: the database, and how the relay learns of its messages.
func aboutDatabase(c *config.Config, db database.Database, shards int) []any {
	attrs := []any{"database", c.Database}
	if schema := databases.Schema(c); schema != "" {
		attrs = append(attrs, "schema", schema)
	}
	source, why := db.Source()
	return append(attrs, "shards", shards, "source", source, "source_reason", why)
}

// announce writes the first line of the log: the version, the given attributes, and the settings.
func announce(logger *slog.Logger, c *config.Config, listener net.Listener, attrs ...any) {
	list := make([]string, len(c.Routes))
	for i, r := range c.Routes {
		list[i] = fmt.Sprintf("%s: %s -> %s", r.Name, strings.Join(r.Topics, ","), r.To)
	}
	attrs = append([]any{"version", version.Describe()}, attrs...)
	attrs = append(attrs, "routes", list, "lease", c.Lease, "retention_sent", kept(c.Retention.Sent))
	if c.Retention.Failed != relay.Keep {
		attrs = append(attrs, "retention_failed", kept(c.Retention.Failed))
	}
	if c.File != "" {
		attrs = append(attrs, "config", c.File)
	}
	if endpoint := publishers.AWSEndpoints(c); endpoint != "" {
		attrs = append(attrs, "aws_endpoint", endpoint)
	}
	if listener != nil {
		attrs = append(attrs, "http", listener.Addr().String())
	}
	logger.Info("postrider relay starts", attrs...)
}

// kept formats a retention time like the setting.
func kept(d time.Duration) any {
	if d == relay.Keep {
		return "keep"
	}
	return d.Truncate(time.Microsecond) // the shortest duration becomes 0s
}

// processRegistry returns a registry with the metrics of Go and of the process.
func processRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return registry
}

// singleRun is what RunOnce adds to Run.
type singleRun struct {
	ended atomic.Pointer[outcome] // nil: the relay has not ended, or never began
}

// outcome is what the relay has returned.
type outcome struct {
	result relay.Result
	err    error
}

// RunOnce is Run for a single run: see relay.Relay.RunOnce. It returns by the deadline of ctx, even if a
// frozen server keeps a connection from closing. The result is nil if the relay never began.
func RunOnce(ctx context.Context, c *config.Config, o Options) (*relay.Result, error) {
	if c.Fleet != nil {
		return nil, advice.Usage(errors.New("a single run serves one database, and the configuration has several"), "run it once for each database, with --db NAME")
	}
	settings := *c
	settings.Source = config.SourcePoll // between runs, a replication slot would make the server keep its log
	if !c.HTTPSet {
		settings.HTTP = ""
	}
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(contract.SingleRunTimeout)
	}
	closing := min(time.Until(deadline)/10, lastSpansTimeout+time.Second) // for traces and connections
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(-closing))
	defer cancel()
	o.once = &singleRun{}
	done := make(chan error, 1)
	go func() { done <- Run(ctx, &settings, o) }()
	late := time.NewTimer(time.Until(deadline) - closing/10)
	defer late.Stop()
	var err error
	select {
	case err = <-done:
	case <-late.C:
		o.Logger.Warn("the run timed out before all connections were closed; no message is lost", "fix", "if this repeats, give the run more time")
		if ended := o.once.ended.Load(); ended != nil {
			err = ended.err
		}
	}
	switch ended := o.once.ended.Load(); {
	case ended != nil:
		return &ended.result, withExitCode(err)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, &advice.Failure{Code: advice.ExitConnect, Err: fmt.Errorf("the time ran out before the database %s answered", c.Database), Next: "check the database, or allow more time"}
	case err != nil:
		return nil, err
	}
	return &relay.Result{More: true}, nil // it was stopped before it began
}

// withExitCode gives the error of a single run its exit code.
func withExitCode(err error) error {
	if _, ok := errors.AsType[*relay.UnsettledError](err); ok {
		return &advice.Failure{Code: advice.ExitUnsettled, Err: err}
	}
	if _, ok := errors.AsType[*storage.UnreachableError](err); ok {
		return &advice.Failure{Code: advice.ExitConnect, Err: err}
	}
	return err
}

// run runs the relay, and keeps its result.
func (s *singleRun) run(ctx context.Context, r *relay.Relay) error {
	result, err := r.RunOnce(ctx)
	err = explainRefusal(err)
	s.ended.Store(&outcome{result, err})
	return err
}
