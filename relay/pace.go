package relay

import (
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// paced reports whether the next call must wait for the destination's pace. The destination then
// gets its next turn in time.
func (d *destination) paced(now time.Time) bool {
	wait := d.pace.Wait(now)
	if wait > 0 && !d.wakeAt.After(now) {
		d.wakeAt = now.Add(wait)
		time.AfterFunc(wait, d.wake)
	}
	return wait > 0
}

// adaptPace tells the pace how a call with one message has ended. A probe that is refused lowers
// nothing: it belongs to the refusal that has opened the breaker.
func (d *destination) adaptPace(c *call, results []outbox.Result, now time.Time) {
	if !d.r.rules.each {
		return
	}
	switch err := results[0].Err; {
	case contract.IsThrottled(err) && c.probe == nil:
		d.pace.Refused(c.round, now)
	case err == nil:
		d.pace.Accepted(now)
	}
}
