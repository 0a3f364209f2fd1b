package topics

import (
	"slices"
	"testing"
)

func TestOnlyNecessaryEscapesAreRead(t *testing.T) {
	got, err := Patterns([]string{`App\x64`, `a\x0ab`, `a\*.*`, `App\x5cx64`, "orders.*", `orders.\*`})
	if want := []string{`App\x64`, "a\nb", `a\*.*`, `App\x64`, "orders.*", `orders.\*`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestAnEscapedTopicSelectsOnlyItself(t *testing.T) {
	all := []string{"*", "a*", "ab", `a\*`, `a\b`, `a\x2a`, "a.**", "a.b", "a,b", "a\n*"}
	for _, topic := range all {
		selects, err := Selector(Split(Escape(topic)))
		if err != nil {
			t.Fatal(err)
		}
		for _, other := range all {
			if selects(other) != (other == topic) {
				t.Errorf("%s selects %q: %t", Escape(topic), other, selects(other))
			}
		}
	}
}
