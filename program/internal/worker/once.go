package worker

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/program/internal/service"
	"github.com/postrider/postrider/relay"
)

// noDeadline replaces the time limit of a single run, which would cancel long handlers.
const noDeadline = 10 * 365 * 24 * time.Hour

// idleRunPause follows a run that has sent nothing although more is due. Another relay may be firing timers.
const idleRunPause = 100 * time.Millisecond

// busyRunPause follows a run that has skipped the shards of another single run.
const busyRunPause = 500 * time.Millisecond

// runUntilIdle repeats single runs until one finds nothing due, because handlers may enqueue further messages.
// isServed reports whether the last run has seen a running worker with one of the handlers.
func (w *worker) runUntilIdle(ctx context.Context, runOnce func(context.Context) (relay.Result, error), isServed func() bool) error {
	var waitUntil time.Time // zero until it waits, and again after progress
	for {
		result, err := runOnce(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if result.Sent+result.Failed > 0 {
			waitUntil = time.Time{}
			continue
		}
		if result.More && result.ShardsBusy == 0 {
			backoff.Pause(ctx, idleRunPause)
			continue
		}
		if waitUntil.IsZero() {
			waitUntil = time.Now().Add(2 * w.config.Lease)
		}
		// Another single run does not send what was committed after it began, and a killed one sends nothing.
		if result.ShardsBusy > 0 && !isServed() && time.Now().Before(waitUntil) {
			backoff.Pause(ctx, busyRunPause)
			continue
		}
		if result.ShardsBusy > 0 {
			w.log.Warn("other workers hold some shards, so their messages were left to them",
				"shards", result.ShardsBusy, "lease", w.config.Lease,
				"fix", "if such a worker has crashed, run again when its lease has expired")
		}
		if len(result.Paused) > 0 {
			w.log.Warn("paused handlers were skipped, and their messages wait", "routes", result.Paused,
				"fix", "to resume the first of them, run "+w.config.Command("resume "+cmdline.Quote(result.Paused[0])))
		}
		w.parent.send(output{Type: "done"})
		return nil
	}
}

// isServed reports whether a running worker has one of the handlers. A single run lists no routes.
func (o *opened) isServed() bool {
	for _, member := range o.store.roster.Members {
		for _, name := range o.storedNames() {
			if slices.Contains(member.Routes, name) {
				return true
			}
		}
	}
	return false
}

// runOnce ends a run in which no handler has worked for a while, so that an outage is reported.
func (w *worker) runOnce(ctx context.Context, handlers service.Handlers) (relay.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, noDeadline)
	defer cancel()
	patience := min(contract.SingleRunTimeout, 4*w.config.Lease)
	go func() {
		defer cancel()
		for backoff.Pause(ctx, patience) && w.parent.calls.activeSince(time.Now().Add(-patience)) {
		}
	}()
	return service.RunHandlersOnce(ctx, w.config, w.log, handlers)
}
