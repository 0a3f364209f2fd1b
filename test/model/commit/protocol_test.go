package commit

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func keepsItsPromises(t *testing.T, in instance) {
	t.Helper()
	states, broken, way := in.explore()
	t.Logf("%+v: %d states", in, states)
	if broken != "" {
		t.Errorf("%s:\n%s", broken, way)
	}
}

// Without a lock, commits can overlap in any way.
func TestNoOrderOfEventsBreaksTheOrderOfCommits(t *testing.T) {
	for _, scripts := range []string{"xL xL xL", "xyL yLx", "xxy yx", "x x x"} {
		keepsItsPromises(t, instance{scripts: scripts})
	}
	streamed := []string{"xx x", "xyL yLx", "xL Lx Lx", "xy yx", "xL xL xL", "xL Lx Lxy", "xxL Lx Lx"}
	for _, scripts := range streamed[:testsize.Pick(3, len(streamed))] {
		keepsItsPromises(t, instance{scripts: scripts, streaming: true})
	}
}

// With -v, this test prints each counter-example.
func TestEachRuleOfTheCommitIsNeeded(t *testing.T) {
	for _, c := range []struct {
		in   instance
		want string
	}{
		{instance{mistake: noMove, scripts: "xL Lx"}, overtaken},
		{instance{mistake: checkAtEnqueue, scripts: "xL Lx"}, overtaken},
		{instance{mistake: lockAfterCheck, scripts: "xL Lx"}, overtaken},
		{instance{mistake: checkFirstKey, scripts: "yxL Lx"}, overtaken},
		{instance{mistake: checkLastMessage, scripts: "xLx Lx"}, overtaken},
		{instance{mistake: moveOnlyStale, scripts: "xLx Lx"}, swapped},
		{instance{mistake: drawInAnyOrder, scripts: "xxL Lx"}, swapped},
		{instance{mistake: noNotice, scripts: "xL Lx", streaming: true}, repeated},
		{instance{mistake: transactionalNotice, scripts: "xL Lx", streaming: true, large: true}, repeated},
		{instance{mistake: noticeBeforeDraw, scripts: "xL Lx Lx", streaming: true}, overtaken},
		{instance{mistake: joinWithOldTail, scripts: "xL Lx", streaming: true}, overtaken},
		{instance{mistake: joinWithGaps, scripts: "xL Lx", streaming: true}, overtaken},
		{instance{mistake: joinBeforeTail, scripts: "xL Lx", streaming: true}, overtaken},
	} {
		t.Run(string(c.in.mistake), func(t *testing.T) {
			_, broken, way := c.in.explore()
			t.Logf("%s:\n%s", broken, way)
			if broken != c.want {
				t.Errorf("the model finds %q, want %q", broken, c.want)
			}
		})
	}
}

// Only a test with 1,000 messages in a transaction could show this mistake on a real server.
func TestATransactionalNoticeIsEnoughForSmallTransactions(t *testing.T) {
	keepsItsPromises(t, instance{mistake: transactionalNotice, scripts: "xxL Lx", streaming: true})
}

// The stream would bring the new rows. After an UPDATE it does not, so a relay's joinTail must cover their numbers.
func TestTheNoticeCouldComeFirstIfMessagesWereInsertedAgain(t *testing.T) {
	keepsItsPromises(t, instance{mistake: noticeBeforeDraw, scripts: "xL Lx Lx", streaming: true, reinsert: true})
}
