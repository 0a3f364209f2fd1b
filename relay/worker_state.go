package relay

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/relay/internal/incident"
)

// run works until ctx ends or the lease fails. Then it waits for what is being published,
// records it, and gives the lease up. The error is the lease's.
func (w *worker) run() error {
	w.r.enter(w)
	var helpers sync.WaitGroup
	if w.trials != nil && w.trials.crashes >= trialsAfter {
		helpers.Go(w.trialRunner.run)
	}
	var receiving, settling error
	received, settled := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(received)
		receiving = w.succession.passOnError(w.read())
	}()
	go func() {
		defer close(settled)
		defer w.cancel()
		settling = w.succession.passOnError(w.settler.settleLoop())
	}()
	helpers.Go(w.discards.run)
	helpers.Go(w.spill.auditLoop)
	<-w.ctx.Done()
	w.r.leave(w)
	<-received
	if receiving != nil {
		w.breakLease() // nothing is recorded with it
	}
	if w.succession.keepsLease = w.succession.mustKeepLease(); !w.succession.keepsLease {
		w.handover.awaitCalls(settled)
	}
	if w.unfence != nil && isClosed(w.quiet) {
		defer w.unfence()
	}
	w.trialRunner.abandon()
	close(w.done)
	<-settled
	close(w.ended)
	helpers.Wait()
	w.r.mu.Lock()
	err := errors.Join(receiving, settling, w.fencedByBroker)
	if settling != nil && !w.settler.fenced {
		w.succession.isUncertain = true
	}
	w.r.mu.Unlock()
	if isInterrupted(err) {
		w.succession.keepsLease = true
	}
	if w.succession.keepsLease {
		w.freeRoom()
		return errors.Join(err, contract.ErrRevoked)
	}
	if err == nil && w.r.relay.once != nil {
		err = w.finish()
	}
	if err == nil {
		err = w.settler.recallForNext()
	}
	if err == nil && w.succession.mustRecordInherited() {
		w.succession.keepsLease = true
		w.freeRoom()
		return contract.ErrRevoked
	}
	w.closeLease(err)
	w.freeRoom()
	return err
}

// leave removes the worker's messages from their destinations.
func (w *worker) leave() {
	w.ending = true
	if w.r.rules.unbounded {
		w.r.limitCallsWhilePaused(&w.clock)
	} else if !w.r.relay.stopping() { // Config.Drain limits a stop
		w.clock.limitTo(time.Now().Add(w.r.graceTime()))
	}
	for _, q := range w.queues {
		q.to.remove(q)
	}
	w.checkQuiet()
}

func (w *worker) checkQuiet() {
	if w.ending && w.publishing == 0 {
		close(w.quiet)
	}
}

// awaitQuiet waits until the worker's calls have ended, or a stop waits no longer.
func (w *worker) awaitQuiet() {
	select {
	case <-w.quiet:
	case <-w.r.relay.overdue:
	}
}

// breakLease notes that the lease must not be used any more.
func (w *worker) breakLease() {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	w.deadline = time.Time{}
}

// usable reports whether the lease may be used.
func (w *worker) usable() bool {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return !w.deadline.IsZero()
}

// renewed notes that the lease was extended.
func (w *worker) renewed() {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if !w.deadline.IsZero() {
		w.deadline = w.lease.Deadline()
		w.clock.renewed(w.deadline)
	}
}

// endAsFenced notes that the broker refuses everything under this lease, and ends the worker.
func (w *worker) endAsFenced(err error) {
	w.fencedByBroker = err
	w.cancel()
}

// closeLease releases the lease. lost is its error, if any.
func (w *worker) closeLease(lost error) {
	ctx, cancel := context.WithTimeout(w.r.relay.recording, w.r.relay.config.Lease)
	defer cancel()
	if err := w.lease.Close(ctx); err != nil && lost == nil {
		w.r.relay.failing.Stalled(incident.Shard(w.r.Name, w.shard), incident.LeaseNotGivenUp, err)
	}
}

// freeRoom frees the room that the worker's messages took.
func (w *worker) freeRoom() {
	w.r.mu.Lock()
	messages, bytes := w.inFlight.clear()
	w.r.mu.Unlock()
	w.r.budget.Release(messages, bytes)
}
