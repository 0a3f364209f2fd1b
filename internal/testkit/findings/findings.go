// Package findings has an example of each finding and of each of its variants, for the tests of
// everything that shows them.
package findings

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

// Example is a Status with a problem. Each has routes of its own, so several can be merged.
type Example struct {
	Name   string
	Status admin.Status
	// Groups are its failures by cause. They may be empty.
	Groups admin.Groups
}

// Now is the time of all examples.
var Now = time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)

// Examples returns all examples. The caller may change them.
func Examples() []Example {
	return slices.Concat(
		outageExamples(),
		idleExamples(),
		lateExamples(),
		failureExamples(),
		topicExamples(),
		configurationExamples(),
		sharedExamples(),
		storeExamples(),
		timerExamples(),
		scheduleExamples(),
		handlerExamples(),
	)
}
