package postgres

import (
	"strings"
	"testing"
)

func TestTemplateFailsOnANameWithoutAValue(t *testing.T) {
	t.Parallel()
	whole, err := parseTemplate("test", `{{block "part" .}}SELECT {{.Missing}}{{end}}`, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"test", "part"} {
		sql, err := fillTemplate(whole.Lookup(name), map[string]any{"Schema": "s"})
		if err == nil || !strings.Contains(err.Error(), "Missing") || sql != "" {
			t.Errorf("%s gives %q, %v; want an error with the name", name, sql, err)
		}
	}
}
