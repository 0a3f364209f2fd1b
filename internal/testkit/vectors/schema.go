package vectors

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const updateSchema = "go test -p 1 ./internal/postgres ./store/mysqlstore ./store/sqlitestore -run TestPackagedSchema -update"

var schemaFiles = []string{"clients/node/schema.json", "clients/python/src/postrider/schema.json"}

// Placeholder matches what Knex, psycopg, SQLAlchemy, pg-promise, Flyway or tern would replace in SQL.
var Placeholder = regexp.MustCompile(`[?%]|[^:\w]:\w|\$[0-9{]|\{\{`)

// Schema is one database's section of schema.json, from which the packages create the tables. A
// package replaces __SCHEMA_HEX__ with the schema's name in hex, and __SHARDS__ with a number or 0.
//
// For PostgreSQL, Migrate and Inbox are the lines of one statement. For MySQL they are statements,
// whose result rows are ("run", SQL) or ("fail", error). Cleanup follows the statements, also after an error.
//
// For SQLite, Steps replaces Migrate. It has the lines of each migration's script, and Inbox those of one script.
type Schema struct {
	Version int      `json:"version"`
	Migrate []string `json:"migrate,omitempty"`
	Steps   []Step   `json:"steps,omitempty"`
	Inbox   []string `json:"inbox"`
	Cleanup []string `json:"cleanup,omitempty"`
}

// Step is a migration for SQLite. PerShard follows Once for each shard, whose number replaces {shard}.
type Step struct {
	Once     []string `json:"once"`
	PerShard []string `json:"per_shard"`
}

// ReadSchema returns a section as the packages ship it.
func ReadSchema(t testing.TB, database string) (s Schema) {
	t.Helper()
	_, sections := readSections(t, schemaFiles[0])
	must(t, json.Unmarshal(sections[database], &s))
	return s
}

func readSections(t testing.TB, name string) (text []byte, sections map[string]json.RawMessage) {
	t.Helper()
	text, err := os.ReadFile(find(t, name))
	must(t, err)
	must(t, json.Unmarshal(text, &sections))
	return text, sections
}

// Check fails the test unless both packages have exactly this section.
func (s Schema) Check(t *testing.T, database string) {
	t.Helper()
	if found := Placeholder.FindAllString(strings.Join(slices.Concat(s.Migrate, s.Inbox, s.Cleanup), "\n"), -1); found != nil {
		t.Errorf("drivers would treat these as placeholders: %q", found)
	}
	section, err := plain(s)
	must(t, err)
	for _, name := range schemaFiles {
		old, sections := readSections(t, name)
		sections["about"], sections[database] = []byte(`"Generated; do not edit. To update: `+updateSchema+`"`), section
		compact, err := plain(sections)
		must(t, err)
		var text bytes.Buffer
		must(t, json.Indent(&text, append(compact, '\n'), "", "  "))
		if *update {
			must(t, os.WriteFile(find(t, name), text.Bytes(), 0o644))
		} else if !bytes.Equal(text.Bytes(), old) {
			t.Errorf("%s is out of date: run %s", name, updateSchema)
		}
	}
}
