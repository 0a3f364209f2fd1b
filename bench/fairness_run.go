package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/servers/mysqlserver"
)

// firstOfNeighbour is the lowest number of a neighbour's message. Quiet messages count from 0.
const firstOfNeighbour = 100_000_000

// fairReceiver is the webhook of section fairness.
type fairReceiver struct {
	refuses          bool        // the neighbour's messages
	instant          atomic.Bool // while the messages of a replay are sent for the first time
	quiet, neighbour atomic.Int64
	answered         sync.Map // the time.Time of each quiet message, by its number
}

func (r *fairReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var n int
	body, err := io.ReadAll(request.Body)
	if err == nil {
		_, err = fmt.Sscanf(string(body), `{"n":"%d`, &n)
	}
	if !r.instant.Load() {
		time.Sleep(answerTime)
	}
	switch {
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	case n < firstOfNeighbour:
		if _, again := r.answered.LoadOrStore(n, time.Now()); !again {
			r.quiet.Add(1)
		}
	case r.refuses:
		w.WriteHeader(http.StatusBadGateway)
	default:
		r.neighbour.Add(1)
	}
}

// fairRun is one contender beside one neighbour, with a new database and a new process.
type fairRun struct {
	*bench
	contender fairContender
	neighbour neighbour
	mysql     *mysqlserver.Server // nil on PostgreSQL

	receiver fairReceiver
	webhook  string
	cleanups []func()
	abort    context.CancelCauseFunc // called if the contender ends

	// Set when the contender starts.
	pid          int
	configFile   string
	commitQuiet  func(contender.Message) error
	addNeighbour func() error
	logBytes     func() (int64, error)
}

func (r *fairRun) atEnd(cleanup func()) { r.cleanups = append(r.cleanups, cleanup) }

func (r *fairRun) run(ctx context.Context) (got fairResult, err error) {
	r.receiver.refuses = r.neighbour.kind == refused
	server := httptest.NewServer(&r.receiver)
	defer server.Close()
	r.webhook = server.URL
	ctx, r.abort = context.WithCancelCause(ctx)
	defer func() {
		err = errors.Join(err, context.Cause(ctx))
		r.abort(nil)
		for _, cleanup := range slices.Backward(r.cleanups) {
			cleanup()
		}
	}()
	start := r.startOnPostgres
	if r.mysql != nil {
		start = r.startOnMySQL
	} else if r.contender.program == "" {
		start = r.startRiver
	}
	if err := start(ctx); err != nil {
		return got, err
	}
	early := max(quietIn(min(warmUp, r.span)), 1)
	if _, err := commitSteadily(ctx, 0, early, quietRate, r.commitQuiet); err != nil {
		return got, err
	}
	if !reaches(ctx, &r.receiver.quiet, early, time.Minute) {
		return got, errors.New("the first messages have not arrived")
	}
	if r.neighbour.kind != noNeighbour {
		if err := r.addNeighbour(); err != nil {
			return got, err
		}
	}
	return r.measure(ctx, early)
}

// measure commits quiet messages from the number first on, during the grace period and the window.
func (r *fairRun) measure(ctx context.Context, first int) (got fairResult, err error) {
	accepted := func() int64 { return r.receiver.quiet.Load() + r.receiver.neighbour.Load() }
	acceptedBefore := accepted()
	logBefore, err := r.logBytes()
	if err != nil {
		return got, err
	}
	ignored, err := commitSteadily(ctx, first, quietIn(r.neighbour.grace), quietRate, r.commitQuiet)
	if err != nil {
		return got, err
	}
	first += len(ignored)
	began, neighbourBefore := time.Now(), r.receiver.neighbour.Load()
	commits, err := commitSteadily(ctx, first, max(quietIn(r.fairWindow()), 1), quietRate, r.commitQuiet)
	if err != nil {
		return got, err
	}
	got.neighbourRate = perSecond(int(r.receiver.neighbour.Load()-neighbourBefore), time.Since(began))
	reaches(ctx, &r.receiver.quiet, first+len(commits), r.span/3)
	for i, commit := range commits {
		at, ok := r.receiver.answered.Load(first + i)
		if !ok {
			at = time.Now()
			got.unsent++
		}
		got.latencies = append(got.latencies, float64(at.(time.Time).UnixNano()-commit)/1e6)
	}
	slices.Sort(got.latencies)
	got.peak = resident(r.pid, "VmHWM:")
	logAfter, err := r.logBytes()
	if n := accepted() - acceptedBefore; n > 0 {
		got.logPerMessage = float64(logAfter-logBefore) / float64(n)
	}
	return got, err
}

func quietIn(d time.Duration) int { return int(d * quietRate / time.Second) }

// reaches reports whether the counter reaches n within the limit.
func reaches(ctx context.Context, counter *atomic.Int64, n int, limit time.Duration) bool {
	for end := time.Now().Add(limit); counter.Load() < int64(n); time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil || time.Now().After(end) {
			return false
		}
	}
	return true
}
