package simulation

import "slices"

// shareAnswer gives all messages of a handler's batch one answer, because they commit together or not at all.
func shareAnswer(batch []request) {
	cause := slices.MaxFunc(batch, func(a, b request) int { return a.planned.severity() - b.planned.severity() })
	shared := cause.planned
	switch shared {
	case retryable, permanent, snoozed, panicked:
		shared = rolledBack
	}
	for i := range batch {
		r := &batch[i]
		r.planned, r.blameless, r.batch = shared, cause.blameless, len(batch)
	}
}

// severity says which of its messages' answers a batch gets.
func (a answer) severity() int {
	switch a {
	case accepted, long:
		return 0
	case lostAck: // it comes after the commit
		return 1
	case hang:
		return 3
	case crashed:
		return 4
	}
	return 2
}

// faultsMet counts the attempts that use up the faults of a message. A batch that is rolled back uses none, so
// that the relay has to find the message which has caused it.
func (d *delivery) faultsMet() (n int) {
	for _, a := range d.attempts {
		if a.isGiveUp() {
			continue
		}
		if a.batch == 0 || a.arrival > 0 || a.answer == crashed {
			n++
		}
	}
	return n
}
