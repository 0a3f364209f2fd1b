package consume

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/outbox"
)

// Gate stops messages from reaching the handler while something that the handler needs is
// unavailable, such as its database. The handler reports this with an error of class
// outbox.ClassUnavailable. The message then waits in the gate, and so do all others. This
// counts no delivery.
//
// The gate opens again once the error's Probe succeeds (see inbox.Prober). If the error has no
// Probe, the gate lets a single message through from time to time, until the handler works
// again.
type Gate struct {
	// stopping ends with the stop.
	stopping context.Context
	log      Log
	watchers sync.WaitGroup // goroutines of the outage

	mu      sync.Mutex
	outage  *outage // nil while the gate is open
	handled int     // how many messages were handled
}

// outage is a time in which the gate is closed.
type outage struct {
	beganAt time.Time
	cause   error         // the latest error; the gate's mutex guards it
	ended   chan struct{} // closed at the end of the outage
	// A message goes to the handler after it has received from admitHeld. If no message waits
	// in the gate, the consumer takes messages from the broker after it has received from
	// admitNew.
	admitHeld, admitNew chan struct{}
	result              chan result // result of the message that was let through
}

type result int

const (
	handlerWorks result = iota
	handlerUnavailable
	handlerNotCalled
)

// Visit holds what the gate remembers about one message. The zero value is ready to use.
type Visit struct {
	trial          *outage         // set while only this message is let through
	wasUnavailable bool            // the handler was unavailable for this message
	handledBefore  int             // value of Gate.handled at that time
	wait           backoff.Backoff // pauses between tries, if other messages are handled meanwhile
}

const (
	// longestProbe is the longest pause between two checks whether the handler works again.
	longestProbe = 5 * time.Second
	// probeTimeout limits one such check.
	probeTimeout = 10 * time.Second
	// remindEvery is how often the log says that an outage still lasts.
	remindEvery = time.Minute
)

// NewGate returns an open gate. ctx must end with the stop of the consumer.
func NewGate(ctx context.Context, log Log) *Gate { return &Gate{stopping: ctx, log: log} }

// Enter waits until the handler may be called for a message. It returns false if the consumer
// stops, or if done is closed, before that. If it returns true, call Leave or Skip.
func (g *Gate) Enter(v *Visit, done <-chan struct{}) bool {
	for {
		o := g.currentOutage()
		if o == nil {
			return true
		}
		select {
		case <-o.ended:
		case <-o.admitHeld:
			v.trial = o
			return true
		case <-done:
			return false
		case <-g.stopping.Done():
			return false
		}
	}
}

// Leave reports the handler's error for a message. If spared is true, the message must be
// handled again after the pause, and this try does not count. A snooze is always spared.
//
// If the handler is unavailable, the message is not at fault. There is one exception: the try
// counts if the error is a time-out (outbox.IsTimeout), the handler was unavailable for this
// message before, and other messages were handled since then.
func (g *Gate) Leave(v *Visit, err error) (pause time.Duration, spared bool) {
	unavailable, tried := isUnavailable(err), v.trial != nil
	if unavailable {
		g.reportTrial(v, handlerUnavailable)
	} else {
		g.reportTrial(v, handlerWorks)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	// A handler may have begun before the outage. If it succeeds now, this does not prove that
	// other messages can be handled.
	if err == nil && (g.outage == nil || tried) {
		g.handled++
	}
	if !unavailable {
		pause = outbox.SnoozeDelay(err)
		return pause, pause > 0
	}
	othersPass := v.wasUnavailable && g.handled > v.handledBefore
	v.wasUnavailable, v.handledBefore = true, g.handled
	if othersPass && outbox.IsTimeout(err) {
		return 0, false
	}
	g.close(err)
	if othersPass { // otherwise this message would close the gate for the others again and again
		v.wait.Most = remindEvery
		return v.wait.Next(), true
	}
	return 0, true
}

// Skip reports that the handler was not called after Enter.
func (g *Gate) Skip(v *Visit) { g.reportTrial(v, handlerNotCalled) }

// Call calls the handler for one message. While something that the handler needs is
// unavailable, it waits and calls the handler again. It returns called false if the consumer
// stopped, or done was closed, before the handler could work. The message must then go back to
// the broker.
func (g *Gate) Call(done <-chan struct{}, handle func() error) (called bool, err error) {
	for v := (Visit{}); g.Enter(&v, done); {
		err := handle()
		pause, spared := g.Leave(&v, err)
		if !spared {
			return true, err
		}
		if !g.sleep(pause, done) {
			break
		}
	}
	return false, nil
}

// sleep waits for the pause. It returns false if the consumer has stopped, or done is closed.
func (g *Gate) sleep(pause time.Duration, done <-chan struct{}) bool {
	if pause > 0 { // backoff.Pause says why a pause of no length gets no timer
		select {
		case <-time.After(pause):
		case <-done:
		case <-g.stopping.Done():
		}
	}
	select {
	case <-done:
		return false
	default:
		return g.stopping.Err() == nil
	}
}

// Await waits until the consumer may take messages from the broker. It returns false after the
// stop.
func (g *Gate) Await() bool {
	for g.stopping.Err() == nil {
		o := g.currentOutage()
		if o == nil {
			return true
		}
		select {
		case <-o.ended:
		case <-o.admitNew:
			return true
		case <-g.stopping.Done():
		}
	}
	return false
}

// Wait waits until the gate's goroutines have ended. Call it after the stop, when no handler
// runs.
func (g *Gate) Wait() { g.watchers.Wait() }

func isUnavailable(err error) bool {
	// This is not outbox.ClassOf, since a time-out without a class is the handler's own error.
	e, ok := errors.AsType[*outbox.Error](err)
	return ok && e.Class == outbox.ClassUnavailable
}

func (g *Gate) currentOutage() *outage {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.outage
}

func (g *Gate) reportTrial(v *Visit, r result) {
	if v.trial != nil {
		v.trial.result <- r
		v.trial = nil
	}
}

// close begins an outage, or notes a new cause if there is one. The caller holds the gate's
// mutex.
func (g *Gate) close(cause error) {
	if g.outage != nil {
		g.outage.cause = cause
		return
	}
	if g.stopping.Err() != nil {
		return
	}
	o := &outage{
		beganAt: time.Now(), cause: cause, ended: make(chan struct{}),
		admitHeld: make(chan struct{}), admitNew: make(chan struct{}), result: make(chan result, 1),
	}
	g.outage = o
	g.log.Trouble("a system that the handler needs is unavailable; messages wait, and no delivery is counted", cause)
	g.watchers.Go(func() { g.openWhenHandlerWorks(o) })
	g.watchers.Go(func() { g.remind(o) })
}

// openWhenHandlerWorks opens the gate once the handler works again.
func (g *Gate) openWhenHandlerWorks(o *outage) {
	for wait := (backoff.Backoff{Most: longestProbe}); wait.Sleep(g.stopping); {
		if !g.checkHandler(o) {
			continue
		}
		g.mu.Lock()
		g.outage = nil
		g.mu.Unlock()
		close(o.ended)
		g.log.InfoContext(g.log.work, "the system that the handler needs is available again; messages are handled again", "after", time.Since(o.beganAt).Round(time.Millisecond))
		return
	}
}

func (g *Gate) remind(o *outage) {
	again := time.NewTicker(remindEvery)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			g.mu.Lock()
			cause := o.cause
			g.mu.Unlock()
			g.log.Trouble("a system that the handler needs is still unavailable; messages wait", cause, "for", time.Since(o.beganAt).Round(time.Second))
		case <-o.ended:
			return
		case <-g.stopping.Done():
			return
		}
	}
}

// checkHandler checks whether the handler works again.
func (g *Gate) checkHandler(o *outage) bool {
	g.mu.Lock()
	cause := o.cause
	g.mu.Unlock()
	if prober, ok := errors.AsType[inbox.Prober](cause); ok {
		ctx, cancel := context.WithTimeout(g.stopping, probeTimeout)
		defer cancel()
		return prober.Probe(ctx) == nil
	}
	for {
		select {
		case o.admitHeld <- struct{}{}: // a message that waits in the gate goes first
		default:
			select {
			case o.admitHeld <- struct{}{}:
			case o.admitNew <- struct{}{}:
				continue
			case <-g.stopping.Done():
				return false
			}
		}
		select {
		case r := <-o.result:
			if r != handlerNotCalled {
				return r == handlerWorks
			}
		case <-g.stopping.Done():
			return false
		}
	}
}
