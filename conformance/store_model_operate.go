package conformance

import (
	"cmp"
	"slices"

	"pgregory.net/rapid"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/outbox"
)

// operateSome performs a random action of an operator on random messages. The lease does not
// know of it.
func (m *modelRun[Tx]) operateSome(t *rapid.T) {
	actions := []admin.Action{admin.Retry, admin.Release, admin.Discard, admin.Replay}
	action := rapid.SampledFrom(actions).Draw(t, "action")
	chosen := slices.DeleteFunc(slices.Concat(m.parked, m.sent), func(*modelMessage) bool { return !rapid.Bool().Draw(t, "this one") })
	// Replayed messages arrive in the order of their numbers, not in the order in which they were sent.
	slices.SortFunc(chosen, func(a, b *modelMessage) int { return cmp.Compare(a.seq, b.seq) })
	var seqs, want []int64
	for _, x := range chosen {
		seqs = append(seqs, x.seq)
		if m.change(x, action) {
			want = append(want, x.seq)
		}
	}
	changed := m.storeRig.operate(admin.Operation{Action: action, Route: m.route, Seqs: seqs})
	slices.Sort(changed)
	if !slices.Equal(changed, want) {
		m.t.Fatalf("%s of %v changed %v, want %v", action, seqs, changed, want)
	}
}

// change applies the action to the model. It returns false if the action does not apply to the
// message.
func (m *modelRun[Tx]) change(x *modelMessage, action admin.Action) bool {
	parked := slices.Contains(m.parked, x)
	switch {
	case action == admin.Discard && parked && x.state != outbox.StateDiscarded:
		x.state, x.due, x.changed = outbox.StateDiscarded, false, x.closes
	case action == admin.Release && parked && x.state == outbox.StateFailed && x.closing():
		x.changed = true
	case action == admin.Retry && parked && x.state != outbox.StateBlocked:
		if x.state != outbox.StateScheduled && x.state != outbox.StatePending {
			x.state = outbox.StateRetrying
		}
		x.due, x.changed, x.attempts = true, false, 0
	case action == admin.Replay && !parked:
		m.sent = without(m.sent, x)
		m.parked = append(m.parked, x)
		x.state, x.closes, x.changed, x.due, x.attempts, x.replay = outbox.StatePending, false, false, true, 0, true
	default:
		return false
	}
	return true
}
