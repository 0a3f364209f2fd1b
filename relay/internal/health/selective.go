package health

import "time"

const (
	// selectiveLifetime is how long one accepted message shows that refusals are no outage.
	selectiveLifetime = time.Minute
	// maxDistrust is how many doubted messages in a row must get through to end the doubt.
	maxDistrust = 4
)

// scout is the call that goes on probing after the breaker has closed, while the other calls work through the
// doubted messages from the oldest on. It stays at a position as long as messages get through there.
type scout struct {
	atRandom bool
	refused  bool // it waits for a result from the oldest messages
}

// Selective reports whether the destination seems to refuse a burst of messages and accept others. The
// messages that waited when this showed are doubted: they get only some of the calls, and their refusals
// do not open the breaker.
func (d *Destination) Selective() bool { return d.distrust > 0 }

// TriedDoubted records the result of a call with the oldest doubted messages. After a real outage, the
// first one ends the doubt. If one was refused, each later refusal brings the doubt back, because the backlog
// may have several bursts.
func (d *Destination) TriedDoubted(refused bool) {
	d.scout.refused = false
	switch {
	case refused && d.expectsRefusals():
		d.distrust = min(d.distrust+1, maxDistrust)
		d.sawBurst = true
	case !refused && d.Selective():
		d.distrust--
	}
}

// expectsRefusals reports whether the refusal of a doubted message is no sign of an outage.
func (d *Destination) expectsRefusals() bool { return d.Selective() || d.sawBurst }

// Scout returns where the scout takes its next message, and whether it may.
func (d *Destination) Scout() (at Position, ready bool) {
	at = Newest
	if d.scout.atRandom {
		at = Random
	}
	return at, d.Selective() && !d.scout.refused
}

// Scouted records the result of the scout.
func (d *Destination) Scouted(refused bool) {
	if refused {
		d.scout = scout{atRandom: !d.scout.atRandom, refused: true}
	}
}
