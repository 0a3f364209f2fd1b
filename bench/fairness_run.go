package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/servers/mysqlserver"
)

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
	n := r.neighbour
	r.receiver.answerTime, r.receiver.status = n.answerTime, n.kind.status()
	if err := r.receiver.listen(); err != nil {
		return got, err
	}
	defer r.receiver.close()
	r.webhook = r.receiver.server.URL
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
	if n.waiting {
		return r.measure(ctx, 0)
	}
	early := max(n.quietIn(min(warmUp, r.span)), 1)
	if _, err := commitSteadily(ctx, 0, early, n.quietRate, r.commitQuiet); err != nil {
		return got, err
	}
	if !reaches(ctx, &r.receiver.quiet, early, time.Minute) {
		return got, errors.New("the first messages have not arrived")
	}
	switch {
	case n.outage > 0:
		err = r.addNeighbourInOutage(ctx)
	case n.kind != noNeighbour:
		err = r.addNeighbour()
	}
	if err != nil {
		return got, err
	}
	return r.measure(ctx, early)
}

// addNeighbourInOutage returns when the receiver has recovered.
func (r *fairRun) addNeighbourInOutage(ctx context.Context) error {
	r.receiver.close()
	recovery := time.Now().Add(r.neighbour.outage)
	if err := r.addNeighbour(); err != nil {
		return err
	}
	until(ctx, recovery)
	return r.receiver.listen()
}

// measure commits quiet messages from the number first on, during the grace period and the window.
func (r *fairRun) measure(ctx context.Context, first int) (got fairResult, err error) {
	n := r.neighbour
	accepted := func() int64 { return r.receiver.quiet.Load() + r.receiver.neighbour.Load() }
	acceptedBefore := accepted()
	logBefore, err := r.logBytes()
	if err != nil {
		return got, err
	}
	ignored, err := commitSteadily(ctx, first, n.quietIn(n.grace), n.quietRate, r.commitQuiet)
	if err != nil {
		return got, err
	}
	first += len(ignored)
	began, neighbourBefore := time.Now(), r.receiver.neighbour.Load()
	commits, err := commitSteadily(ctx, first, max(n.quietIn(n.window), 1), n.quietRate, r.commitQuiet)
	if err != nil {
		return got, err
	}
	got.neighbourRate = perSecond(int(r.receiver.neighbour.Load()-neighbourBefore), time.Since(began))
	reaches(ctx, &r.receiver.quiet, first+len(commits), n.answerTime+max(r.span/3, awaitedRounds*n.round()))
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
	if count := accepted() - acceptedBefore; count > 0 {
		got.logPerMessage = float64(logAfter-logBefore) / float64(count)
	}
	return got, err
}

// reaches reports whether the counter reaches n within the limit.
func reaches(ctx context.Context, counter *atomic.Int64, n int, limit time.Duration) bool {
	for end := time.Now().Add(limit); counter.Load() < int64(n); time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil || time.Now().After(end) {
			return false
		}
	}
	return true
}
