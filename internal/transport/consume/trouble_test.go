package consume

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/outbox"
)

// An outage makes a line at once, then one a minute, and one at its end. What an operator must
// correct is said at once. A trouble that comes and goes makes fewer and fewer lines.
func TestTroubleLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		trouble := TroubleLog{Log: NewLog(t.Context(), slog.New(slog.NewTextHandler(&log, nil))), Fails: "cannot receive", Works: "receives again"}
		fail := func(d time.Duration, err error) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				trouble.Failed(err, "messages", 3)
			}
		}
		away := outbox.Unavailable(errors.New("refused"))
		trouble.Worked()
		fail(150*time.Second, away)
		fail(time.Second, outbox.Refused(errors.New("no such queue")))
		trouble.Worked()
		trouble.Worked()
		for range 60 {
			fail(time.Second, away)
			trouble.Worked()
		}
		var got []string
		for line := range strings.Lines(log.String()) {
			_, line, _ = strings.Cut(strings.TrimSpace(line), "msg=")
			line, _, hasFix := strings.Cut(line, " fix=")
			if hasFix != strings.Contains(line, " error=") {
				t.Errorf("exactly the errors should have a fix: %s", line)
			}
			got = append(got, line)
		}
		want := []string{
			`"cannot receive" messages=3 class=unavailable alarm=false error=refused`,
			`"cannot receive" messages=3 for=1m0s class=unavailable alarm=false error=refused`,
			`"cannot receive" messages=3 for=2m0s class=unavailable alarm=false error=refused`,
			`"cannot receive" messages=3 for=2m30s class=unavailable alarm=true error="no such queue"`,
			`"receives again" after=2m31s`,
		}
		for range 4 { // 2, 4, 8 and 16 seconds apart
			want = append(want, `"cannot receive" messages=3 class=unavailable alarm=false error=refused`, `"receives again" after=1s`)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the log says\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}
