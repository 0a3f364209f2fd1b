package sqltemplate_test

import (
	"strings"
	"testing"
	"text/template"

	"github.com/postrider/postrider/store/internal/sqltemplate"
)

var functions = map[string]any{"words": strings.Fields, "upper": strings.ToUpper}

var values = sqltemplate.Values{
	"Name": "it's <a>", "Empty": "", "Zero": 0, "Two": 2, "Yes": true, "No": false,
	"Numbers": []int{0, 1, 2}, "Names": []string{"a", "b"}, "None": []int{},
	"Steps": []sqltemplate.Values{{"Name": "first"}, {"Name": "second"}},
}

func fill(text string) (string, error) {
	t, err := sqltemplate.Parse("test", text, functions)
	if err != nil {
		return "", err
	}
	return t.Execute(values)
}

func TestOutputIsThatOfTextTemplate(t *testing.T) {
	for _, text := range []string{
		``,
		"a \n{{- /* comment */ -}}\n b {{.Name}} {{.Two}} {{.Yes}} {{\"x\"}} {{7}}",
		`{{if .Empty}}a{{else if .Zero}}b{{else if .No}}c{{else if .None}}d{{else}}e{{end}}`,
		`{{if .Name}}a{{end}}{{if .Two}}b{{end}}{{if .Yes}}c{{end}}{{if .Names}}d{{end}}{{if .}}e{{end}}`,
		`{{range .Numbers}}{{.}} of {{len $.Numbers}};{{end}}{{range .None}}a{{end}}`,
		`{{range $i, $name := .Names}}{{if $i}}, {{end}}{{$name}}{{end}}`,
		`{{range $a := words "x y"}}{{range $b := $.Names}}{{$a}}{{$b}}{{end}}{{end}}`,
		`{{range .Steps}}{{.Name}}{{end}} {{(index .Steps 1).Name}} {{index .Names 0}}`,
		`{{$v := "outer"}}{{if .Yes}}{{$v = "assigned"}}{{end}}{{$v}}`,
		`{{$v := "outer"}}{{if .Yes}}{{$v := "inner"}}{{$v}}{{end}}{{range $v := .Names}}{{end}}{{$v}}`,
		`{{eq (len .Names) 1 2}} {{eq .Two 1 3}} {{eq .Empty ""}} {{gt .Two 1}} {{gt .Two 2}} {{not .Zero}} {{upper .Name}}`,
		`a{{block "part" .}}{{.Two}}{{$.Two}}{{end}}b{{template "part" .}}`,
	} {
		var want strings.Builder
		if err := template.Must(template.New("").Funcs(functions).Parse(text)).Execute(&want, values); err != nil {
			t.Fatal(err)
		}
		got, err := fill(text)
		if err != nil || got != want.String() {
			t.Errorf("%s gives %q, %v; want %q", text, got, err, &want)
		}
	}
}

func TestUnsupportedTemplatesFail(t *testing.T) {
	for text, want := range map[string]string{
		`{{`:                               "unclosed action",
		`{{printf "a"}}`:                   `function "printf" not defined`,
		`{{.Missing}}`:                     ".Missing has no value",
		`{{.Name.Length}}`:                 ".Length has no value",
		`{{template "missing" .}}`:         "block missing: it is not defined",
		`{{$v = 1}}`:                       "$v is not declared",
		`{{with .Name}}a{{end}}`:           "not supported",
		`{{.Name | upper}}`:                "not supported",
		`{{.Name 1}}`:                      "not supported",
		`{{if $v := 1}}a{{end}}`:           "not supported",
		`{{range .Two}}a{{end}}`:           "not supported",
		`{{range .None}}a{{else}}b{{end}}`: "not supported",
		`{{range .Names}}{{break}}{{end}}`: "not supported",
		`{{eq .Two "2"}}`:                  "does not take these arguments",
		`{{gt .Name 1}}`:                   "does not take these arguments",
		`{{index .Names 2}}`:               "does not take these arguments",
		`{{len .Two}}`:                     "does not take these arguments",
		`{{upper .Two}}`:                   "does not take these arguments",
	} {
		got, err := fill(text)
		if err == nil || !strings.Contains(err.Error(), want) || got != "" {
			t.Errorf("%s gives %q, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestABlockRunsAlone(t *testing.T) {
	whole, err := sqltemplate.Parse("test", `a{{block "part" .}}{{.Two}}{{end}}b`, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := whole.Lookup("part").Execute(values); got != "2" || err != nil {
		t.Errorf("got %q, %v; want 2", got, err)
	}
}
