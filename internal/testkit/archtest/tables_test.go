package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/transport/scheme"
)

// knowBrokers are the folders that may import a broker or its client, or name its scheme.
var knowBrokers = []string{
	"internal/transport/scheme",                                     // the table of destinations
	"program/internal/publishers",                                   // the table of openers
	"program/internal/prove/target",                                 // the openers' column Target
	"cloudevents",                                                   // CloudEvents' bindings
	"broker", "internal/transport/awsmsg", "internal/transport/msk", // their own folders
	"inbox/redisinbox", "program/internal/inboxes", // Redis as a database
}

// knowDatabases may ask for one kind of database.Database. Adopt, backfill and fleets need PostgreSQL.
var knowDatabases = []string{"program/internal/databases/databases.go", "program/internal/cli/adopt.go", "program/internal/cli/backfill.go", "program/internal/service/fleet.go", "program/internal/cli/prove_relay.go"}

var (
	brokerImport   = regexp.MustCompile(`/broker/\w+broker$|franz-go|nats-io|amqp091|go-redis|/pubsub|/service/(sqs|sns|eventbridge)`)
	databaseImport = regexp.MustCompile(`/program/internal/database/`)
)

func TestOnlyTheTablesKnowBrokersAndDatabases(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	known := 0
	for _, p := range packages {
		if withinAny(p.Path, testHelpers...) || withinAny(p.Path, "bench", "examples") {
			continue
		}
		files, _ := filepath.Glob(filepath.Join(top, p.Path, "*.go"))
		for _, path := range slices.DeleteFunc(files, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			name := p.Path + "/" + filepath.Base(path)
			brokers, databases := knowledge(t, path, nil)
			known += len(brokers)
			if len(brokers) > 0 && !withinAny(name, knowBrokers...) {
				t.Errorf("%s knows a broker (%s): add a column to scheme.Facts or publishers.Opener instead", name, brokers)
			}
			if len(databases) > 0 && !withinAny(name, knowDatabases...) {
				t.Errorf("%s knows a database (%s): add to databases.Kind or database.Database instead", name, databases)
			}
		}
	}
	if known == 0 {
		t.Error("the tree was not read")
	}
}

func TestPlantedKnowledge(t *testing.T) {
	for code, want := range map[string]string{
		`import "` + Module + `/broker/natsbroker"`:                "1 0",
		`import "github.com/twmb/franz-go/pkg/kgo"`:                "1 0",
		`var b = s == "kafka" || strings.HasPrefix(s, "amqps://")`: "2 0",
		`var help = "for example sqs://orders"`:                    "0 0",
		`import "` + Module + `/program/internal/database/sqlite"`: "0 1",
	} {
		if brokers, databases := knowledge(t, "x.go", "package x\n"+code); fmt.Sprint(len(brokers), len(databases)) != want {
			t.Errorf("%s: found %q and %q, want %s", code, brokers, databases, want)
		}
	}
}

// knowledge returns a file's imports of brokers and databases, and its texts that are a broker's scheme.
func knowledge(t *testing.T, path string, source any) (brokers, databases []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ImportSpec:
			if imported, _ := strconv.Unquote(node.Path.Value); brokerImport.MatchString(imported) {
				brokers = append(brokers, imported)
			} else if databaseImport.MatchString(imported) {
				databases = append(databases, imported)
			}
		case *ast.BasicLit:
			text, _ := strconv.Unquote(node.Value)
			word := strings.TrimRight(text, ":/")
			if _, is := scheme.Find(word); is && !slices.Contains([]string{"http", "https", "tls", scheme.Stdout}, word) { // those mean other things, too
				brokers = append(brokers, text)
			}
		}
		return true
	})
	return brokers, databases
}

// No page lists the internal packages, so each says itself what it is for.
func TestInternalPackagesHaveAComment(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range packages {
		files, _ := filepath.Glob(filepath.Join(top, p.Path, "*.go"))
		if strings.Contains(p.Path, "internal/") && !within(p.Path, "test") && !slices.ContainsFunc(files, func(path string) bool {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
			return err == nil && file.Doc.Text() != ""
		}) {
			t.Errorf("%s has no package comment", p.Path)
		}
	}
}
