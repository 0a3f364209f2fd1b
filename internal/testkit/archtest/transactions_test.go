package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ownBegins says how often a file begins a transaction on PostgreSQL without internal/postgres/pgtx.
var ownBegins = map[string]int{
	"program/internal/database/pgdb/session.go":  1, // it locks nothing
	"program/internal/database/sqlite/sqlite.go": 1, // SQLite
	"program/internal/fleet/pool.go":             2, // it passes calls on
	"program/internal/worker/parent.go":          1, // a line of the protocol
	"internal/postgres/admin_audit.go":           1, // a savepoint
	"internal/postgres/history.go":               2, // it passes calls on
	"store/pgstore/inbox.go":                     1, // it runs a user's handler
	"store/pgstore/inbox_tx.go":                  3, // likewise
	"internal/postgres/script.go":                1, // pgtx.LimitScript follows
}

// The server would keep the locks of any other transaction for as long as its client is frozen.
func TestTransactionsBeginInPgtx(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	notProduct := []string{"internal/postgres/pgtx", "internal/testkit/pgtest", "internal/servers/pgserver", "program/internal/prove", "bench", "examples", "test"}
	found := map[string]int{}
	for _, p := range packages {
		usesPostgres := slices.ContainsFunc(p.Imports, func(i string) bool { return strings.Contains(i, "/pgx/") || strings.HasSuffix(i, "/pgstore") })
		if !usesPostgres || withinAny(p.Path, notProduct...) {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(top, p.Path, "*.go"))
		for _, path := range slices.DeleteFunc(files, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			name := p.Path + "/" + filepath.Base(path)
			if found[name] = begins(file); found[name] > ownBegins[name] {
				t.Errorf("%s begins a transaction itself: use internal/postgres/pgtx", name)
			}
		}
	}
	for name, want := range ownBegins {
		if found[name] < want {
			t.Errorf("%s begins %d transactions itself, and ownBegins says %d", name, found[name], want)
		}
	}
}

var beginInSQL = regexp.MustCompile(`^.\s*((BEGIN|begin)(;|.$| (?i:ISOLATION|READ|TRANSACTION|IMMEDIATE))|START TRANSACTION)`)

// begins counts the calls and the texts that begin a transaction.
func begins(file *ast.File) (n int) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.BasicLit:
			if beginInSQL.MatchString(node.Value) {
				n++
			}
		case *ast.SelectorExpr:
			if slices.Contains([]string{"Begin", "BeginTx", "BeginFunc", "BeginTxFunc"}, node.Sel.Name) && !slices.Contains([]string{"pgtx", "sweep"}, lastName(node.X)) {
				n++
			}
		}
		return true
	})
	return n
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
