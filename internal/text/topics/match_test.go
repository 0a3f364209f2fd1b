package topics

import (
	"strings"
	"testing"
)

func TestCovers(t *testing.T) {
	for _, test := range []struct {
		old, patterns string
		want          bool
	}{
		{"orders mail", "orders", true},
		{"orders mail", "mail orders", true},
		{"orders", "orders mail", false},
		{"**", "orders a.* **.x", true},
		{"orders.*", "orders.eu", true},
		{"orders.*", "orders.eu.*", false},
		{"orders.**", "orders.* orders.eu.*", true},
		{"*.*", "**", false},
		{"**.x", "**.x a*.x", true},
		{"a*", "*", false},
		{"", "orders", false},
	} {
		if got := Covers(strings.Fields(test.old), strings.Fields(test.patterns)); got != test.want {
			t.Errorf("%q cover %q: %v", test.old, test.patterns, got)
		}
	}
}
