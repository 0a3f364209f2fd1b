package yield

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// patience is how long another relay must be able to help while this one goes on failing. Relays
	// do not see the begin and the end of an outage at the same moment, and a state takes some seconds
	// to reach the others. A relay that has never reached its destination waits less.
	patience         = 10 * time.Second
	newcomerPatience = 3 * time.Second
	// Only a message can show that a Stuck relay works again. So it takes its work back after
	// firstTry. The wait doubles with each failed try, up to lastTry.
	firstTry = 30 * time.Second
	lastTry  = 5 * time.Minute
	// onTrial is how long it is not ready afterwards, unless a message gets through.
	onTrial = time.Minute
)

// Choice decides whether a relay yields. The zero value has not. It is safe for concurrent use.
type Choice struct {
	mu          sync.Mutex
	yielded     bool
	changed     time.Time     // when it last yielded or came back
	unreachable bool          // its check has failed since it yielded
	helpSince   time.Time     // since when it fails while another relay could help; zero: it does not
	wait        time.Duration // from the last yield to the next try
	tryAt       time.Time
	err         string // why it has yielded
	problem     string
	blamed      []*Health // whose failures made it yield
}

// Step decides, and logs a change. mended means that the relay comes back because its check passes again.
func (c *Choice) Step(own View, peers []Peer, log *slog.Logger) (yielded, mended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	helped := slices.ContainsFunc(peers, func(p Peer) bool { return p.works() && p.State.helps(own.State) })
	switch {
	case !own.failing || !helped:
		c.helpSince = time.Time{}
	case c.helpSince.IsZero() || own.sentAt.After(c.helpSince):
		c.helpSince = now
	}
	switch {
	case !c.yielded:
		if c.shouldYield(own, now) {
			c.yield(own, now)
			log.Warn("this relay cannot send, and leaves its work to other relays", "error", own.err,
				"fix", "check this relay's network and credentials; it resumes automatically")
		}
	case !slices.ContainsFunc(peers, Peer.works):
		c.tryAt = now
		c.comeBack(now, log, "no other relay is left")
	case own.State == Unreachable:
		c.unreachable, c.err = true, own.err
	case c.unreachable || own.State != Stuck:
		mended, c.tryAt = true, now
		c.comeBack(now, log, "the destination answers again")
	case !helped:
		if !slices.ContainsFunc(peers, func(p Peer) bool { return p.State == Stuck || p.State == Troubled }) {
			c.tryAt = now // the others have not failed on its messages
		}
		c.comeBack(now, log, "no other relay can send")
	case !now.Before(c.tryAt):
		c.comeBack(now, log, "the next probe is due")
	}
	if !c.yielded && now.Sub(c.changed) >= onTrial {
		c.endBlame()
	}
	c.problem = c.describe(own, peers, now)
	return c.yielded, mended
}

// shouldYield wants a failure that came after the help was there. A Stuck relay that came back early, because
// the others fail too, stays until its next try was due. So one message that all relays fail on moves ever more rarely.
func (c *Choice) shouldYield(own View, now time.Time) bool {
	wait := patience
	if own.untested {
		wait = newcomerPatience
	}
	return !c.helpSince.IsZero() && own.failedAt.Sub(c.helpSince) >= wait && own.failedAt.After(c.changed) &&
		(own.State == Unreachable || !now.Before(c.tryAt))
}

func (c *Choice) yield(own View, now time.Time) {
	if c.wait = min(2*c.wait, lastTry); c.wait == 0 || now.Sub(c.changed) > lastTry {
		c.wait = firstTry
	}
	c.yielded, c.changed, c.tryAt = true, now, now.Add(c.wait)
	c.unreachable, c.err = own.State == Unreachable, own.err
	own.health.blame(true)
	if !slices.Contains(c.blamed, own.health) {
		c.blamed = append(c.blamed, own.health)
	}
}

// endBlame lets present facts decide again. A relay that gets no message would otherwise stay Stuck.
func (c *Choice) endBlame() {
	for _, h := range c.blamed {
		h.blame(false)
	}
	c.blamed = nil
}

func (c *Choice) comeBack(now time.Time, log *slog.Logger, why string) {
	c.yielded, c.changed = false, now
	log.Info("this relay resumes its work", "reason", why)
}

func (c *Choice) describe(own View, peers []Peer, now time.Time) string {
	mayDoBetter := func(p Peer) bool { return p.works() && p.State != Unreachable }
	switch {
	case c.yielded:
		return "this relay cannot send, and leaves its work to other relays: " + c.err
	case own.failing && now.Sub(c.changed) < onTrial:
		return "this relay has taken its work back, and has sent nothing since: " + c.err
	case own.untested && slices.ContainsFunc(peers, mayDoBetter):
		return strings.TrimSuffix("this relay has not reached its destination yet: "+own.err, ": ")
	}
	return ""
}

// Status is the result of the last step.
type Status struct {
	Yielded bool
	Since   time.Time // when it has yielded
	// Problem says why the relay must not replace another one. It is empty if it may.
	Problem string
}

// Status returns the result of the last step.
func (c *Choice) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Status{Yielded: c.yielded, Since: c.changed, Problem: c.problem}
}

// Yielded reports whether the relay has yielded at the last step.
func (c *Choice) Yielded() bool { return c.Status().Yielded }
