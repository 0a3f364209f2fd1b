package cli

import (
	"strings"
	"testing"
)

func TestHelpOrder(t *testing.T) {
	for command, parts := range map[string][]string{
		"":           {"\nSet up:", "  migrate up ", "\nRun:", "  relay ", "\nDiagnose:", "  status ", "\nChange messages:", "  retry ", "\nExamples:", "\nExit codes:"},
		"retry":      {"\nFlags:", "--dry-run", "\nFilter flags:", "--topic=", "\nAudit flags:", "--by=", "\nConnection flags:", "--db=", "\nLogging flags:"},
		"migrate up": {"\nFlags:", "--shards=", "\nConnection flags:", "--direct-database="},
		"relay":      {"\nFlags:", "--to=", "--wal-slot=", "--dashboard-read-only", "\nConnection flags:", "--db=", "  routes:"},
	} {
		_, help, _ := postrider("", strings.Fields(command+" --help")...)
		rest, found := help, false
		for _, part := range parts {
			if _, rest, found = strings.Cut(rest, part); !found {
				t.Errorf("%s --help: %q is missing or out of order:\n%s", command, part, help)
				break
			}
		}
	}
}
