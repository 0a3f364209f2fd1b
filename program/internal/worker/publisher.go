package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
)

const (
	// probeTimeout limits the check of the database after a handler's error.
	probeTimeout = 10 * time.Second
	// forgetEvery is how often old inbox records are deleted.
	forgetEvery = time.Hour
)

// publisher has the parent handle each message. It is the counterpart of inbox.Inbox.Publisher.
type publisher struct {
	parent   *parent
	route    *config.Route
	db       database.Database
	log      *slog.Logger
	timeout  time.Duration   // 0: none
	detached <-chan struct{} // once closed, calls return without cancelling their handlers
}

var (
	_ contract.HandlerPublisher = (*publisher)(nil)
	_ outbox.CallLimiter        = (*publisher)(nil)
)

// CallLimits implements outbox.CallLimiter.
func (p *publisher) CallLimits(concurrency int) (calls int, timeout time.Duration) {
	return concurrency, 0
}

// Inbox implements contract.HandlerPublisher.
func (p *publisher) Inbox() contract.Inbox {
	inbox := contract.Inbox{Name: p.route.Name, Store: p.db}
	if p.route.InboxRetention > 0 {
		inbox.Keep, inbox.Forget, inbox.ForgetOnce = p.route.InboxRetention, p.forget, p.forgetOnce
	}
	return inbox
}

func (p *publisher) forget(ctx context.Context) {
	p.forgetOnce(ctx)
	for backoff.Pause(ctx, forgetEvery) {
		p.forgetOnce(ctx)
	}
}

func (p *publisher) forgetOnce(ctx context.Context) {
	if _, err := p.db.Inbox().Forget(ctx, p.route.Name, p.route.InboxRetention); err != nil && ctx.Err() == nil {
		p.log.Error("cannot delete old inbox records", "consumer", p.route.Name, "error", err)
	}
}

// Publish implements outbox.Publisher. The relay passes one message in each call.
func (p *publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		results[i].Err = p.handle(ctx, m)
	}
	return results
}

func (p *publisher) handle(ctx context.Context, m outbox.Message) error {
	limited := ctx
	if p.timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, p.timeout)
		defer cancel()
	}
	result, ok := p.call(limited, m)
	if !ok {
		return outbox.Unavailable(errUnresponsive)
	}
	if result.Outcome == "ok" {
		return nil
	}
	err := errors.New(cmp.Or(result.Error, "the handler gave no reason"))
	switch result.Outcome {
	case "permanent":
		return outbox.Permanent(err)
	case "snooze":
		return outbox.Snooze(result.Delay.duration(), err)
	case "unavailable":
		return outbox.Unavailable(err)
	case "disconnected":
		return outbox.TimedOut(err)
	case "held":
		if !strings.Contains(result.Error, contract.ErrRecordHeld.Error()) { // the manual quotes this text
			err = fmt.Errorf("%w: %w", contract.ErrRecordHeld, err)
		}
		p.log.Warn("a message and its key wait", "consumer", p.route.Name, "message_id", m.ID, "error", err)
		return outbox.Unsent(outbox.Ambiguous(err))
	}
	if ctx.Err() != nil { // the relay has cancelled the call
		return outbox.Unavailable(err)
	}
	if limited.Err() != nil {
		err = fmt.Errorf("the handler took longer than %s (%w)", p.timeout, err)
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if p.db.Ping(probe) != nil { // an ORM may have hidden the outage from the parent
		return outbox.TimedOut(err)
	}
	return outbox.Retryable(err)
}

// call waits for the handler's result even after ctx has ended, because the transaction may still
// commit. ok is false if the publisher was detached first.
func (p *publisher) call(ctx context.Context, m outbox.Message) (result input, ok bool) {
	call, results := p.parent.deliver(m)
	for cancelled := ctx.Done(); !p.isDetached(); {
		select {
		case result = <-results:
			return result, true
		case <-p.detached:
		case <-cancelled:
			if cancelled = nil; !p.isDetached() {
				p.parent.send(output{Type: "cancel", Call: call})
			}
		}
	}
	return result, false
}

func (p *publisher) isDetached() bool {
	select {
	case <-p.detached:
		return true
	default:
		return false
	}
}
