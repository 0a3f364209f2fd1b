package service

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/publishers"
	"github.com/postrider/postrider/relay"
)

// Handlers replace the destinations of a relay's routes.
type Handlers struct {
	// Open returns the store for the relay and the publisher of each route, once the database has been checked.
	Open func(database.Database, relay.Store) (relay.Store, []outbox.Publisher)
	// Waiting is called after each failed check of the database. If it is nil, the first failure ends the relay.
	Waiting func()
	// Server gets the paths of the relay.
	Server *HandlerServer
	// Owner and Drain are the fields of relay.Config.
	Owner string
	Drain time.Duration
}

// RunHandlers is Run for routes that deliver to handlers. It exports no traces, because the
// OpenTelemetry variables in its environment are the application's.
func RunHandlers(ctx context.Context, c *config.Config, logger *slog.Logger, h Handlers) error {
	return runHandlers(ctx, c, Options{Logger: logger}, h)
}

// RunHandlersOnce is RunHandlers for a single run; see relay.Relay.RunOnce.
func RunHandlersOnce(ctx context.Context, c *config.Config, logger *slog.Logger, h Handlers) (relay.Result, error) {
	once := &singleRun{}
	err := runHandlers(ctx, c, Options{Logger: logger, once: once}, h)
	if ended := once.ended.Load(); ended != nil {
		return ended.result, ended.err
	}
	return relay.Result{More: true}, err
}

func runHandlers(ctx context.Context, c *config.Config, o Options, h Handlers) (err error) {
	logger := o.Logger
	defer login.LogTo(logger)()
	s := &shared{Options: o, handlers: h, listener: h.Server.listener, registry: processRegistry(), consumers: consumers.New(c.Routes)}
	defer s.consumers.Close()
	h.Server.notReady(s.registry, "starting")
	if h.Waiting != nil {
		err = s.relayWhenAvailable(ctx, c)
	} else {
		err = s.relayDatabase(ctx, c)
	}
	if unsettled, ok := errors.AsType[*relay.UnsettledError](err); ok {
		logger.Warn("stopped with unfinished messages; they are delivered again, and the inbox skips those that committed", "messages", unsettled.Messages)
		return nil
	}
	return err
}

func handlerRoutes(c *config.Config, handlers []outbox.Publisher) (routes []relay.Route) {
	for i, publisher := range handlers {
		route := publishers.Route(&c.Routes[i], publisher)
		route.To = "" // the relay names handlers itself
		routes = append(routes, route)
	}
	return routes
}

const (
	// longestStartPause is the longest pause between two checks of a database that is not available yet.
	longestStartPause = 2 * time.Second
	// repeatWaitingEvery is how often the log repeats an unchanged reason for waiting.
	repeatWaitingEvery = 30 * time.Second
)

// relayWhenAvailable is relayDatabase, but retries until the database is reachable and migrated.
// Meanwhile the log and /readyz give the reason.
func (s *shared) relayWhenAvailable(ctx context.Context, c *config.Config) error {
	opened, open := false, s.handlers.Open
	s.handlers.Open = func(db database.Database, store relay.Store) (relay.Store, []outbox.Publisher) {
		opened = true
		return open(db, store)
	}
	pause := backoff.Backoff{Most: longestStartPause}
	var logged string
	var loggedAt time.Time
	for {
		err := s.relayDatabase(ctx, c)
		if err == nil || opened {
			return err
		}
		// The error and its advice can each have a URL. In one text, redaction would remove all between them.
		reason := display.OneText(err)
		fix := "check the database and its URL; the worker starts automatically once it can connect"
		if failure, ok := errors.AsType[*advice.Failure](err); ok && failure.Next != "" {
			fix = failure.Next
		}
		s.handlers.Server.notReady(s.registry, "waiting for the database: "+config.Redact(reason))
		if reason != logged || time.Since(loggedAt) >= repeatWaitingEvery {
			logged, loggedAt = reason, time.Now()
			s.Logger.Warn("waiting for the database; no handler runs until it is available", "error", reason, "fix", fix)
		}
		s.handlers.Waiting()
		if !pause.Sleep(ctx) {
			return nil
		}
	}
}

// WithAdvice returns the text of an error in one line, followed by its advice.
func WithAdvice(err error) string {
	text := display.OneText(err)
	if failure, ok := errors.AsType[*advice.Failure](err); ok && failure.Next != "" {
		text += "; " + failure.Next
	}
	return text
}

// HandlerServer is the HTTP server of a worker. It also answers while no relay runs, with the reason.
// It is safe for concurrent use.
type HandlerServer struct {
	listener net.Listener // nil: there is no HTTP
	monitor  *monitor
	logger   *slog.Logger
	paths    atomic.Pointer[http.ServeMux]
	failure  atomic.Pointer[string] // see Fail
}

// StartHandlerServer serves the address of the settings, if there is one. Call Close afterwards.
func StartHandlerServer(c *config.Config, logger *slog.Logger) (*HandlerServer, error) {
	listener, err := listen(c, logger)
	if err != nil {
		return nil, err
	}
	s := &HandlerServer{listener: listener, logger: logger}
	s.notReady(processRegistry(), "starting")
	s.monitor = serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if reason := s.failure.Load(); reason != nil {
			respond(w, http.StatusServiceUnavailable, "not ready", *reason)
			return
		}
		s.paths.Load().ServeHTTP(w, r)
	}), logger)
	return s, nil
}

// notReady fails /readyz.
func (s *HandlerServer) notReady(metrics prometheus.Gatherer, reason string) {
	ready := func() (reasons, notes []string) { return []string{reason}, nil }
	s.paths.Store(healthAndMetrics(metrics, ready, s.logger))
}

// Waiting fails /readyz, until the next call of RunHandlers.
func (s *HandlerServer) Waiting() { s.notReady(processRegistry(), "waiting for the database") }

// Fail answers every request with the reason, until Recover. So a liveness probe fails too.
func (s *HandlerServer) Fail(reason string) { s.failure.Store(&reason) }

// Recover ends the effect of Fail.
func (s *HandlerServer) Recover() { s.failure.Store(nil) }

// Close stops the server.
func (s *HandlerServer) Close() { s.monitor.close(context.Background()) }
