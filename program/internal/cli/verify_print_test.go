package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/inboxes"
	"github.com/postrider/postrider/program/internal/verify"
)

func TestVerifyNamesUnsentMessages(t *testing.T) {
	for want, r := range map[string]verify.Report{
		"how to send or discard them":             {Unrouted: 2},
		"ERROR: route shop has 2 replays waiting": {Replaying: 2},
		"has not sent 2 messages yet":             {Waiting: 2},
	} {
		r.Route, r.Compared, r.NotSent = "shop", 2, 2
		if got := strings.Join(verdictLines(&config.Config{}, &r, "inbox"), "\n"); !strings.Contains(got, want) || strings.Contains(got, "No problems") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

// An undecided message may be lost. No later run can tell more about an unknown one.
func TestVerifyCheckFailsOnUndecidedMessages(t *testing.T) {
	for _, c := range []struct {
		report       verify.Report
		check, fails bool
	}{
		{verify.Report{Undecided: 1, Behind: true}, true, true},
		{verify.Report{Undecided: 1, Behind: true}, false, false},
		{verify.Report{Unknown: 1}, true, false},
	} {
		o := &office{p: &process{Stdout: io.Discard}, json: true}
		err := (&verifyCommand{Check: c.check}).finish(t.Context(), o, &verify.Run{Report: c.report}, &inboxes.Inbox{}, nil)
		if (err != nil) != c.fails {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
