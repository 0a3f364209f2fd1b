package python

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// sentry is a mock of Sentry's server.
type sentry struct {
	t       *testing.T
	mu      sync.Mutex
	reports []string // the handler, the call's tag and the exception
}

func (s *sentry) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := gzip.NewReader(r.Body)
	if err != nil {
		s.t.Errorf("an envelope in the encoding %q: %v", r.Header.Get("Content-Encoding"), err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for line := range strings.Lines(string(must(io.ReadAll(body)))) {
		var event struct {
			Tags      map[string]string
			Exception struct{ Values []struct{ Type string } }
			Logentry  struct{ Formatted string }
			Message   string
		}
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			s.t.Errorf("%v in %s", err, line)
		}
		// A busy machine can make a cancelled call so slow that it is also logged as abandoned.
		if causes, logged := event.Exception.Values, event.Logentry.Formatted; len(causes) > 0 {
			s.reports = append(s.reports, event.Tags["handler"]+" "+event.Tags["call"]+" "+causes[len(causes)-1].Type)
		} else if event.Message != "" {
			s.reports = append(s.reports, event.Tags["handler"]+" "+event.Tags["call"]+" "+event.Message)
		} else if strings.HasPrefix(logged, "handler failed") && !strings.Contains(logged, "abandoned") {
			s.reports = append(s.reports, logged)
		}
	}
}

// With the guide's recipe, Sentry gets each failed call and each give-up once, with the tag of that call, and no snooze.
func TestTheRecipeForSentry(t *testing.T) {
	t.Parallel()
	const tasks = `TASKS = {"default": {"BACKEND": "postrider.django.TaskBackend", "OPTIONS": {"max_attempts": 1}}}` + "\n"
	recipe := step.FindAllStringSubmatch(section(t, "Sentry"), -1)
	for name, c := range map[string]struct {
		script string
		least  int // a batch that is split adds calls
	}{
		"threads": {"python calls.py threads", 31},
		"asyncio": {"python calls.py asyncio", 31},
		"Django":  {"python manage.py shell -c 'import jobs; jobs.enqueue()'; python manage.py postrider_work calls --queue default --once", 33},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mock := &sentry{t: t}
			server := httptest.NewServer(mock)
			defer server.Close()
			p := manageProject(t, pgtest.Database(t)).with("SENTRY_DSN=http://key@"+server.Listener.Addr().String()+"/1",
				fmt.Sprintf("PATIENCE_SECONDS=%.0f", programs.Patience.Seconds()))
			must(0, os.CopyFS(p.dir, os.DirFS("testdata/tracking")))
			// At exit, the SDK would wait only two seconds for its queue.
			flush := fmt.Sprintf("import atexit; atexit.register(sentry_sdk.flush, %.0f)\n", programs.Patience.Seconds())
			addPiece(filepath.Join(p.dir, "tracking.py"), recipe[0][3]+flush)
			addPiece(filepath.Join(p.dir, "shop.py"), recipe[1][3]+tasks)

			var want []string
			for _, line := range regexp.MustCompile(`expect: (.*)`).FindAllStringSubmatch(p.sh(t, c.script), -1) {
				want = append(want, line[1])
			}
			mock.mu.Lock()
			defer mock.mu.Unlock()
			slices.Sort(want)
			slices.Sort(mock.reports)
			if len(want) < c.least || !slices.Equal(mock.reports, want) {
				t.Errorf("Sentry got:\n%s\nbut these calls failed:\n%s", strings.Join(mock.reports, "\n"), strings.Join(want, "\n"))
			}
			t.Logf("%d reports of %d failed calls", len(mock.reports), len(want))
		})
	}
}
