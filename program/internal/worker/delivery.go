package worker

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
)

const (
	// cancelGrace is how long a cancelled handler may keep its transaction.
	cancelGrace = time.Second
	// terminateTimeout limits one attempt to terminate a handler's session. Behind a full pooler, only
	// the parent can free a connection.
	terminateTimeout = 2 * time.Second
	// terminateAgain is the pause before another attempt, if the handler is still running.
	terminateAgain = 10 * time.Second
)

// delivery is how a call has ended.
type delivery struct {
	result   input
	began    time.Time // of the handler, or of the call if the parent does not tell
	timedOut bool
	detached bool // there is no result
}

// deliver has the parent handle a message. It waits for the result even after ctx has ended, because
// the transaction may still commit.
func (p *publisher) deliver(ctx context.Context, m outbox.Message) (d delivery) {
	c := p.parent.calls.add(p.route.Name, m.ID, contract.ProgressOf(ctx))
	var timeout <-chan time.Time
	startClock := func(now time.Time) {
		d.began = now
		if p.timeout > 0 {
			c.progress.SetDeadline(now.Add(p.timeout))
			timeout = time.After(p.timeout)
		}
	}
	if p.hasProgress && p.timeout > 0 {
		d.began = time.Now()
		c.progress.SetWaiting(true)
	} else {
		startClock(time.Now())
	}
	p.parent.send(output{Type: "deliver", Call: c.number, Handler: c.handler, Message: messageOf(m)})
	for {
		select {
		case now := <-c.began:
			startClock(now)
			continue
		case d.result = <-c.result:
			return d
		case <-timeout:
			d.timedOut = true
		case <-ctx.Done():
		case <-p.detached:
		}
		d.result, d.detached = p.cancel(c)
		return d
	}
}

// cancel tells the parent to roll a call back, and waits for its result. A detached publisher cancels nothing.
func (p *publisher) cancel(c *call) (result input, detached bool) {
	if p.isDetached() {
		return result, true
	}
	p.parent.send(output{Type: "cancel", Call: c.number})
	var overdue <-chan time.Time
	if p.hasProgress {
		overdue = time.After(cancelGrace)
	}
	for {
		select {
		case result = <-c.result:
			return result, false
		case <-p.detached:
			return result, true
		case <-overdue:
		}
		terminated := p.terminate(c)
		p.parent.send(output{Type: "abandon", Call: c.number, Terminated: terminated})
		if !terminated {
			overdue = time.After(terminateAgain)
		}
	}
}

// terminate ends the session of a call's transaction, and reports whether it has.
func (p *publisher) terminate(c *call) bool {
	sessions, ok := p.db.(database.HandlerSessions)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), terminateTimeout)
	defer cancel()
	// A transaction that began after the cancellation belongs to another worker.
	terminated, err := sessions.TerminateHandler(ctx, c.handler, c.message, cancelGrace)
	if err != nil {
		p.log.Warn("cannot terminate the session of a cancelled handler, so its statement may go on", "route", c.handler, "message_id", c.message, "error", err)
	}
	return terminated
}

func (p *publisher) isDetached() bool {
	select {
	case <-p.detached:
		return true
	default:
		return false
	}
}
