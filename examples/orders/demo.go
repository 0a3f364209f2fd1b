package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/postrider/postrider/examples/orders/demo"
	"github.com/postrider/postrider/examples/orders/demo/relayprocess"
)

type demoCommand struct {
	Addr     string        `help:"Address of the page and the order service. Default: 127.0.0.1:3000, with --exit a free port." placeholder:"HOST:PORT"`
	Plain    bool          `help:"Without SNS: the relay sends straight to the queue of fulfilment, which is the only service."`
	Broker   string        `help:"${broker_help} nats: the demo starts its own NATS server. At the end the demo deletes what it created on the broker, unless you use --keep." placeholder:"URL|nats"`
	Orders   int           `help:"Number of orders to place over HTTP at the start." placeholder:"N"`
	Exit     bool          `help:"Stop when every service has every order. Print a table, and exit with 0, or with 1 if something is missing."`
	Postgres string        `help:"Use PostgreSQL instead of SQLite: a URL, or auto to start a server for the demo." placeholder:"URL|auto" xor:"database"`
	MySQL    string        `name:"mysql" help:"Use this database on MySQL or MariaDB instead of SQLite." placeholder:"URL" xor:"database"`
	Keep     string        `help:"Keep all data in this folder. The next run continues with it." type:"path" placeholder:"DIR"`
	Patience time.Duration `help:"With --exit: give up after this time without progress." default:"30s"`
}

func (c *demoCommand) Validate() error {
	if c.Orders < 0 {
		return errors.New("--orders must not be negative")
	}
	if c.Plain && c.Broker != "" {
		return errors.New("--plain works only with SNS, not with --broker")
	}
	if c.Patience <= 0 {
		return errors.New("--patience must be positive")
	}
	return nil
}

func (c *demoCommand) Run(ctx context.Context, log *slog.Logger) error {
	ctx, stop := untilHangup(ctx)
	defer stop()
	err := demo.Run(ctx, demo.Options{
		Addr:     c.Addr,
		Plain:    c.Plain,
		Broker:   c.Broker,
		Orders:   c.Orders,
		Exit:     c.Exit,
		Patience: c.Patience,
		Postgres: c.Postgres,
		MySQL:    c.MySQL,
		Keep:     c.Keep,
		Out:      os.Stdout,
		Logger:   log,
	})
	if is[*demo.SetupError](err) {
		return usage(err)
	}
	return err
}

// untilHangup makes a closed terminal stop the demo in order, as Ctrl-C does. A terminal can send
// its signal twice, and it takes the reader of a pipe with it. Neither must cut that stop short.
func untilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) { // by nohup
		return ctx, func() {}
	}
	signal.Ignore(syscall.SIGPIPE)
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

// demoRelayCommand is the demo's relay in a process of its own. Only the demo
// starts it.
type demoRelayCommand struct{}

func (*demoRelayCommand) Run(ctx context.Context, log *slog.Logger) error {
	return relayprocess.Main(ctx, log)
}
