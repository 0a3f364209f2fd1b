package service

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/login"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/database"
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
