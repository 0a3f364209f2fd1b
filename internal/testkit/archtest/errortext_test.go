package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Only package errortext may look into a stored error. Others can ask whether there is one, and whether two are the same.
func TestOnlyErrortextReadsStoredErrors(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	read := 0
	for _, p := range packages {
		if withinAny(p.Path, "internal/storage/errortext", "internal/testkit", "bench", "examples", "test") {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(top, p.Path, "*.go"))
		for _, path := range slices.DeleteFunc(files, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			read++
			for _, place := range readsOfErrors(t, path, nil) {
				t.Errorf("%s looks into a stored error: use the types of package waits, or package errortext", place)
			}
		}
	}
	if read == 0 {
		t.Error("the tree was not read")
	}
}

func TestPlantedReadsOfErrors(t *testing.T) {
	for code, want := range map[string]int{
		`d.Error == stored.Succeeded`:                          1,
		`d.Error == coverage.DroppedError`:                     1,
		`"gone" != r.LastError`:                                1,
		`strings.Contains(k.Head.Error, words)`:                1,
		`strings.CutPrefix(strings.ToLower(m.Error), "waits")`: 1,
		`pattern.FindString(row.Error)`:                        1,
		`fmt.Sscanf(d.Error, format, &n)`:                      1,
		`func() { switch o.Error { case cutOff: } }`:           1,
		"`DELETE FROM parked WHERE error = '` + words + `'`":   1,
		"`SELECT 1 WHERE state = 'pending' AND p.error <> $4`": 1,
		"`CASE WHEN error LIKE 'waits%' THEN 1 END`":           1,
		"`SELECT starts_with(o.error, $1)`":                    1,
		"`SELECT instr(error, ?1)`":                            1,
		`m.Error != "" && f.Error == p.Error`:                  0,
		`strings.Contains(err.Error(), "refused")`:             0,
		"`UPDATE parked SET error = $1 WHERE o.error = ''`":    0,
		"`UPDATE parked SET attempts = 1, error = o.error`":    0,
	} {
		if got := readsOfErrors(t, "x.go", "package x\nvar _ = "+code); len(got) != want {
			t.Errorf("%s: found %q, want %d", code, got, want)
		}
	}
}

var (
	// searchesInSQL finds a function or a condition on the column error, apart from a comparison with ''.
	searchesInSQL = regexp.MustCompile(`\b(starts_with|strpos|instr|LOCATE|position|substr|substring|replace)\([^()]*\berror\b|` +
		`\berror( NOT)? (LIKE|ILIKE|IN|~)|\b(WHERE|AND|OR|WHEN|ON|NOT) \(*(\w+\.)?error (=|<>) ([^']|'[^'])|[$?]\d+(::text)? = \(SELECT error\b`)
	// searchesInGo finds the functions that search or parse a text, in the packages strings, fmt and regexp.
	searchesInGo = regexp.MustCompile(`^(Contains|Has(Pre|Suf)fix|Cut(Pre|Suf)fix|(Last)?Index|Split|Fields|EqualFold|Sscan|Find|Match|ReplaceAllString)`)
)

// readsOfErrors returns the places in a file that compare, search or parse the text of a stored error.
func readsOfErrors(t *testing.T, path string, source any) (places []string) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		if readsError(node) {
			places = append(places, files.Position(node.Pos()).String())
		}
	}
	return places
}

func readsError(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.BasicLit:
		return searchesInSQL.MatchString(node.Value)
	case *ast.SwitchStmt:
		return isErrorField(node.Tag)
	case *ast.BinaryExpr:
		isComparison := node.Op == token.EQL || node.Op == token.NEQ
		return isComparison && (isErrorField(node.X) && isFixedText(node.Y) || isErrorField(node.Y) && isFixedText(node.X))
	case *ast.CallExpr:
		function, ok := node.Fun.(*ast.SelectorExpr)
		if !ok || lastName(function.X) == "errortext" || len(node.Args) == 0 {
			return false
		}
		isCut := function.Sel.Name == "Cut" && lastName(function.X) == "strings"
		return (isCut || searchesInGo.MatchString(function.Sel.Name)) && hasErrorField(node.Args[0])
	}
	return false
}

// isErrorField reports whether an expression is a field in which our types keep a stored error.
func isErrorField(e ast.Expr) bool {
	field, ok := e.(*ast.SelectorExpr)
	if !ok || lastName(field.X) == "adminview" { // its Error is a level
		return false
	}
	return field.Sel.Name == "Error" || field.Sel.Name == "LastError"
}

// hasErrorField also looks into the arguments of calls.
func hasErrorField(e ast.Expr) bool {
	call, isCall := e.(*ast.CallExpr)
	return isErrorField(e) || isCall && slices.ContainsFunc(call.Args, hasErrorField)
}

// isFixedText reports whether an expression is neither empty nor another error, by the names that we give to these.
func isFixedText(e ast.Expr) bool {
	return !otherError.MatchString(types.ExprString(e))
}

var otherError = regexp.MustCompile(`^""$|^description$|^\w\.(\w+\.)*\w*Error$|^clean\.ErrorText\(`)
