package coverage

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestSetsAgreeWithBooleans(t *testing.T) {
	r := testsize.Rand(testsize.Seed(t), "sets")
	draw := func() (s Set, has [600]bool) {
		for range r.IntN(150) {
			first := 1 + r.Int64N(590)
			last := first + r.Int64N(3)
			for s = s.Union(Set{{first, last}}); first <= last; first++ {
				has[first] = true
			}
		}
		return s, has
	}
	for range 200 {
		a, inA := draw()
		b, inB := draw()
		union, minus, both, coarse, rest := a.Union(b), a.Minus(b), a.Intersect(b), a.coarse(), Between(0, End).Minus(a)
		for n := int64(1); n < 599; n++ {
			got := [...]bool{union.Has(n), minus.Has(n), both.Has(n), rest.Has(n), a.Contains(Range{n, n + 1}), a.Overlaps(Range{n, n + 1})}
			want := [...]bool{inA[n] || inB[n], inA[n] && !inB[n], inA[n] && inB[n], !inA[n], inA[n] && inA[n+1], inA[n] || inA[n+1]}
			if got != want || inA[n] && !coarse.Has(n) || len(coarse) > maxRanges {
				t.Fatalf("%d in %v and %v: %v, want %v; coarse: %v", n, a, b, got, want, coarse)
			}
		}
	}
}
