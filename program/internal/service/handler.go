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

// Handler replaces the destination of a relay's only route.
type Handler struct {
	// Open returns the route's publisher, once the database has been checked.
	Open func(database.Database, relay.Store) outbox.Publisher
	// Owner and Drain are the fields of relay.Config.
	Owner string
	Drain time.Duration
}

// RunHandler is Run for one route that delivers to a handler. It exports no traces, because the
// OpenTelemetry variables in its environment are the application's.
func RunHandler(ctx context.Context, c *config.Config, logger *slog.Logger, h Handler) error {
	defer login.LogTo(logger)()
	listener, err := listen(c, logger)
	if err != nil {
		return err
	}
	if listener != nil {
		defer func() { _ = listener.Close() }() // the monitor may have closed it already
	}
	s := &shared{Options: Options{Logger: logger}, handler: h, listener: listener, registry: processRegistry(), consumers: consumers.New(c.Routes)}
	defer s.consumers.Close()
	err = s.relayDatabase(ctx, c)
	if unsettled, ok := errors.AsType[*relay.UnsettledError](err); ok {
		logger.Warn("stopped with unfinished messages; they are delivered again, and the inbox skips those that committed", "messages", unsettled.Messages)
		return nil
	}
	return err
}

func (h Handler) route(c *config.Config, db database.Database, store relay.Store) relay.Route {
	route := publishers.Route(&c.Routes[0], h.Open(db, store))
	route.To = "" // the relay names handlers itself
	return route
}
