// Package yield decides when a relay that cannot send leaves its work to other relays, and when it
// takes it back. Relays of one database use it for each route. A fleet uses it for its databases.
//
// Each relay tells the others its State. A relay yields only to one in a better state. So if no
// relay can send, the work stays where it is.
package yield

import "slices"

// State says how well a relay can send. Relays store it, so all versions must use the same texts.
type State string

const (
	// Unknown means that the relay has not looked. It looks when another relay needs help.
	Unknown State = ""
	// Unreachable means that the check of the destination fails.
	Unreachable State = "unreachable"
	// Stuck means that all destinations are unavailable, although the check has not failed.
	Stuck State = "stuck"
	// Troubled means that the check passes, but a destination is unavailable or a shard fails.
	Troubled State = "troubled"
	// Sends means that the check passes, and nothing is wrong.
	Sends State = "sends"
)

// worstFirst orders the states for Worst.
var worstFirst = []State{Unreachable, Stuck, Unknown, Troubled, Sends}

// helps reports whether a relay in this state is likely to send what one in the state own cannot. A
// relay whose check passes yields only to one without any trouble: their troubles may be the same.
func (s State) helps(own State) bool {
	return s == Sends || own == Unreachable && (s == Troubled || s == Stuck)
}

// Peer is another relay that is set up for the same work.
type Peer struct {
	State State
	// Yielded means that it takes none of this work at present.
	Yielded bool
}

// needsAnswer reports whether the peer's next step depends on the states of the others.
func (p Peer) needsAnswer() bool { return p.State == Stuck || p.State == Unreachable && !p.Yielded }

func (p Peer) works() bool { return !p.Yielded }

// Worst returns the view in the worst state. There must be at least one.
func Worst(views []View) View {
	rank := func(v View) int {
		if v.failing {
			return slices.Index(worstFirst, v.State) - len(worstFirst)
		}
		return slices.Index(worstFirst, v.State)
	}
	worst := slices.MinFunc(views, func(a, b View) int { return rank(a) - rank(b) })
	worst.untested = slices.ContainsFunc(views, func(v View) bool { return v.untested })
	return worst
}
