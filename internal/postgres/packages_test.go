package postgres

import (
	"fmt"
	"strings"
	"testing"
	"text/template"
	"text/template/parse"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

// TestPackagedSchema generates the SQL of the packages for Node.js and Python.
func TestPackagedSchema(t *testing.T) {
	t.Parallel()
	h, err := knownMigrations()
	if err != nil {
		t.Fatal(err)
	}
	lines := func(inboxOnly bool) []string {
		script, err := h.render(scriptInput{
			schema: "convert_from(decode('__SCHEMA_HEX__', 'hex'), 'UTF8')", wantedShards: "__SHARDS__",
			attempts: 30, inboxOnly: inboxOnly, step: forAnySchema,
		})
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSpace(script), "\n")
	}
	vectors.Schema{Version: len(h), Migrate: lines(false), Inbox: lines(true)}.Check(t, "postgresql")
}

// forAnySchema translates a migration's template into an SQL expression, so that the server fills in
// the schema and the shards from the script's variables.
func forAnySchema(m migration) (string, error) {
	t, err := template.New("").Funcs(migrationFunctions).Parse(deferShards(m.text, m.text.Root))
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = t.Option("missingkey=error").Execute(&text, map[string]string{
		"Schema":        code(", schema_id, "),
		"SchemaLiteral": code(", replace(schema_id, '''', ''''''), "),
		"SchemaText":    code(", quote_literal(schema_name), "),
	})
	parts := strings.Split(text.String(), "\x00")
	for i := 0; i < len(parts); i += 2 {
		if parts[i] == "" {
			parts[i] = "''"
		} else {
			parts[i] = quoteForTools(parts[i])
		}
	}
	return "array_to_string(ARRAY[" + strings.Join(parts, "") + "], '')", err
}

// code marks SQL that stands between two quoted texts.
func code(sql string) string { return "\x00" + sql + "\x00" }

// deferShards returns the source of a template with code in place of each use of the shards. A use
// that it does not know stays, and fails when the template runs.
func deferShards(t *template.Template, list *parse.ListNode) (source string) {
	if list == nil {
		return ""
	}
	for _, node := range list.Nodes {
		text := node.String()
		switch n := node.(type) {
		case *parse.TemplateNode:
			text = deferShards(t, t.Lookup(n.Name).Root)
		case *parse.ActionNode:
			switch n.Pipe.String() {
			case ".", "$shard":
				text = code(", shard::text, ")
			case "len .Shards", "len $.Shards":
				text = code(", shards::text, ")
			}
		case *parse.RangeNode:
			if strings.HasSuffix(n.Pipe.String(), ".Shards") {
				text = code(", (SELECT string_agg(concat(") + deferShards(t, n.List) + code("), '' ORDER BY shard) FROM generate_series(0, shards - 1) AS shard), ")
			}
		case *parse.IfNode:
			condition := "shard > 0"
			if numbers, ok := strings.CutPrefix(n.Pipe.String(), "eq (len .Shards) "); ok {
				condition = fmt.Sprintf("shards IN (%s)", strings.ReplaceAll(numbers, " ", ", "))
			} else if n.Pipe.String() != "$i" {
				break
			}
			text = code(", CASE WHEN "+condition+" THEN concat(") + deferShards(t, n.List) + code(") ELSE concat(") + deferShards(t, n.ElseList) + code(") END, ")
		}
		source += text
	}
	return source
}
