// Package consume holds what the brokers' consumers share. Lanes handles messages in the order
// of their keys. Gate stops messages while something that the handler needs is unavailable.
// Acks acknowledges handled messages. Session connects these for brokers that give a message to a
// consumer for a limited time, and Heartbeat extends that time. Check checks the settings.
package consume

import (
	"context"
	"sync"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/outbox"
)

// Delivery is a message that a broker has delivered to this consumer. Only one of its methods
// is called at a time.
type Delivery interface {
	// Message decodes the message. A message that cannot be decoded becomes a dead letter.
	Message() (outbox.Message, error)
	// Begin is called before each try. count is the number of tries, including this one. If
	// ours is false, the message no longer belongs to this consumer, and Lanes drops it. After
	// an error, Lanes tries it again a little later.
	Begin(count int) (ours bool, err error)
	// Bury adds the message to the dead letters, together with the error. If this fails, Lanes
	// calls Bury again later. It does not call the handler again.
	Bury(why error) error
	// End is called after each try for which Begin returned true.
	End(Outcome)
	// Attrs returns attributes that identify the message in the log.
	Attrs() []any
}

// Outcome says how a try ended.
type Outcome int

const (
	// Done means that the message was handled or is in the dead letters. It must be
	// acknowledged.
	Done Outcome = iota
	// Failed means that the message will be tried again.
	Failed
	// Spared means that something that the handler needs is unavailable, or that it has snoozed
	// the message. The message will be tried again, and this try does not count.
	Spared
)

// Config says how messages are handled.
type Config struct {
	Handle inbox.Handler
	// Handlers is the largest number of messages that are handled at the same time.
	Handlers int
	// MaxDeliveries is how often a message is handled before it becomes a dead letter. After a
	// permanent error it becomes one at once.
	MaxDeliveries int
	Retry         Retry
	Log           Log
}

// Lanes handles messages. The messages of a key are in one lane. They are handled one after the
// other, in the order in which they were added. They wait while the first one is to be tried
// again. Lanes take turns.
type Lanes struct {
	cfg Config
	// work is the context of handlers, which continue after a stop. stopping ends with the
	// stop.
	work, stopping context.Context
	running        sync.WaitGroup // running workers
	gate           *Gate

	mu      sync.Mutex
	byKey   map[any]*lane         // by key
	ready   []*lane               // lanes whose first message can be handled; the oldest first
	paused  map[*lane]*time.Timer // timers of lanes whose first message waits for another try
	workers int
}

// lane holds the messages of one key. It is never empty.
type lane struct {
	key     any
	waiting []*job
}

type job struct {
	Delivery
	tries         int             // how often the message was handled
	deadErr       error           // why the message is a dead letter, or nil
	brokerBackoff backoff.Backoff // pauses after errors of the broker
	visit         Visit
}

// NewLanes returns Lanes that handle messages until ctx ends.
func NewLanes(ctx context.Context, cfg Config) *Lanes {
	cfg.Handle = inbox.Recover(cfg.Handle)
	return &Lanes{
		cfg: cfg, work: context.WithoutCancel(ctx), stopping: ctx, gate: NewGate(ctx, cfg.Log),
		byKey: map[any]*lane{}, paused: map[*lane]*time.Timer{},
	}
}

// Add adds a message to the lane of its key. If key is nil or "", the message waits for no
// other. count is how often the message was handled before.
func (l *Lanes) Add(key any, d Delivery, count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	j := &job{Delivery: d, tries: count}
	in := l.byKey[key]
	if in != nil {
		in.waiting = append(in.waiting, j)
		return
	}
	in = &lane{key, []*job{j}}
	if key != nil && key != "" {
		l.byKey[key] = in
	}
	l.makeReady(in)
}

// Await waits until the consumer may take messages from the broker. It must take none while
// something that the handler needs is unavailable. Await returns false after the stop.
func (l *Lanes) Await() bool { return l.gate.Await() }

// Wait waits until no handler runs. Call it after the stop and after the last Add.
func (l *Lanes) Wait() {
	l.mu.Lock()
	for _, timer := range l.paused {
		timer.Stop()
	}
	l.mu.Unlock()
	l.running.Wait()
	l.gate.Wait()
}

// makeReady puts a lane at the end of the ready ones, and starts a worker if one is free. The
// caller holds the mutex. Wait holds it too while it stops the timers. So no worker starts after
// that.
func (l *Lanes) makeReady(in *lane) {
	if l.stopping.Err() != nil {
		return
	}
	l.ready = append(l.ready, in)
	if l.workers < l.cfg.Handlers {
		l.workers++
		l.running.Go(l.worker)
	}
}

// worker handles messages as long as a lane is ready.
func (l *Lanes) worker() {
	for in, first := l.next(); in != nil; in, first = l.next() {
		done, pause := l.try(first)
		l.finishTry(in, done, pause)
	}
}

func (l *Lanes) next() (in *lane, first *job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ready) == 0 || l.stopping.Err() != nil {
		l.workers--
		return nil, nil
	}
	in = l.ready[0]
	l.ready[0] = nil
	l.ready = l.ready[1:]
	return in, in.waiting[0]
}

// finishTry returns a lane after a try. If the first message is done, finishTry removes it.
// Otherwise the message is tried again after the pause.
func (l *Lanes) finishTry(in *lane, done bool, pause time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !done && pause == 0 {
		l.makeReady(in)
		return
	}
	if !done {
		l.paused[in] = time.AfterFunc(pause, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			delete(l.paused, in)
			l.makeReady(in)
		})
		return
	}
	in.waiting[0] = nil
	if in.waiting = in.waiting[1:]; len(in.waiting) > 0 {
		l.makeReady(in)
	} else {
		delete(l.byKey, in.key)
	}
}

// Retry says how long a failed message waits before it is handled again. The first pause is
// Initial. Each further pause is four times as long, up to Max.
type Retry struct{ Initial, Max time.Duration }

const retryFactor = 4

// Delay returns the pause after the message was handled count times. A negative Initial is
// returned unchanged.
func (r Retry) Delay(count int) time.Duration {
	delay := r.Initial
	for ; count > 1 && delay > 0; count-- {
		if delay *= retryFactor; delay >= r.Max {
			return r.Max
		}
	}
	return delay
}

// try handles a message once. If the message is not done, it must be tried again after the
// pause.
func (l *Lanes) try(j *job) (done bool, pause time.Duration) {
	m := l.decode(j)
	if j.deadErr != nil {
		return l.tryToBury(j)
	}
	if !l.gate.Enter(&j.visit, nil) {
		return false, 0
	}
	if ours, pause := l.begin(j, j.tries+1); !ours {
		l.gate.Skip(&j.visit)
		return pause == 0, pause
	}
	err := l.cfg.Handle(l.work, m)
	if pause, spared := l.gate.Leave(&j.visit, err); spared {
		j.End(Spared)
		return false, pause
	}
	j.tries++
	if err == nil {
		j.End(Done)
		return true, 0
	}
	attrs := append(j.Attrs(), "deliveries", j.tries)
	if j.tries < l.cfg.MaxDeliveries && outbox.ClassOf(err) != outbox.ClassPermanent {
		l.cfg.Log.Failure("handler failed; the message is redelivered", m, err, attrs...)
		j.End(Failed)
		return false, l.cfg.Retry.Delay(j.tries)
	}
	l.cfg.Log.Failure("handler failed; the message goes to the dead letters", m, err, attrs...)
	j.deadErr = err
	return l.bury(j)
}

// decode decodes the message. If that fails, it marks the message as a dead letter.
func (l *Lanes) decode(j *job) (m outbox.Message) {
	if j.deadErr == nil {
		if m, j.deadErr = j.Message(); j.deadErr != nil {
			l.cfg.Log.ErrorContext(l.work, "message cannot be decoded; it goes to the dead letters", append(j.Attrs(), "error", j.deadErr, "fix", "check the format that its producer sends")...)
		}
	}
	return m
}

// begin reports whether the message still belongs to this consumer. If the broker does not say,
// the message must be tried again after the pause.
func (l *Lanes) begin(j *job, count int) (ours bool, pause time.Duration) {
	ours, err := j.Begin(count)
	if err != nil {
		l.cfg.Log.Trouble("cannot claim a message to handle it again", err, j.Attrs()...)
		return false, j.brokerBackoff.Next()
	}
	return ours, 0
}

func (l *Lanes) tryToBury(j *job) (done bool, pause time.Duration) {
	if ours, pause := l.begin(j, j.tries); !ours {
		return pause == 0, pause
	}
	return l.bury(j)
}

func (l *Lanes) bury(j *job) (done bool, pause time.Duration) {
	if err := j.Bury(j.deadErr); err != nil {
		if outbox.ClassOf(err) == outbox.ClassPermanent {
			err = outbox.Refused(err) // the message stays, so somebody must change a setting
		}
		l.cfg.Log.Trouble("cannot move a message to the dead letters; trying again", err, j.Attrs()...)
		j.End(Failed)
		return false, j.brokerBackoff.Next()
	}
	j.End(Done)
	return true, 0
}
