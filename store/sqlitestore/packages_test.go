package sqlitestore

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

// TestPackagedSchema generates the SQL of the package for Python.
func TestPackagedSchema(t *testing.T) {
	t.Parallel()
	h, err := knownMigrations()
	if err != nil {
		t.Fatal(err)
	}
	if h.steps.CompatibleFrom() != 1 {
		t.Fatal("_sqlite_schema.py must now store compatible_from, and end the leases of older relays")
	}
	lines := func(script string) []string {
		if strings.Contains(script, "%") {
			t.Errorf("Django would treat %% as a placeholder in\n%s", script)
		}
		return strings.Split(strings.TrimSpace(withOptionalInbox(script)), "\n")
	}
	schema := vectors.Schema{Version: len(h.steps), Inbox: lines(inboxStatements.FindString(h.steps[0].Once))}
	for _, step := range h.steps {
		schema.Steps = append(schema.Steps, vectors.Step{Once: lines(step.Once), PerShard: lines(step.PerShard)})
	}
	schema.Check(t, "sqlite")
}
