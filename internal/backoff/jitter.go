package backoff

import (
	"math/rand/v2"
	"time"
)

// Jittered changes d randomly by up to a fifth, so that waiting callers do not all return at once.
func Jittered(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64()))
}
