package dashboard

import (
	"path"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
)

// test/program/dashboard compares the answers with the description.
func TestDescriptionHasTheEndpoints(t *testing.T) {
	d := start(t, Config{})
	var doc struct {
		Paths      map[string]map[string]struct{ Parameters []map[string]string }
		Components struct {
			Parameters map[string]struct{ Name, In string }
		}
	}
	if err := yaml.Unmarshal(ask(d, "GET /api/v1/openapi.yaml").Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	described, served := map[string][]string{}, map[string][]string{}
	for at, operations := range doc.Paths {
		for method, op := range operations {
			var query []string
			for _, ref := range op.Parameters {
				if p := doc.Components.Parameters[path.Base(ref["$ref"])]; p.In == "query" {
					query = append(query, p.Name)
				}
			}
			described[strings.ToUpper(method)+" "+at] = query
		}
	}
	for _, e := range d.endpoints() {
		served[e.method+" "+e.path] = e.query
	}
	if diff := cmp.Diff(described, served); diff != "" {
		t.Error(diff)
	}
}
