package coverage

import "testing"

// Relays without the record leave only TopicsFrom when they change a route's topics.
func TestUnrecordedTopicsMayHaveBeenAny(t *testing.T) {
	c := Cursor{Topics: []string{"transfers"}, TopicsFrom: 10, Pos: 20}
	if err := c.Decode(); err != nil {
		t.Fatal(err)
	}
	for seq, want := range map[int64]bool{1: true, 10: true, 11: false, 30: false} {
		if got := c.tookSince(seq, "payouts"); got != want {
			t.Errorf("number %d: got %v, want %v", seq, got, want)
		}
	}
}
