package vectors

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// Page fails the test unless docs/reference/messages.md describes what a broker gets for Order.
// values are all that it gets, by name. namespace is that for the ids of other programs' messages,
// or uuid.Nil.
func Page(t *testing.T, broker string, values map[string]string, namespace uuid.UUID) {
	t.Helper()
	text, err := os.ReadFile(find(t, "docs/reference/messages.md"))
	must(t, err)
	first := func(pattern string) string {
		return regexp.MustCompile(strings.ReplaceAll(pattern, "BROKER", broker)).FindString(string(text))
	}
	row, section := first(`(?m)^\| \[BROKER\].*`), first(`(?s)\n## BROKER\n.*?\n## `)
	cells, m := strings.Split(row, "|"), Order()
	want := []string{m.ID.String(), m.Topic, m.Key, m.Type, m.ContentType, string(m.Payload), `{"tenant":"a"}`}
	if len(cells) != len(want)+4 || section == "" {
		t.Fatalf("the page has no section or no whole row for %s: %s", broker, row)
	}
	for i, cell := range cells[3 : 3+len(want)] {
		name := strings.Trim(regexp.MustCompile("`.+`").FindString(cell), "`")
		if cell == " own names " {
			name, want[i], row = "tenant", "a", row+"`tenant`"
		}
		if values[name] != want[i] {
			t.Errorf("the page says that %q is in%s, but %s gets %q", want[i], cell, broker, values)
		}
	}
	for name := range values {
		if !strings.Contains(row+section, "`"+name+"`") {
			t.Errorf("%s gets %s, which the page does not name", broker, name)
		}
	}
	if namespace != uuid.Nil && !strings.Contains(first(`(?m)^\| BROKER \|.*`), namespace.String()) {
		t.Errorf("the page lacks the namespace %s of %s", namespace, broker)
	}
}

// Texts returns the members of a JSON object: strings as they are, and other values as JSON.
func Texts(t *testing.T, object string) map[string]string {
	t.Helper()
	var members map[string]json.RawMessage
	must(t, json.Unmarshal([]byte(object), &members))
	texts := map[string]string{}
	for name, value := range members {
		text := string(value)
		_ = json.Unmarshal(value, &text) // it leaves text alone unless the value is a string
		texts[name] = text
	}
	return texts
}
