package coverage

import (
	"context"
	"testing"

	"github.com/postrider/postrider/outbox"
)

// droppedFixture is a shard with the given cursors and parked rows.
type droppedFixture struct {
	Reader
	cursors []*Cursor
	rows    map[string][]Parked
	queries int // for parked rows
}

func (f *droppedFixture) Cursors(context.Context, int, []string) ([]*Cursor, error) {
	return f.cursors, nil
}

func (f *droppedFixture) Shard(context.Context, int) (ShardRow, error) { return ShardRow{}, nil }

func (f *droppedFixture) Parked(ctx context.Context, shard int, route string, _ Range, each func(Parked)) error {
	return f.Failed(ctx, shard, route, len(f.rows[route]), each)
}

func (f *droppedFixture) Failed(_ context.Context, _ int, route string, limit int, each func(Parked)) error {
	f.queries++
	for _, p := range f.rows[route][:min(limit, len(f.rows[route]))] {
		each(p)
	}
	return nil
}

// judge returns the verdicts on the first cursor's dropped messages.
func (f *droppedFixture) judge(t *testing.T, limit int) (all []Verdict, complete bool) {
	t.Helper()
	s, err := ReadShard(t.Context(), f, 0)
	if err == nil {
		complete, err = s.EachDropped(t.Context(), f, s.Cursors[0], limit, func(v Verdict) { all = append(all, v) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return all, complete
}

func droppedRow(seq int64) Parked {
	return Parked{Seq: seq, Topic: "sms", State: outbox.StateFailed, Dropped: true}
}

func TestFateOfADroppedMessage(t *testing.T) {
	const seq = 5
	for name, test := range map[string]struct {
		heir    Cursor
		row     Parked // on the heir
		deleted bool
		want    Verdict
	}{
		"sent":          {heir: Cursor{Pos: 9}, want: Verdict{Fate: SentElsewhere, Route: "heir"}},
		"sent again":    {heir: Cursor{Pos: 9}, row: Parked{State: outbox.StatePending, Replay: true}, want: Verdict{Fate: SentElsewhere, Route: "heir"}},
		"unread":        {heir: Cursor{Pos: 4}, want: Verdict{Fate: Waiting, Route: "heir"}},
		"in flight":     {heir: Cursor{Pos: 9, Unsettled: Set{{seq, seq}}}, want: Verdict{Fate: Waiting, Route: "heir"}},
		"retrying":      {heir: Cursor{Pos: 9}, row: Parked{State: outbox.StateRetrying}, want: Verdict{Fate: Waiting, Route: "heir"}},
		"start now":     {heir: Cursor{Pos: 9, Started: 7}, want: Verdict{Fate: Unsent, Route: "heir"}},
		"failed":        {heir: Cursor{Pos: 9}, row: Parked{State: outbox.StateFailed}, want: Verdict{Fate: Unsent}},
		"discarded":     {heir: Cursor{Pos: 9}, row: Parked{State: outbox.StateDiscarded}, want: Verdict{Fate: Unsent}},
		"expired":       {heir: Cursor{Pos: 9}, row: Parked{State: outbox.StateExpired}, want: Verdict{Fate: Unsent}},
		"not recorded":  {heir: Cursor{Pos: 9, TopicsFrom: 7}, want: Verdict{Fate: Unsent}},
		"only printed":  {heir: Cursor{Pos: 9, To: Stdout}, want: Verdict{Fate: Unsent}},
		"never served":  {heir: Cursor{Pos: 9, Unserved: true}, want: Verdict{Fate: Unsent}},
		"only its copy": {heir: Cursor{Pos: 9}, deleted: true, want: Verdict{Fate: Unsent}},
	} {
		test.heir.Route, test.heir.Topics, test.row.Seq = "heir", []string{"sms"}, seq
		own := droppedRow(seq)
		own.Deleted, test.want.DroppedBy = test.deleted, true
		f := &droppedFixture{
			cursors: []*Cursor{{Route: "old", Topics: []string{"mail"}, Pos: 9}, &test.heir},
			rows:    map[string][]Parked{"old": {own}, "heir": {test.row}},
		}
		if got, _ := f.judge(t, 10); len(got) != 1 || got[0] != test.want {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}

func TestFatesTakeOneQueryForEachRouteWithTheTopic(t *testing.T) {
	const limit = 1000
	f := &droppedFixture{rows: map[string][]Parked{}, cursors: []*Cursor{
		{Route: "old", Topics: []string{"mail"}}, {Route: "heir", Topics: []string{"sms"}}, {Route: "other", Topics: []string{"push"}},
	}}
	for seq := range int64(2 * limit) {
		f.rows["old"] = append(f.rows["old"], droppedRow(seq+1))
	}
	if got, complete := f.judge(t, limit); len(got) != limit || complete || f.queries != 2 {
		t.Errorf("%d verdicts in %d queries, complete: %t", len(got), f.queries, complete)
	}
}
