package main

import (
	"context"
	"log/slog"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/analytics"
	"github.com/postrider/postrider/examples/orders/inboxdb"
	"github.com/postrider/postrider/inbox"
)

type analyticsCommand struct {
	Queue  string `help:"Name, URL or ARN of the service's queue in SQS." default:"analytics" env:"ORDERS_ANALYTICS_QUEUE"`
	DB     string `help:"The service's own database: postgres://user@host:5432/name, mysql://user@host:3306/name or sqlite:PATH." default:"sqlite:analytics.db" env:"ORDERS_ANALYTICS_DB" placeholder:"URL"`
	Schema string `help:"Schema of the inbox in PostgreSQL." default:"postrider" env:"POSTRIDER_SCHEMA"`
	//lint:ignore SA5008 kong takes several values of set
	consumerFlags `embed:"" envprefix:"ORDERS_ANALYTICS_" set:"addr=127.0.0.1:3003" set:"retry=1s"`
}

func (c *analyticsCommand) Run(ctx context.Context, log *slog.Logger, shared *consumeCommand) error {
	where, err := config.ParseDatabase(c.DB)
	if err != nil {
		return err
	}
	from, err := c.open(ctx, log, shared, "analytics", c.Queue)
	if err != nil {
		return err
	}
	db, err := analytics.Open(ctx, where, inboxdb.Options{Schema: c.Schema, Connections: c.Handlers + readers})
	if err != nil {
		return err
	}
	defer db.Close()
	from.Consumer = inbox.Forgetting{Consumer: from.Consumer, Store: db, Name: analytics.InboxName, Keep: remembered, Logger: log}
	s, err := analytics.New(analytics.Config{DB: db, Logger: log})
	if err != nil {
		return err
	}
	return c.run(ctx, log, reaction{
		from: from, addr: "127.0.0.1:3003", handle: s.Handle, api: s.Handler(), check: db.Check,
	}, "database", where)
}
