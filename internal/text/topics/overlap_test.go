package topics

import "testing"

func TestOverlap(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"a", "a"}: true, {"**", "a.b"}: true, {"a.*", "*.b"}: true, {"a*", "a"}: true, {"a.**", "*.*.c"}: true, {"*a*", "*b*"}: true,
		{"a", "ab"}: false, {"*", "a.b"}: false, {"*.a", "*.b"}: false, {"a.*", "a.*.*"}: false, {"a.**", "b.**"}: false, {"*", "**.**"}: false,
	} {
		if Overlap(pair[0], pair[1]) != want || Overlap(pair[1], pair[0]) != want {
			t.Errorf("%q: want %v", pair, want)
		}
	}
}
