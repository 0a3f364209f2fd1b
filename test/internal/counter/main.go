// Command counter is a relay on PostgreSQL that counts its messages instead of
// sending them, for tests of what a relay does to its database over time, and of
// what it takes. It takes the messages of package load.
//
//	counter [-route NAME] [-sent 1m] [-dead] [-retry N] [-every 1s] [-sink ADDRESS] [-stream]
//
// The database is in COUNTER_DATABASE. It prints a Report as a line of JSON once
// it hears signals, from time to time, and when it has stopped; SIGUSR1
// has its broker go away, SIGUSR2 come back. Exit codes are as of postrider.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/test/internal/load"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	err := run(ctx)
	stop()
	if _, unsettled := errors.AsType[*relay.UnsettledError](err); unsettled {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(4)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	debug.SetMemoryLimit(2*defaults.InFlightBytes + 64<<20) // as the command does
	route := flag.String("route", "count", "name of the route")
	sent := flag.Duration("sent", defaults.RetentionSent, "how long sent messages are kept")
	dead := flag.Bool("dead", false, "begin with a broker that is away")
	sink := flag.String("sink", "", "address of a load.Sink that counts instead")
	retry := flag.Int("retry", 0, "refuse every Nth message once; 0: none")
	every := flag.Duration("every", time.Second, "between two reports")
	lease := flag.Duration("lease", 5*time.Second, "of each shard")
	streams := flag.Bool("stream", false, "hear of messages by the write-ahead log, too")
	flag.Parse()
	config, err := pgxpool.ParseConfig(os.Getenv("COUNTER_DATABASE"))
	if err != nil {
		return err
	}
	config.MaxConns = 8 // the command's default
	config.ConnConfig.RuntimeParams["application_name"] = "counter"
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(ctx), config)
	if err != nil {
		return err
	}
	defer pool.Close()
	logger := slog.New(slog.NewTextHandler(os.Stderr, nil))
	source := poll.Config{Pool: pool}
	live := func() bool { return false }
	if *streams {
		stream, err := wal.New(wal.Config{Pool: pool, Conn: &config.ConnConfig.Config, Logger: logger})
		if err != nil {
			return err
		}
		source.Stream, live = stream, stream.Live
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		var running sync.WaitGroup
		running.Go(func() { stream.Run(ctx) })
		defer running.Wait()
		defer cancel()
	}
	store, err := poll.New(source)
	if err != nil {
		return err
	}
	counter := load.NewCounter(*retry)
	counter.SetDead(*dead)
	var publisher outbox.Publisher = counter
	if *sink != "" {
		publisher = load.Dial(*sink)
	}
	r, err := relay.New(relay.Config{
		Store:     store,
		Routes:    []relay.Route{{Name: *route, Topics: []string{"**"}, Publisher: publisher, Retry: relay.RetryPolicy{Initial: 100 * time.Millisecond, Max: time.Second}}},
		Lease:     *lease,
		Retention: relay.Retention{Sent: max(*sent, time.Nanosecond)},
		Logger:    logger,
	})
	if err != nil {
		return err
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	out := json.NewEncoder(os.Stdout)
	report := func(last bool) error {
		stats := r.Stats()
		r := counter.Report()
		r.Live, r.Last, r.Cleaned, r.CleanFailures, r.CleanError = live(), last, stats.Clean.Log, stats.Clean.Failures, stats.Clean.LastError
		for _, route := range stats.Routes {
			r.Held += route.ShardsHeld
			r.Fenced += route.Fenced
		}
		return out.Encode(r)
	}
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	if err := report(false); err != nil { // from here on signals are heard
		return err
	}
	tick := time.NewTicker(*every)
	defer tick.Stop()
	for {
		select {
		case s := <-signals:
			counter.SetDead(s == syscall.SIGUSR1)
		case <-tick.C:
			if err := report(false); err != nil {
				return err
			}
		case err := <-ended:
			return errors.Join(err, report(true))
		}
	}
}
