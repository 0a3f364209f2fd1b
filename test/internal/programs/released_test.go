package programs_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/test/internal/programs"
)

// skipRecorder keeps the reason of a skip, instead of skipping the test.
type skipRecorder struct {
	testing.TB
	reason string
}

func (r *skipRecorder) Skipf(format string, args ...any) {
	r.reason = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestReleasedSkipsWithoutTheHistory(t *testing.T) {
	const neverBuilt = "00000000"
	archive, clone := t.TempDir(), t.TempDir()
	if err := installer.Run(t.Context(), clone, "git", "init"); err != nil {
		t.Fatal(err)
	}
	for _, checkout := range []string{archive, clone} {
		t.Chdir(checkout)
		recorder, ended := &skipRecorder{TB: t}, make(chan struct{})
		go func() {
			defer close(ended)
			programs.Released(recorder, neverBuilt)
		}()
		<-ended
		// The report shows only the last line of a reason.
		if !strings.Contains(recorder.reason, "git fetch --unshallow") || strings.Contains(recorder.reason, "\n") {
			t.Errorf("the reason is %q", recorder.reason)
		}
	}
}
