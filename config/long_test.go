package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testsize"
	"github.com/postrider/postrider/relay"
)

// However much is wrong, or how long it is, the error can be read: it says where, what
// and how to mend it.
func TestAnErrorStaysShort(t *testing.T) {
	aliases := func(n int) string {
		return "routes:\n- &a {name: a b, topics: [orders], to: sqs://q}\n" + strings.Repeat("- *a\n", n-1)
	}
	long := strings.Repeat("x", testsize.PickOf(100, 900, 900)<<10)
	for name, tc := range map[string]struct {
		yaml string
		want []string
	}{
		"many aliases": {aliases(20_000), []string{"postrider.yaml:2:1: routes: are 20000", fmt.Sprint("at most ", relay.MaxRoutes), "several relays"}},
		"many routes":  {aliases(relay.MaxRoutes), []string{"postrider.yaml:2:13: routes[0].name: ", "letters", " more"}},
		"long key":     {long + ": 1\n", []string{"postrider.yaml:1:1: unknown setting", "known here"}},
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
