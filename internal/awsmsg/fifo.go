package awsmsg

import (
	"fmt"

	"github.com/postrider/postrider/outbox"
)

// waves yields the first message of each group, then the second of each group, and so on.
func waves(items []item) func(yield func([]item) bool) {
	return func(yield func([]item) bool) {
		for rest := items; len(rest) > 0; {
			seen := map[string]bool{}
			var wave, later []item
			for _, it := range rest {
				if group := it.entry.GroupID; !seen[group] {
					seen[group] = true
					wave = append(wave, it)
				} else {
					later = append(later, it)
				}
			}
			if !yield(wave) {
				return
			}
			rest = later
		}
	}
}

// withoutBlocked returns the messages that may be sent. If an earlier message of the same group
// must be tried again, the later message gets its error and is not sent. A permanent failure
// does not stop later messages.
func (c *call) withoutBlocked(wave, all []item) []item {
	unsent := map[string]error{}
	for _, it := range all {
		err := c.results[it.index].Err
		if err != nil && outbox.ClassOf(err) != outbox.ClassPermanent && unsent[it.entry.GroupID] == nil {
			unsent[it.entry.GroupID] = err
		}
	}
	var free []item
	for _, it := range wave {
		if err := unsent[it.entry.GroupID]; err != nil {
			c.results[it.index].Err = outbox.Unsent(fmt.Errorf("%s: not sent, because an earlier message of its key was not: %w", c.Package, err))
			continue
		}
		free = append(free, it)
	}
	return free
}
