package poll

import (
	"context"
	"errors"
	"slices"
	"time"
)

// This file has the leases that wait for a poll: which of them leads, and which are woken.

// waitForPoll waits for a poll that concerns the lease. It returns errWoken if the stream was
// faster.
func (w *watch) waitForPoll(ctx context.Context, l *lease) (shardResult, error) {
	for leads := w.startWaiting(l); ; {
		if !leads {
			select {
			case <-ctx.Done():
				w.stopWaiting(l)
				return shardResult{}, ctx.Err()
			case <-l.woken():
				w.stopWaiting(l)
				return shardResult{}, errWoken
			case n := <-l.notices:
				if leads = n.lead; !leads {
					return n.result, n.err
				}
			}
		}
		err := w.waitUntilDue(ctx, l)
		if err == nil && l.woken() != nil {
			w.pollAside(ctx, l)
			leads = false
			continue
		}
		if err == nil {
			err = w.pollAndLook(ctx)
		}
		switch {
		case errors.Is(err, errWoken):
			w.stopWaiting(l)
			return shardResult{}, err
		case err != nil && ctx.Err() != nil: // only the leader's context has ended
			w.stopWaiting(l)
			return shardResult{}, ctx.Err()
		}
		if result, mine := w.wakeConcerned(l, err); mine {
			return result, err
		}
	}
}

// pollAside makes a new goroutine the leader for one poll. Messages from the stream would otherwise
// wait for the leader's statements.
func (w *watch) pollAside(ctx context.Context, leader *lease) {
	w.mu.Lock()
	leader.leads = false
	w.mu.Unlock()
	go func() {
		if err := w.pollAndLook(ctx); err == nil || ctx.Err() == nil {
			w.wakeConcerned(nil, err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.chooseLeader()
	}()
}

// startWaiting adds the lease to those that wait. It reports whether the lease is the leader.
func (w *watch) startWaiting(l *lease) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(w.waiting, l)
	l.pollsBefore = w.polls
	l.leads = !w.hasLeader
	if w.hasLeader && l.needsPollAt().Before(w.nextPoll) {
		w.signalLeader()
	}
	w.hasLeader = true
	return l.leads
}

// signalLeader makes the leader work out again when the next poll is due.
func (w *watch) signalLeader() {
	select {
	case w.wakeLeader <- struct{}{}:
	default:
	}
}

// stopWaiting removes a lease that no longer waits.
func (w *watch) stopWaiting(l *lease) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at := slices.Index(w.waiting, l); at >= 0 {
		w.waiting, w.skipped = slices.Delete(w.waiting, at, at+1), min(w.skipped, at)
	}
	select {
	case <-l.notices: // a notice that came at the last moment
	default:
	}
	if l.leads {
		w.passLead(l)
	}
}

// passLead makes another lease the leader, if one waits. The caller holds mu.
func (w *watch) passLead(l *lease) {
	l.leads = false
	w.chooseLeader()
}

func (w *watch) chooseLeader() {
	if w.hasLeader = len(w.waiting) > 0; w.hasLeader {
		w.waiting[0].leads = true
		w.waiting[0].notices <- notice{lead: true}
	}
}

// wakeConcerned wakes all leases that the answer concerns. An error concerns all of them. mine
// reports whether the leader is among them.
func (w *watch) wakeConcerned(leader *lease, err error) (result shardResult, mine bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	last := &w.lastResult
	if err != nil || w.news || last.marksFound < last.marksAsked || now.After(w.skipUntil) {
		w.news, w.skipped = false, 0
		w.skipUntil = now.Add(min(time.Duration(len(w.waiting))*skipPerLease, longestSkip))
	}
	kept := w.waiting[:w.skipped]
	for _, l := range w.waiting[w.skipped:] {
		n := notice{err: err}
		if err == nil {
			shard := l.reader.shard
			n.result = shardResult{last.tails[shard], last.origins[shard], last.began, last.xmax, last.marksFound < last.marksAsked}
			if l.isBehind(n.result.tail) {
				w.lastUseful = now
			}
			if !l.concerned(n.result, l.pollsBefore < w.polls, now) {
				if kept = append(kept, l); l.pollsBefore < w.polls && l.expectsNothing() {
					kept[len(kept)-1], kept[w.skipped] = kept[w.skipped], l
					w.skipped++
				}
				continue
			}
		}
		if l == leader {
			result, mine = n.result, true
		} else {
			l.notices <- n
		}
	}
	clear(w.waiting[len(kept):])
	w.waiting = kept
	if mine {
		w.passLead(leader)
	}
	return result, mine
}

// expectsNothing reports whether the waiting lease expects nothing but new messages.
func (l *lease) expectsNothing() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.noneDueSoon && !l.readParkedNow && l.inFlight.Empty()
}
