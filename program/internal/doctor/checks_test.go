package doctor

import (
	"errors"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/outbox"
)

func TestAnUnansweredQuestionHidesNoOtherError(t *testing.T) {
	timeout := errors.New("timeout")
	for name, unanswered := range map[string]func(*facts){
		"timer privileges": func(f *facts) { f.optionalRights.err = timeout },
		"table sizes":      func(f *facts) { f.sizes.err = timeout },
	} {
		for _, e := range examples() {
			f := e.setup.facts(t)
			e.change(f)
			before := f.report(findings.Now).Errors
			unanswered(f)
			if after := f.report(findings.Now).Errors; after < before {
				t.Errorf("without the %s, an error of the check %s is gone", name, e.check)
			}
		}
	}
}

func TestAReachableDestinationIsNotOKInAnOutage(t *testing.T) {
	for _, answer := range []outbox.Checked{{}, {Partly: true}, {Unknown: "whether the receiver accepts a message"}} {
		f := onPostgres.facts(t)
		f.destinations[0].answer.is = answer
		f.status.is.Routes[0].Troubles = []storage.Trouble{{Class: "unavailable", Error: "503 Service Unavailable"}}
		if found := checkDestinations(f); len(found) == 0 || slices.ContainsFunc(found, func(f Result) bool { return f.Level != levelWarning }) {
			t.Errorf("%+v: %+v", answer, found)
		}
	}
}
