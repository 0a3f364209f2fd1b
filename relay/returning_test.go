package relay

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage"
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
			d := &storage.Delivery{Seq: 100 - arrival, Arrival: arrival} // numbers do not decide
			switch word[0] {
			case 'r':
				l.addUnsent(d)
			case 'f':
				l.addFollower(d)
			case 'g':
				l.remove(d.Seq)
			case 'c':
				got = append(got, map[bool]string{true: "waits", false: "goes"}[l.mustWait(d)])
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

// The store hands out a key's messages in order, but skips those whose outcome it has not committed yet. Reads and
// commits interleave at random. A row that was deleted by hand must not stall the key.
func TestReturningMessagesKeepTheirOrderWithLateCommits(t *testing.T) {
	const messages = 8
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var list returning
		var due, uncommitted, passed []int64
		if seed%2 == 0 {
			list.addFollower(&storage.Delivery{}) // the deleted row
		}
		followers := 1 + random.Int64N(messages)
		for n := int64(1); n <= messages; n++ {
			if n <= followers {
				list.addFollower(&storage.Delivery{Seq: n, Arrival: n})
				uncommitted = append(uncommitted, n)
			} else {
				due = append(due, n)
			}
		}
		for step := 0; step < 10_000 && len(passed) < messages; step++ {
			switch {
			case random.IntN(2) == 0 && len(uncommitted) > 0:
				due, uncommitted = append(due, uncommitted[0]), uncommitted[1:]
				slices.Sort(due)
			case len(due) == 0:
			case list.mustWait(&storage.Delivery{Seq: due[0], Arrival: due[0]}):
				uncommitted, due = append(uncommitted, due[0]), due[1:]
			default:
				passed, due = append(passed, due[0]), due[1:]
			}
		}
		if len(passed) != messages || !slices.IsSorted(passed) {
			t.Fatalf("seed %d: the messages pass as %v", seed, passed)
		}
	}
}
