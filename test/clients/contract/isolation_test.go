//go:build unix

package contract

import (
	"slices"
	"strings"
	"testing"
)

func TestEachCallStartsAsARequestWould(t *testing.T) {
	chosen := choose(t, everyVariant, sample)
	// Python has another form of the call for a single untyped handler, so these are in every sample.
	for _, v := range []variant{{threads, untyped}, {django, untyped}} {
		if runsSample() && !slices.Contains(chosen, v) {
			chosen = append(chosen, v)
		}
	}
	runVariants(t, chosen, func(t *testing.T, v variant) {
		db := v.postgres(t)
		failing := messages(4, "billing", reportContext, reject("card declined"))
		passing := messages(12, "billing", reportContext)[len(failing):]
		db.enqueue(slices.Concat(failing, passing)...)
		w := v.start(db, description{
			Framework: true, Separate: v.kind == untyped, CallerTrace: callerTrace,
			Handlers: []handler{{Name: "billing", BatchSize: 1, Concurrency: 2}},
		})
		w.awaitEvents(len(failing)+len(passing), "context ")
		for _, seen := range w.events.linesWith("context ") {
			if !strings.HasSuffix(seen, " caller") {
				t.Errorf("a call does not start with the caller's context: %s", seen)
			}
		}
	})
}
