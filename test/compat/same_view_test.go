package compat

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// Today's program reads types where the latest release has read sentences. Both must show the same.
func TestStoredMessagesLookAsInTheLatestRelease(t *testing.T) {
	testsize.Slow(t)
	test := func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		for _, command := range []string{"list --json --limit 1000", "list --wide --limit 1000", "list --group --json", "keys --wide", "status --json"} {
			before, now := view(t, programs.Released(t, latest), db, command), view(t, programs.Postrider, db, command)
			if diff := cmp.Diff(before, now, cmpopts.IgnoreMapEntries(dependsOnTheClock)); diff != "" {
				t.Errorf("%s (-released +now):\n%s", command, diff)
			}
		}
	}
	// The sixth has the left calls of 0.6.0, and the later ones have the other sentences.
	each(t, func(dialect string) []string { return testsize.Sample(since(first, dialect), sixth, latest) }, test, allDialects...)
}

func dependsOnTheClock(name string, _ any) bool {
	return slices.Contains([]string{"at", "since", "overdue_since", "next_run_at"}, name) || strings.HasSuffix(name, "_seconds")
}

// duration finds an age, with the blanks that align it.
var duration = regexp.MustCompile(` *\b(\d+[dhms] ?)+\b *`)

// view returns what a command prints, without ages. It decodes JSON.
func view(t *testing.T, binary, db, command string) (decoded any) {
	_, stdout, stderr := programs.Run(t, programs.Environment(t), binary, append(strings.Fields(command), "--db", db)...)
	if stdout == "" {
		t.Fatalf("%s prints nothing: %s", command, stderr)
	}
	stdout = duration.ReplaceAllString(stdout, " AGE ")
	if !strings.Contains(command, "--json") {
		return stdout
	}
	if err := json.Unmarshal([]byte(stdout), &decoded); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	if status, ok := decoded.(map[string]any); ok {
		if stored, ok := status["stored"].(map[string]any); ok {
			delete(stored, "bytes") // only today's size includes parked messages and timers
		}
	}
	return decoded
}
