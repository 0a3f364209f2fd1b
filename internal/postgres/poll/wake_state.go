package poll

import "time"

// wakeState says when the watch polls next. It follows from the facts in wake, and is never stored.
//
//	state     holds while                                          the next poll comes
//	busy      the last message is at most 1.6 s old                after 2 to 25 ms
//	silent    it is older                                          after a pause that grows to 250 ms
//	asleep    it is older, the next commit notifies a listener     after a second, to look for parked messages
//	          that works, and no lease expects anything else
//	notified  a notification has come since the last poll began    at once
//
// The events:
//
//	busy → silent      1.6 s pass. The watch starts a listener, and arms the tables: the next commit notifies.
//	silent → asleep    The listener hears the test notification of the arming, and a poll confirms it.
//	asleep → silent    The listener fails or is tested again, or a lease expects a missing or parked message.
//	any → notified     The listener hears a commit, or any relay's arming.
//	any → busy         A poll finds a message, a timer fires, or a parked message comes due.
//
// A notification only brings the next poll forward, so a lost one loses no message. The watch never falls asleep while
// a stream is live, with a small pool, or with the intervals of Config. MaxPollInterval limits every pause.
type wakeState int

const (
	busy wakeState = iota
	silent
	asleep
	notified
)

// state returns the watch's present state. The caller holds mu.
func (w *watch) state() wakeState {
	switch l := w.wake.listener; {
	case l != nil && l.lastHeard().After(w.lastResult.began):
		return notified
	case !w.pauses.growing():
		return busy
	case l != nil && l.works() && w.wake.commitNotifies && w.nothingExpected():
		return asleep
	default:
		return silent
	}
}

// soonestPoll returns when the next poll is due without a stream. The caller holds mu.
func (w *watch) soonestPoll() time.Time {
	switch w.state() {
	case notified:
		return w.lastPollEnd.Add(w.pauses.min)
	case asleep:
		untilLook := w.nextLookForParked.Add(-lookAhead).Sub(w.lastPollEnd)
		return w.lastPollEnd.Add(w.pauses.limit(untilLook))
	default:
		return w.lastPollEnd.Add(min(w.interval, w.pauses.longest()))
	}
}

// nothingExpected reports whether the last poll has given no waiting lease anything to do, and nothing is due soon.
// So it is false while a number is missing, whose transaction may not notify. The caller holds mu.
func (w *watch) nothingExpected() bool {
	for _, l := range w.waiting {
		if l.pollsBefore == w.polls || !l.expectsNothing() {
			return false
		}
	}
	return true
}
