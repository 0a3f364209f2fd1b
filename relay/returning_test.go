package relay

import (
	"strconv"
	"strings"
	"testing"
)

// Each word of a story is an event and the arrival of its message:
//
//	r1  it is refused     f1  it follows a refused one     g1  it is gone     c1  it comes again
//
// The result has a word for each message that comes.
func TestReturningMessagesKeepTheirOrder(t *testing.T) {
	for _, c := range []struct{ name, story, want string }{
		{"nothing is in the way", "c1", "goes"},
		{"a later one waits for the refused one", "r1 c2 c1 c2", "waits goes goes"},
		{"an earlier one does not wait", "r2 c1 c3", "goes waits"},
		{"followers keep their places", "r1 f3 f2 c1 c3 c2 c3", "goes waits goes goes"},
		{"one that has waited holds later ones back", "r1 c2 c1 c3", "waits goes waits"},
		{"nobody waits for one that is gone", "r1 f2 g1 c2", "goes"},
		{"an unknown one is gone", "r2 g1 c3", "waits"},
		{"a second return shows that the earlier ones are gone", "r1 f3 c2 c2 c4", "waits goes waits"},
		{"a first return does not", "r1 f2 c2", "waits"},
		{"nor does one after a new refusal", "r1 c2 r1 c2", "waits waits"},
		{"nor one after it has followed again", "r1 c2 f2 c2", "waits waits"},
		{"two refusals are one place", "r1 r1 c1 c2", "goes goes"},
		{"following twice is one place", "f1 f1 c1 c2", "goes goes"},
	} {
		var l returning
		var got []string
		for word := range strings.FieldsSeq(c.story) {
			arrival, _ := strconv.ParseInt(word[1:], 10, 64)
			d := &Delivery{Seq: 100 - arrival, Arrival: arrival} // numbers do not decide
			switch word[0] {
			case 'r':
				l.refused(d)
			case 'f':
				l.follows(d)
			case 'g':
				l.gone(d.Seq)
			case 'c':
				got = append(got, map[bool]string{true: "waits", false: "goes"}[l.mustWait(d)])
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
