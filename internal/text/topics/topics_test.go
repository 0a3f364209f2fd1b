package topics

import "testing"

func TestOutside(t *testing.T) {
	for pattern, want := range map[string]bool{
		"orders.placed": false, "orders.p*": false, "*.placed": false, "tax": false, "t*": false,
		"order.placed": true, "order.*": true, "orders": true, "tax.*": true,
	} {
		if got := Outside(pattern, []string{"orders.*", "tax"}); got != want {
			t.Errorf("%s: %t", pattern, got)
		}
	}
}
