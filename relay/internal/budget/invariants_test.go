package budget

import "testing"

func TestRoomThatIsKeptOrReleasedTwiceIsFound(t *testing.T) {
	b := New(10, 1000, 1, nil)
	b.Received(Room{}, 1, 100)
	if err := b.CheckInvariants(); err != nil {
		t.Error(err)
	}
	if b.CheckEmpty() == nil {
		t.Error("a budget with a message counts as empty")
	}
	b.Release(1, 100)
	if err := b.CheckEmpty(); err != nil {
		t.Error(err)
	}
	b.Release(1, 100)
	if b.CheckInvariants() == nil {
		t.Error("the second release is not found")
	}
}
