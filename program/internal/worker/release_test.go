package worker

import (
	"errors"
	"strings"
	"testing"

	"github.com/postrider/postrider/program/internal/advice"
)

// A script such as "docker run" or "sudo" drops the variable, and a new package then looks like an old one.
func TestAMissingVersionNamesTheVariable(t *testing.T) {
	for _, c := range []struct {
		environ []string
		named   bool
	}{{nil, true}, {[]string{packageVariable + "=99.0.0"}, false}} {
		failure, ok := errors.AsType[*advice.Failure](checkRelease(c.environ))
		if !ok {
			t.Fatalf("%v: the package is accepted", c.environ)
		}
		if named := strings.Contains(failure.Next, packageVariable); named != c.named {
			t.Errorf("%v: got the advice %q", c.environ, failure.Next)
		}
	}
}
