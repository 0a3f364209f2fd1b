package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const top = "../../.."

func TestWorkspaceKeepsTheRules(t *testing.T) {
	packages, err := Packages(top)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(packages, func(p Package) bool { return p.Path == "outbox" && len(p.Imports) > 0 }) {
		t.Fatalf("the tree was not read: %v", packages)
	}
	for _, wrong := range Check(packages) {
		t.Error(wrong)
	}
}

func TestRootModuleStaysLight(t *testing.T) {
	modules, err := Required(filepath.Join(top, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	if len(modules) == 0 {
		t.Fatal("go.mod was not read")
	}
	for _, wrong := range CheckModules(modules) {
		t.Error(wrong)
	}
}

// heavyPackages add much to an application's binary.
var heavyPackages = map[string]string{
	"net/http": "its initialization links the HTTP client; keep what needs it in another package",
}

func TestRootPackageStaysLight(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", Module).Output()
	linked := strings.Fields(string(out))
	if err != nil || !slices.Contains(linked, Module+"/store/pgstore") {
		t.Fatalf("the packages were not listed: %v\n%s", err, out)
	}
	light := append([]string{Module, "github.com/jackc"}, coreModules...)
	for _, imported := range linked {
		if isModule(imported) && !withinAny(imported, light...) {
			t.Errorf("the root package links %s", imported)
		}
		if reason, heavy := heavyPackages[imported]; heavy {
			t.Errorf("the root package links %s: %s", imported, reason)
		}
	}
}

// In each chain, a package imports the next one. Ours begin with a slash.
func TestPlantedViolations(t *testing.T) {
	const allowed = ""
	for chain, want := range map[string]string{
		"/outbox github.com/google/uuid":                       allowed,
		"/relay /internal/new golang.org/x/time/rate":          allowed,
		"/outbox github.com/jackc/pgx/v5":                      "needs no modules",
		"/relay /relay/internal/a /internal/b example.com/sdk": "needs no modules",
		"/inbox /inbox/dynamoinbox":                            "knows no adapter",
		"/relay /internal/new /store/pgstore":                  "knows no adapter",

		"/broker/newbroker /internal/new example.com/sdk":           allowed,
		"/store/newstore /internal/storage/new /outbox":             allowed,
		"/broker/kafkabroker/mskiam /broker/kafkabroker":            allowed,
		"/store/sqlitestore /store/pgstore":                         "independent",
		"/broker/snsbroker /internal/transport/a /broker/sqsbroker": "independent",
		"/newfolder /telemetry":                                     "independent",

		"/store/newstore /internal/storage/new /relay": "nothing in",
		"/store/sqlitestore /internal/postgres":        "nothing in",
		"/internal/text/new /internal/admin":           "nothing in",
		"/internal/admin/new /internal/text/new":       allowed,

		"/ /internal/handler/typed /store/pgstore": allowed,
		"/program/internal/new /broker/sqsbroker":  allowed,
		"/telemetry /":                  "downwards",
		"/relay /internal/new /program": "downwards",

		"/internal/testkit/conformance testing":              allowed,
		"/test/internal/new /internal/testkit/pgtest":        allowed,
		"/internal/testkit/new /internal/servers/pgserver":   allowed,
		"/program/internal/prove /internal/servers/pgserver": allowed,
		"/internal/new testing/synctest":                     "only for tests",
		"/cmd/postrider /internal/testkit/conformance":       "only for tests",
		"/examples/orders /internal/testkit/new":             "only for tests",
		"/program/internal/service /internal/servers/new":    "starts servers",
	} {
		var packages []Package
		names := strings.Fields(chain)
		for i, imported := range names[1:] {
			if strings.HasPrefix(imported, "/") {
				imported = strings.TrimSuffix(Module+imported, "/")
			}
			packages = append(packages, Package{Path: strings.TrimPrefix(names[i], "/"), Imports: []string{imported}})
		}
		got := strings.Join(Check(packages), "\n")
		if (got == allowed) != (want == allowed) || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", chain, got, want)
		}
	}
}

func TestPlantedModules(t *testing.T) {
	wrong := CheckModules([]string{
		"github.com/jackc/pgx/v5", "github.com/sivchari/kumo", "github.com/riverqueue/river", "github.com/ncruces/go-strftime",
		"github.com/ncruces/go-sqlite3", "github.com/ThreeDotsLabs/watermill-sql/v4", "github.com/Shopify/toxiproxy/v2",
	})
	if len(wrong) != 5 {
		t.Errorf("found %d of 5: %q", len(wrong), wrong)
	}
}

// Files of every build tag count, tests and folders that the go command ignores do not.
func TestReadsTheTree(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"relay/relay.go":         "package relay\nimport \"fmt\"\n",
		"relay/relay_windows.go": "//go:build windows\n\npackage relay\nimport \"example.com/win\"\n",
		"relay/relay_test.go":    "package relay\nimport \"testing\"\n",
		"relay/testdata/x.go":    "package x\nimport \"os\"\n",
		".hidden/x.go":           "package x\nimport \"os\"\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	packages, err := Packages(dir)
	if err != nil {
		t.Fatal(err)
	}
	if len(packages) != 1 || packages[0].Path != "relay" || strings.Join(packages[0].Imports, " ") != "fmt example.com/win" {
		t.Errorf("got %+v", packages)
	}
}
