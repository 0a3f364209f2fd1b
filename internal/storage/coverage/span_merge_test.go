package coverage

import "testing"

// The record is written with each change, so it must not grow with entries that could be merged or are empty.
func TestSpansStayFew(t *testing.T) {
	one, two := Between(0, 1), Between(1, 2)
	orders := []string{"orders"}
	base := spans{{Topics: orders, Numbers: one}}
	literal := spans{{Topic: "orders", Numbers: one}}
	for name, c := range map[string]struct{ got, want spans }{
		"with other numbers":         {base.with(span{Topics: orders, Numbers: two}), spans{{Topics: orders, Numbers: Between(0, 2)}}},
		"the original is unchanged":  {base, spans{{Topics: orders, Numbers: one}}},
		"with another time":          {base.with(span{Topics: orders, Numbers: two, At: 1}), spans{base[0], {Topics: orders, Numbers: two, At: 1}}},
		"with another literal topic": {literal.with(span{Topic: "bills", Numbers: two}), spans{literal[0], {Topic: "bills", Numbers: two}}},
		"with no numbers":            {base.with(span{Topic: "bills"}), base},
		"without all numbers":        {base.without(one), nil},
		"within other topics":        {base.within([]string{"bills"}), nil},
		"a literal within its topic": {literal.within([]string{"*"}), literal},
		"a literal within others":    {literal.within([]string{"bills"}), nil},
	} {
		if got, want := encode(c.got), encode(c.want); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestCoarseAddsNothingToASetWithinTheLimit(t *testing.T) {
	var s Set
	for n := range int64(maxRanges) {
		s = append(s, Range{1 + 2*n, 1 + 2*n})
	}
	if got := s.coarse(); len(got) != maxRanges {
		t.Errorf("%d ranges became %v", maxRanges, got)
	}
}
