package split

import (
	"fmt"
	"slices"
)

const maxMessages = 4

// The shards. A key is named by the shard that it belongs to after the split.
const (
	parent, staying = 0, 0
	child, moving   = 1, 1
)

// stage says how far the transaction of a message has come.
type stage uint8

const (
	unwritten stage = iota
	locked          // holds its table
	drawn           // has a number
	triggered       // has done the first of the trigger's two steps
	inserted
	committed
	rolledBack
)

type message struct {
	stage              stage
	key, shard, number uint8
	holdsParent        bool
	holdsGate          bool
	sawSplit           bool // the trigger has read the new shard count
	moved              bool // by the split, which has not committed yet
	sent               bool
}

type cursor struct {
	position  uint8
	unsettled [2*maxMessages + 1]bool // by number; a forwarded message draws two
}

// phase says what the split does next.
type phase uint8

const (
	installing phase = iota
	starting
	catchingUp // its transaction is open from here on
	movingBatch
	movingRest // it holds the gate from here on
	settingSequence
	copyingCursor
	committing
	done // the new shard count is visible
	abandoned
)

type state struct {
	messages             [maxMessages]message // those of a key are in their order
	tails                [2]uint8
	cursors              [2]cursor
	phase                phase
	watermark, batchTail uint8
	final                uint8 // no row can still appear up to this number, in either shard
}

func (s *state) splitting() bool  { return s.phase >= catchingUp && s.phase <= committing }
func (s *state) gateClosed() bool { return s.phase >= movingRest && s.phase <= committing }

func (s *state) has(test func(message) bool) bool { return slices.ContainsFunc(s.messages[:], test) }

func (m message) open() bool   { return m.stage >= locked && m.stage <= inserted }
func (m message) unsent() bool { return m.stage == committed && !m.sent }

// The promises, as they are reported when broken.
const (
	repeated  = "a message was sent twice"
	lost      = "an unsent message counts as sent"
	overtaken = "a message has overtaken an earlier one of its key"
	misplaced = "a message is not in the shard of its key"
	reused    = "two rows of a shard have the same number"
	stuck     = "the split or a message can no longer finish"
)

// check returns a promise that the state breaks, or nothing.
func (s *state) check() string {
	for i, m := range s.messages {
		if m.stage != committed {
			continue
		}
		home := uint8(parent)
		if s.phase == done {
			home = m.key
		}
		if m.shard != home {
			return misplaced
		}
		if c := s.cursors[m.shard]; !m.sent && m.number <= c.position && !c.unsettled[m.number] {
			return lost
		}
		for _, earlier := range s.messages[:i] {
			if earlier.stage == committed && earlier.shard == m.shard && earlier.number == m.number {
				return reused
			}
			if earlier.key == m.key && earlier.unsent() && m.sent {
				return overtaken
			}
		}
	}
	return ""
}

// finished reports whether the split has ended, and the relays have nothing left to do.
func (s *state) finished() bool {
	for shard, c := range s.cursors {
		if c != (cursor{position: s.tails[shard]}) {
			return false
		}
	}
	return s.phase >= done && !s.has(message.open) && !s.has(message.unsent)
}

// describe lists a shard's tail, its cursor and its committed rows.
func (s *state) describe(shard uint8) string {
	var unsettled []int
	for number, is := range s.cursors[shard].unsettled {
		if is {
			unsettled = append(unsettled, number)
		}
	}
	text := fmt.Sprintf("tail %d, cursor %d %v", s.tails[shard], s.cursors[shard].position, unsettled)
	for i, m := range s.messages {
		if m.stage == committed && m.shard == shard {
			text += fmt.Sprintf(", message %d at %d", i+1, m.number)
		}
	}
	return text
}
