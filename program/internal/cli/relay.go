package cli

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/publishers"
	"github.com/postrider/postrider/program/internal/routeguard"
	"github.com/postrider/postrider/program/internal/service"
	"github.com/postrider/postrider/relay"
)

type relayCommand struct {
	commonFlags
	relayFlags
	onceFlags
}

// sample is a settings file with every key.
//
//go:embed sample.yaml
var sample string

func (*relayCommand) Help() string {
	return `Examples:

  postrider relay --db postgres://shop@db.example/shop --to sqs://orders --route orders
  postrider relay --db sqlite:shop.db --to 'sns://{topic}'
  postrider relay --db sqlite:shop.db --to stdout:
  postrider relay --config /etc/postrider.yaml
  postrider relay --config /etc/postrider.yaml --once --json

Progress is stored under the route name. To rename a route, set "continue: OLDNAME" in the new one.

sqs://QUEUE and sns://TOPIC take a name or an ARN. Names of FIFO queues and topics end with ".fifo".

The AWS SDK finds credentials, region and endpoint in its usual places: AWS_REGION, AWS_PROFILE, AWS_ENDPOINT_URL, instance roles and so on.

SIGTERM or Ctrl-C starts a graceful shutdown: the relay records what it has sent, then exits. A second signal exits immediately.

With --once the relay prints what it has sent, whether more is due, and when the next message is due. Runs may overlap.

Exit code 1 with --once means that a message failed in this run, that the run did not get all leases, or that a destination, a shard, timers, schedules or cleanup were still failing at the end.`
}

func (r *relayCommand) Run(p *process, ctx context.Context) error {
	ctx, cancel, err := r.limit(ctx, p)
	if err != nil {
		return err
	}
	defer cancel()
	loaded := p.exitOnSignal()
	c, err := load(p, &r.commonFlags, &r.relayFlags, config.Input{Database: true, Fleet: true, Routes: true, CheckRoute: publishers.CheckRoute(ctx)})
	loaded()
	if err != nil {
		return err
	}
	logger := service.NewLogger(p.Stderr, c.Log)
	service.Warn(logger, c.Warnings)
	limitMemory(c, 1)
	ctx, release := untilSignal(ctx, p.Signals, logger, p.Exit)
	defer release()
	reload := func() (*config.Config, error) {
		return load(p, &r.commonFlags, &r.relayFlags, config.Input{Database: true, Fleet: true})
	}
	if routeguard.Prints(c) {
		signal.Ignore(syscall.SIGPIPE) // a closed pipe ends the relay like any other stop, and not at once
	}
	options := service.Options{
		Logger: logger, Stdout: p.Stdout, Reload: reload, ChangeRoute: r.ChangeRoute,
		Serving: func(n int) { limitMemory(c, n) }, OwnsTelemetry: true,
	}
	if r.Once {
		err = r.runOnce(ctx, p, c, options)
	} else {
		err = service.Run(ctx, c, options)
	}
	if err != nil && c.Log.Format == "json" {
		attrs := []any{"error", err}
		if f, ok := errors.AsType[*advice.Failure](err); ok && f.Next != "" {
			attrs = append(attrs, "fix", f.Next)
		}
		logger.Error("postrider stopped with an error", attrs...)
		return &advice.AlreadySaid{Err: err}
	}
	return err
}

// memoryBase is the memory that the process needs in addition to messages.
const memoryBase = 64 << 20

// memoryPerRoute is about twice what a route with four shards needs. Without it, the garbage collector
// of a relay with a thousand routes would never rest.
const memoryPerRoute = 400 << 10

// limitMemory makes the garbage collector run more often when the process uses more than
// twice the bytes that may be in flight. So garbage does not add to the maximum that the
// process uses. GOMEMLIMIT overrides this.
func limitMemory(c *config.Config, databases int) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit((2*int64(c.Limits.InFlightBytes)+memoryPerRoute*int64(len(c.Routes)))*int64(databases) + memoryBase)
	}
}

// onceFlags make the relay end by itself.
type onceFlags struct {
	Once    bool           `help:"Send what is due, delete old messages, and exit. For cron and other schedulers."`
	Timeout *time.Duration `placeholder:"DURATION" help:"With --once: maximum run time, at least 1s (default: 50s)."`
	JSON    bool           `help:"With --once: print the result as JSON."`
}

// limit checks the flags. With --once it returns a context with the deadline.
func (f *onceFlags) limit(ctx context.Context, p *process) (context.Context, context.CancelFunc, error) {
	timeout := contract.SingleRunTimeout
	if f.Timeout != nil {
		timeout = *f.Timeout
	}
	switch {
	case !f.Once && (f.Timeout != nil || f.JSON):
		return nil, nil, advice.Usage(errors.New("--timeout and --json need --once"), "add --once; for a log in JSON, use --log-format json")
	case !f.Once:
		return ctx, func() {}, nil
	case timeout < time.Second:
		return nil, nil, advice.Usage(fmt.Errorf("--timeout %v is too short", timeout), "give at least 1s")
	}
	// No context ends a write to a full pipe, or a read from a frozen file system. This prints
	// nothing, because that could block, too.
	p.overdue = time.AfterFunc(timeout+time.Second, func() { p.Exit(advice.ExitUnsettled) })
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, cancel, nil
}

// runOnce runs the relay once, and prints the result.
func (f *onceFlags) runOnce(ctx context.Context, p *process, c *config.Config, o service.Options) error {
	result, err := service.RunOnce(ctx, c, o)
	if result == nil {
		return err
	}
	out := p.Stdout
	if routeguard.Prints(c) { // the messages are there
		out = p.Stderr
	}
	var printing error
	if f.JSON {
		printing = printJSON(out, result)
	} else {
		_, printing = io.WriteString(out, describeResult(result, time.Now()))
	}
	if err == nil && result.Failed > 0 {
		err = &advice.Failure{Code: advice.ExitFinding, Err: errors.New(phrase.Count(int(result.Failed), "message") + " failed"), Next: c.Command("list --state failed")}
	}
	return errors.Join(err, printing)
}

func describeResult(r *relay.Result, now time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "sent %d, failed %d, deleted %d\n", r.Sent, r.Failed, r.Deleted)
	if len(r.Paused) > 0 {
		fmt.Fprintf(&b, "paused: %s\n", display.Safe(strings.Join(r.Paused, ", ")))
	}
	if r.ShardsBusy > 0 {
		fmt.Fprintf(&b, "skipped %s that another relay is serving\n", phrase.Count(r.ShardsBusy, "shard"))
	}
	switch {
	case r.More:
		b.WriteString("more messages may be due: run it again\n")
	case r.NextDue.IsZero():
		b.WriteString("no message is scheduled for later\n")
	default:
		fmt.Fprintf(&b, "the next message is due at %s, in %s\n", r.NextDue.UTC().Format(time.RFC3339), admin.Short(max(r.NextDue.Sub(now), 0)))
	}
	return b.String()
}
