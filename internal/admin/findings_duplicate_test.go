package admin_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
)

func TestRoutesWithOneDestination(t *testing.T) {
	// A route is "NAME TOPIC DESTINATION...". The value names the routes that get a finding.
	for routes, want := range map[string]string{
		"default ** sqs://q; orders orders sqs://q":                    "default",
		"billing bills sqs://q; default ** sqs://q":                    "default",
		"a x sqs://q; b x sqs://q; c x sqs://q":                        "bc",
		"a x.* redis://u@h?stream=s; b *.y redis://h?stream=s":         "b",
		"default ** https://h/[redacted]; hook x https://h/[redacted]": "default",
		"a x https://h/[redacted]; b x https://h/[redacted]":           "",
		"a *.x kafka://h; b *.y kafka://h":                             "",
		"a x redis://h?stream=s; b x redis://h?stream=t":               "",
		"a ** redis://old@h redis://new@h":                             "",
		"a ** stdout:; b ** stdout:":                                   "",
		"a **; b **":                                                   "",
	} {
		var s admin.Status
		for route := range strings.SplitSeq(routes, ";") {
			words := strings.Fields(route)
			s.Routes = append(s.Routes, admin.RouteStatus{Name: words[0], Topics: words[1:2], Destinations: words[2:]})
		}
		got := ""
		for _, f := range s.Findings(0) {
			if got += f.Route; f.Bad || f.Kind != admin.KindDuplicate {
				t.Errorf("%s: %+v", routes, f)
			}
		}
		if got != want {
			t.Errorf("%s: findings for %q, want %q", routes, got, want)
		}
	}
}
