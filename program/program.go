// Package program runs the postrider command, or its full relay, from Go.
//
// Use it to embed the relay with all its features in your service, or to build your own postrider
// binary. [Run] is "postrider relay" inside your process. It takes the settings that [config.Load]
// returns, and supports all brokers and databases, streaming, health checks, metrics, the dashboard
// and fleets. [RunOnce] is for cron jobs and AWS Lambda. [Main] is the whole CLI.
//
// Importing this package links the clients of all brokers. Most applications need only
// [github.com/postrider/postrider.Work]. For a smaller program, or a publisher of your own, use
// [github.com/postrider/postrider/pgrelay] or [relay].
package program

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/cli"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/service"
	"github.com/postrider/postrider/program/internal/version"
	"github.com/postrider/postrider/relay"
)

// Build describes a build for "postrider version", the log and traces. An empty field defaults to
// the build information that the go command has recorded.
type Build struct{ Version, Commit, Date string }

// Main runs the command in os.Args, and ends the process with its exit code. It owns the process: it
// handles signals, and sets Go's memory limit.
func Main(b Build) {
	version.Linked.Version, version.Linked.Commit, version.Linked.Date = b.Version, b.Commit, b.Date
	os.Exit(cli.Main())
}

// Options are what [Run] takes besides the settings. The zero value works.
type Options struct {
	// Logger receives the relay's log, without credentials. The default writes to standard error, with
	// the format and the level of the settings.
	Logger *slog.Logger
	// Stdout receives the messages of the destination stdout:. The default is os.Stdout.
	Stdout io.Writer
	// Reload reads the settings again. A fleet calls it every 2 seconds, and takes only the list of
	// databases from the result. After an error the previous list stays in effect. Run waits for a
	// running call. The default is nil: the list never changes.
	Reload func() (*config.Config, error)
	// ChangeRoute is the flag --change-route. It allows changes to a route that are usually mistakes:
	// replacing its destination with stdout:, resetting its topics with the setting "to", or giving it
	// the rows of another route's adopted table.
	ChangeRoute bool
}

// Run relays messages until ctx ends. Then it records what it has sent, closes its connections and its
// HTTP listener, and returns nil. If some messages may be sent again, the error contains a
// [*relay.UnsettledError].
//
// Load c with Database, Routes and Fleet set in [config.Input], and do not change it during the call.
//
// Run returns an error at once if it cannot start, for example if the database is unreachable or its
// tables are missing. The error says what to do, and has no credentials. After the start, Run waits
// for a database or a broker that is unavailable. A fleet waits for its databases from the start.
//
// Run handles no signals, and sets no memory limit, no default logger and none of the globals of
// Prometheus or OpenTelemetry. Several calls may run concurrently, each with its own HTTP address.
//
// The process's OTEL_, AWS_ and PG variables apply. The trace exporter and go-redis use their own
// loggers. Idle AWS and OpenTelemetry connections, and a blocked write to Options.Stdout, can outlast Run.
func Run(ctx context.Context, c *config.Config, o Options) error {
	return run(c, o, func(o service.Options) error { return service.Run(ctx, c, o) })
}

// RunOnce is "postrider relay --once": it sends what is due, deletes old messages, and returns before
// the deadline of ctx. [relay.Relay.RunOnce] describes the run, its result and its errors. Otherwise it
// is like [Run], but it always polls, it listens only if the settings have an HTTP address, and it does
// not support fleets.
//
// RunOnce flushes its traces and closes its connections before it returns. So a Lambda function can
// call it for each event, with the same settings.
func RunOnce(ctx context.Context, c *config.Config, o Options) (result relay.Result, err error) {
	err = run(c, o, func(o service.Options) error {
		got, err := service.RunOnce(ctx, c, o)
		if result.More = true; got != nil {
			result = *got
		}
		return err
	})
	return result, err
}

// run fills in the options, calls work, and puts its advice into the error's text.
func run(c *config.Config, o Options, work func(service.Options) error) error {
	if err := check(c); err != nil {
		return err
	}
	logger := service.NewLogger(os.Stderr, c.Log)
	if o.Logger != nil {
		logger = service.Redacting(o.Logger)
	}
	if o.Stdout == nil {
		o.Stdout = os.Stdout
	}
	service.Warn(logger, c.Warnings)
	err := work(service.Options{Logger: logger, Stdout: o.Stdout, Reload: o.Reload, ChangeRoute: o.ChangeRoute})
	if err == nil {
		return nil
	}
	text := display.OneText(err)
	if f, ok := errors.AsType[*advice.Failure](err); ok && f.Next != "" {
		text += "; " + f.Next // it has no secrets, and redacting would spoil its commands
	}
	return advice.Reword(err, text)
}

// check finds what config.Load asks for only on request, and settings that it has not made.
func check(c *config.Config) error {
	switch {
	case c == nil || c.Lease <= 0 || c.Limits.Connections <= 0:
		return errors.New("program: the configuration is incomplete: get it from config.Load")
	case c.Fleet == nil && c.Database.Kind == "":
		return errors.New("program: the configuration names no database: load it with config.Input.Database")
	case len(c.Routes) == 0:
		return errors.New("program: the configuration has no route: load it with config.Input.Routes")
	case c.Fleet != nil && c.Fleet.Home == "":
		return errors.New("program: the fleet has no home_database: load the configuration with config.Input.Routes")
	}
	return nil
}
