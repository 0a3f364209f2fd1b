package coverage

import (
	"context"

	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// A route has dropped a message if it lost the topic before it had sent it. The message has then failed
// with waits.TopicDropped, is scheduled, or is owed and unrouted. This file says what the other routes have
// done with it. In doubt, none has sent it.

// Fate is what has become of a dropped message.
type Fate int

// The fates. If routes differ, the highest one applies.
const (
	NotDropped Fate = iota
	Unsent          // no route has sent it, and none will without an operator
	Waiting         // a route that takes the topic has yet to send it
	SentElsewhere
)

// Parked is a row of a route's parked messages.
type Parked struct {
	Seq     int64
	Topic   string // may be empty unless it has failed
	State   outbox.State
	Dropped bool // it has failed with waits.TopicDropped
	Replay  bool
	Deleted bool // it has failed or is scheduled, and its message table no longer has it
}

// Verdict is the fate of one message.
type Verdict struct {
	Fate Fate
	// Route has sent the message or has it waiting. For Unsent, it is a route that can replay it, or empty.
	Route string
	// DroppedBy says whether the route that was asked about has dropped it.
	DroppedBy bool
}

// Fates judges the messages in a range of a shard. It reads the parked messages of each route that has
// their topics at most once, and after the cursors: a message that was settled then and has no row now
// was sent.
type Fates struct {
	shard   *Shard
	reader  Reader
	in      Range
	parked  map[*Cursor]map[int64]Parked
	byTopic map[string][]witness
}

// witness is what one route's record says about a topic.
type witness struct {
	cursor  *Cursor
	states  States
	leftOut Set  // by start: now
	takes   bool // in some subscription
	keeps   bool // in the latest one
	counts  bool // its outcomes do
}

// Fates returns a judge for these numbers.
func (s *Shard) Fates(r Reader, in Range) *Fates {
	return &Fates{shard: s, reader: r, in: in, parked: map[*Cursor]map[int64]Parked{}, byTopic: map[string][]witness{}}
}

// LostTopics reports whether the route may have dropped messages that are still stored.
func (c *Cursor) LostTopics() bool { return c.record.Owed != nil || c.Former() != nil }

// LeftOut returns the numbers that the route would have sent without start: now.
func (c *Cursor) LeftOut(topic string) Set {
	if !c.Takes(topic) {
		return nil
	}
	return c.record.StartNow.of(topic)
}

// keeps reports whether the route's latest subscription has the topic.
func (c *Cursor) keeps(topic string) bool {
	if all := c.record.Subscriptions; len(all) > 0 {
		return topics.Match(all[len(all)-1].Topics, topic)
	}
	return topics.Match(c.Topics, topic)
}

func (f *Fates) witnesses(topic string) []witness {
	all, known := f.byTopic[topic]
	if known {
		return all
	}
	for _, c := range f.shard.Cursors {
		w := witness{cursor: c, states: c.States(topic), leftOut: c.LeftOut(topic), takes: c.Takes(topic), keeps: c.keeps(topic)}
		w.counts = !c.Unserved && f.shard.outcomesCount(c, topic)
		if w.takes || w.states.Listed() != nil || f.parked[c] != nil {
			all = append(all, w)
		}
	}
	f.byTopic[topic] = all
	return all
}

func (f *Fates) rowsOf(ctx context.Context, c *Cursor) (map[int64]Parked, error) {
	if rows, known := f.parked[c]; known {
		return rows, nil
	}
	rows := map[int64]Parked{}
	if err := f.reader.Parked(ctx, c.Shard, c.Route, f.in, func(p Parked) { rows[p.Seq] = p }); err != nil {
		return nil, err
	}
	f.parked[c] = rows
	return rows, nil
}

// Of returns the fate of a message, for somebody who looks at it on the route.
func (f *Fates) Of(ctx context.Context, route string, seq int64, topic string) (Verdict, error) {
	v := Verdict{Fate: Unsent}
	var dropped, deleted bool
	for _, w := range f.witnesses(topic) {
		rows, err := f.rowsOf(ctx, w.cursor)
		if err != nil {
			return Verdict{}, err
		}
		row := rows[seq]
		if f.hasDropped(w, row, seq, topic) {
			dropped, deleted = true, deleted || row.Deleted
			v.DroppedBy = v.DroppedBy || w.cursor.Route == route
		}
		fate := w.fate(row, seq)
		if fate > v.Fate || (fate == v.Fate && v.Route == "") {
			v.Fate, v.Route = fate, w.cursor.Route
		}
	}
	switch {
	case !dropped:
		return Verdict{}, nil
	case deleted: // a route may have begun after that, and never seen it
		v.Fate, v.Route = Unsent, ""
	}
	return v, nil
}

// hasDropped takes the zero row for a message that is not parked.
func (f *Fates) hasDropped(w witness, row Parked, seq int64, topic string) bool {
	switch {
	case row.Dropped:
		return true
	case w.takes:
		return false
	case row.State != "":
		return row.State == outbox.StateScheduled
	}
	return w.states.At(seq) == Skipped && !f.shard.record.Discarded.of(topic).Has(seq)
}

// fate returns what the route does for the message: Unsent if it can replay it, and NotDropped if nothing.
func (w witness) fate(row Parked, seq int64) Fate {
	state := w.states.At(seq)
	switch {
	case !w.counts:
		return NotDropped
	case row.Replay, row.State == "" && state == Sent:
		return SentElsewhere
	case !w.keeps:
		return NotDropped
	}
	switch row.State {
	case outbox.StatePending, outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled:
		return Waiting
	case "":
		if state == Pending {
			return Waiting
		}
		if state == Skipped || w.leftOut.Has(seq) {
			return Unsent
		}
	}
	return NotDropped
}

// EachDropped judges those of the route's first limit failed messages that it has dropped. complete is
// false if it may have more.
func (s *Shard) EachDropped(ctx context.Context, r Reader, c *Cursor, limit int, each func(Verdict)) (complete bool, err error) {
	failed, in, rows := 0, Range{End, 0}, map[int64]Parked{}
	err = r.Failed(ctx, s.Number, c.Route, limit, func(p Parked) {
		failed++
		if p.Dropped {
			rows[p.Seq], in = p, Range{min(in[0], p.Seq), max(in[1], p.Seq)}
		}
	})
	if err != nil {
		return false, err
	}
	fates := s.Fates(r, in)
	fates.parked[c] = rows
	for seq, p := range rows {
		v, err := fates.Of(ctx, c.Route, seq, p.Topic)
		if err != nil {
			return false, err
		}
		each(v)
	}
	return failed < limit, nil
}

// Heir names a route that takes the topic now and sends it, or none.
func (s *Shard) Heir(topic string) string {
	for _, c := range s.counted {
		if !c.Unserved && c.keeps(topic) && s.outcomesCount(c, topic) {
			return c.Route
		}
	}
	return ""
}

// droppedAmong returns those of the topic's sorted numbers that some route has dropped.
func droppedAmong(ctx context.Context, r Reader, shard int, topic string, seqs []int64) (dropped []int64, err error) {
	if len(seqs) == 0 {
		return nil, nil
	}
	s, err := ReadShard(ctx, r, shard)
	if err != nil {
		return nil, err
	}
	fates := s.Fates(r, Range{seqs[0], seqs[len(seqs)-1]})
	for _, seq := range seqs {
		v, err := fates.Of(ctx, "", seq, topic)
		if err != nil {
			return nil, err
		}
		if v.Fate != NotDropped {
			dropped = append(dropped, seq)
		}
	}
	return dropped, nil
}
