package dashboard

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/storage/errortext"
)

func TestCommandsBreakOnlyBetweenWords(t *testing.T) {
	got := commandWords("postrider retry --yes --route a --key 'b  c'")
	want := []string{"postrider", "retry", "--yes", "--route a", "--key 'b", "", "c'"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFlagsInSentencesAreSetApart(t *testing.T) {
	got := aroundFlags("Use --dry-run on route a--b.")
	if want := []textAndFlag{{"Use ", "--dry-run"}, {" on route a--b.", ""}}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestTheReasonOfAnErrorComesFirst(t *testing.T) {
	const answered = "webhookbroker: http://h/in: the receiver answered 400 Bad Request: "
	for text, want := range map[string]string{
		answered + `"{\"a\":1}"`: `400 Bad Request: {"a":1}, from http://h/in`,
		answered + `"{\"cut`:     `400 Bad Request: {"cut, from http://h/in`,
		"no leader":              "no leader",
	} {
		if got := errortext.ReasonFirst(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
