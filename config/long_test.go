package config

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// However much is wrong, or how long it is, the error can be read: it says where, what
// and how to mend it.
func TestAnErrorStaysShort(t *testing.T) {
	aliases := func(n int) string {
		return "routes:\n- &a {name: a b, topics: [orders], to: sqs://q}\n" + strings.Repeat("- *a\n", n-1)
	}
	long := strings.Repeat("x", testsize.Pick(100, 900)<<10)
	for name, tc := range map[string]struct {
		yaml string
		want []string
	}{
		"many aliases": {aliases(20_000), []string{"postrider.yaml:2:1: routes: are 20000", fmt.Sprint("at most ", defaults.MaxRoutes), "several relays"}},
		"many routes":  {aliases(defaults.MaxRoutes), []string{"postrider.yaml:2:13: routes[0].name: ", "letters", " more"}},
		"long key":     {long + ": 1\n", []string{"postrider.yaml:1:1: unknown setting", "valid here"}},
		"long value":   {"lease: " + long + "\n", []string{"postrider.yaml:1:8: lease: ", "15s"}},
		"long name":    {"routes: [{name: " + long + ", topics: [orders], to: sqs://q}]\n", []string{"postrider.yaml:1:17: routes[0].name: ", "up to 63 letters"}},
		"long to":      {"routes: [{name: a, topics: [orders], to: " + long + "://q}]\n", []string{"postrider.yaml:1:42: routes[0].to: ", "sqs"}},
	} {
		_, err := Load(Input{ReadFile: files(map[string]string{DefaultFile: tc.yaml}), Routes: true})
		if err == nil {
			t.Errorf("%s: no error", name)
			continue
		}
		text := err.Error()
		if len(text) > 16<<10 {
			t.Errorf("%s: the error has %d bytes", name, len(text))
		}
		for _, want := range tc.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: the error lacks %q: %.2000s", name, want, text)
			}
		}
	}
}

// A small file cannot take much time or memory, through aliases or through mistakes.
func TestASmallFileIsLittleWork(t *testing.T) {
	testsize.Slow(t)
	list := func(n int, form string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, form, i)
		}
		return b.String()
	}
	shared := func(routes, topics int) string {
		return "routes:\n- {name: a, to: sqs://q, topics: &t [" + list(topics, "t%d,") + "]}\n" + list(routes, "- {name: r%d, to: sqs://q, topics: *t}\n")
	}
	for name, tc := range map[string]struct{ yaml, want string }{
		"a shared list":           {shared(20, 500), ""},
		"a long shared list":      {shared(1900, 50_000), "postrider.yaml: is larger than 256MiB with its aliases written out; replace"},
		"a long shared text":      {"routes: [{name: a, to: sqs://q, topics: [&t " + strings.Repeat("x", 500_000) + strings.Repeat(",*t", 100_000) + "]}]", "with its aliases"},
		"an alias in its anchor":  {"routes: &a [*a]", "routes[0]: is a list"},
		"unknown keys":            {list(90_000, "k%d: 1\n"), "postrider.yaml: validation stopped after 1000 errors"},
		"unknown keys in aliases": {"routes:\n- &a {" + list(3000, "k%d: 1,") + "}\n" + strings.Repeat("- *a\n", 1900), "validation stopped"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Load(Input{ReadFile: files(map[string]string{DefaultFile: tc.yaml}), Routes: true})
		runtime.ReadMemStats(&after)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %.500v, want %q", name, err, tc.want)
		}
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 300 {
			t.Errorf("%s: %d MiB were allocated", name, used)
		}
	}
}
