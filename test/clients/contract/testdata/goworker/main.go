// The worker for Go. ../../description_test.go says what the description and the steps mean.
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/tracing"
)

var description struct {
	Handlers         []handler
	Events           []string
	Pool             int32
	LeaseMS          int `json:"lease_ms"`
	DrainMS          int `json:"drain_ms"`
	Separate, Pooler bool
	SQL              bool
	RelayPool        bool   `json:"relay_pool"`
	CallerTrace      string `json:"caller_trace"`
	DatabaseURL      string `json:"database_url"`
	RunSteps         []step `json:"run_steps"`
	HTTP, Gates      string
}

type handler struct {
	Name, Topic string
	Continue    string
	Concurrency int
	TimeoutMS   int `json:"timeout_ms"`
	MaxAttempts int `json:"max_attempts"`
	RetryMS     int `json:"retry_ms"`
	Kind, Event string
	BatchSize   int `json:"batch_size"`
	Ignore      []string
	GiveUp      bool `json:"give_up"`
	Cron        string
	TimeZone    string `json:"time_zone"`
}

// givingUp returns the handler under the name that its give-up function reports.
func (h handler) givingUp() handler {
	h.Name = "give up " + h.Name
	return h
}

// service is what runs the handlers.
type service struct {
	runs  []func(context.Context) error
	ready func(context.Context) error
}

type valueKey struct{}

func main() {
	check(json.Unmarshal([]byte(os.Getenv("WORKER")), &description))
	ctx, stop := signal.NotifyContext(callerContext(), syscall.SIGTERM)
	defer stop()

	s := newService()
	listener, err := net.Listen("tcp", description.HTTP)
	check(err)
	mux := http.NewServeMux()
	mux.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := errors.Join(ctx.Err(), s.ready(ctx)); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	go func() { check(http.Serve(listener, mux)) }()

	results := make(chan error)
	for _, run := range s.runs {
		go func() { results <- run(ctx) }()
	}
	for range s.runs {
		check(<-results)
	}
}

func newService() service {
	if strings.HasPrefix(description.DatabaseURL, "mysql") {
		go obeyCommands(nil)
		return serviceOf(newMySQLRelay())
	}
	if path, found := strings.CutPrefix(description.DatabaseURL, "sqlite:"); found {
		go obeyCommands(nil)
		return serviceOf(newSQLiteRelay(path))
	}
	pool := openPool()
	go obeyCommands(pool)
	if description.Handlers[0].Kind != "" {
		return newWorker(pool)
	}
	return serviceOf(newRelays(pool)...)
}

func serviceOf(relays ...*relay.Relay) service {
	s := service{ready: func(context.Context) error { return readiness(relays) }}
	for _, r := range relays {
		s.runs = append(s.runs, r.Run)
	}
	return s
}

func check(err error) {
	if err != nil {
		fmt.Printf("raised %q\n", err)
		os.Exit(1)
	}
}

func milliseconds(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func callerContext() context.Context {
	ctx := context.WithValue(context.Background(), valueKey{}, "caller")
	if description.CallerTrace == "" {
		return ctx
	}
	id, err := trace.TraceIDFromHex(description.CallerTrace)
	check(err)
	return trace.ContextWithSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{TraceID: id, SpanID: trace.SpanID{1}}))
}

func openPool() *pgxpool.Pool {
	config, err := pgxpool.ParseConfig(description.DatabaseURL)
	check(err)
	config.MaxConns = description.Pool
	if description.Pooler {
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	check(err)
	return pool
}

// newRelays returns one relay for all handlers, or one for each.
func newRelays(pool *pgxpool.Pool) (relays []*relay.Relay) {
	relayPool := pool
	if description.RelayPool {
		relayPool = openPool()
	}
	var groups [][]relay.Route
	for i, h := range description.Handlers {
		if i == 0 || description.Separate {
			groups = append(groups, nil)
		}
		last := len(groups) - 1
		groups[last] = append(groups[last], newRoute(h, pgstore.Inbox{DB: pool}, pool, func(tx pgx.Tx) executor { return tx }))
	}
	for _, routes := range groups {
		config := relay.Config{Routes: routes, Lease: milliseconds(description.LeaseMS), Drain: milliseconds(description.DrainMS)}
		config.Schedules = schedules()
		r, err := pgrelay.New(relayPool, pgstore.DefaultSchema, config)
		check(err)
		relays = append(relays, r)
	}
	return relays
}

// schedules returns those of untyped handlers, which belong to their relay.
func schedules() (all []relay.Schedule) {
	for _, h := range description.Handlers {
		if h.Cron != "" {
			all = append(all, relay.Schedule{Topic: h.Topic, Cron: h.Cron, TimeZone: h.TimeZone})
		}
	}
	return all
}

func newRoute[Tx any](h handler, store inbox.Store[Tx], pool *pgxpool.Pool, executorOf func(Tx) executor) relay.Route {
	middleware := []inbox.Middleware{tracing.Process(tracing.Config{})}
	if h.TimeoutMS > 0 {
		middleware = append(middleware, inbox.Timeout(milliseconds(h.TimeoutMS)))
	}
	box := inbox.New(store, cmp.Or(h.Continue, h.Name), inbox.Options{})
	if h.GiveUp {
		box = box.GiveUp(untypedHandler(h.givingUp(), pool, executorOf))
	}
	return relay.Route{
		Name:        h.Name,
		Topics:      []string{h.Topic},
		Publisher:   box.Publisher(untypedHandler(h, pool, executorOf), middleware...),
		Continue:    h.Continue,
		Concurrency: h.Concurrency,
		Retry:       relay.RetryPolicy{MaxAttempts: h.MaxAttempts, Initial: milliseconds(h.RetryMS), Max: milliseconds(h.RetryMS)},
	}
}

func readiness(relays []*relay.Relay) error {
	for _, r := range relays {
		routes := r.Stats().Routes
		if len(routes) == 0 {
			return errors.New("the relay waits for its database")
		}
		for _, route := range routes {
			if route.Stalled != "" || route.BreakerOpen || len(route.ShardsFailing) > 0 || !route.Begun {
				return fmt.Errorf("%+v", route)
			}
		}
	}
	return nil
}

func obeyCommands(pool *pgxpool.Pool) {
	ctx := context.Background()
	var held []*pgxpool.Conn
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		var err error
		switch commands.Text() {
		case "query":
			_, err = pool.Exec(ctx, "SELECT 1")
		case "hold":
			for range description.Pool {
				conn, err := pool.Acquire(ctx)
				check(err)
				held = append(held, conn)
			}
		case "release":
			for _, conn := range held {
				conn.Release()
			}
		}
		if err != nil {
			fmt.Printf("failed %s %q\n", commands.Text(), err)
		} else {
			fmt.Println("done", commands.Text())
		}
	}
	os.Exit(1) // the test is gone
}
