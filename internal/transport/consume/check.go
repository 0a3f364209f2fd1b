package consume

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Longest is the usual upper limit for a duration in a consumer's settings.
const Longest = 24 * time.Hour

// Check checks a consumer's settings. It fills in defaults and collects all mistakes.
type Check struct{ errs []error }

// Report adds a mistake that was found elsewhere. It ignores nil.
func (c *Check) Report(err error) { c.errs = append(c.errs, err) }

// Count checks a number. 0 becomes the default usual, and a negative number is a mistake.
func (c *Check) Count(name string, n *int, usual int) {
	if *n = cmp.Or(*n, usual); *n < 0 {
		c.Report(fmt.Errorf("%s: %d is negative", name, *n))
	}
}

// SessionLimits checks the numbers of a SessionConfig. The defaults are 20 handlers, five held
// messages for each handler, and 5 deliveries.
func (c *Check) SessionLimits(handlers, prefetch, maxDeliveries *int) {
	c.Count("handlers", handlers, 20)
	c.Count("prefetch", prefetch, *handlers*5)
	c.Count("max deliveries", maxDeliveries, 5)
}

// Period checks a duration. 0 becomes the default usual. A duration below least or above most
// is a mistake.
func (c *Check) Period(name string, d *time.Duration, usual, least, most time.Duration) {
	if *d = cmp.Or(*d, usual); *d < least || *d > most {
		c.Report(fmt.Errorf("%s: %v is not between %v and %v", name, *d, least, most))
	}
}

// Retries checks the first and the longest pause before a message is handled again. limit is
// the upper limit for both. The defaults are 1 second and 5 minutes, or less if limit is lower.
func (c *Check) Retries(initial, most *time.Duration, limit time.Duration) {
	c.Period("retry max", most, min(5*time.Minute, limit), time.Millisecond, limit)
	c.Period("retry initial", initial, min(time.Second, *most), time.Millisecond, *most)
}

// Err returns all mistakes in one error, or nil. with is the beginning of its text.
func (c *Check) Err(with string) error {
	if err := errors.Join(c.errs...); err != nil {
		return fmt.Errorf("%s: %w", with, err)
	}
	return nil
}
