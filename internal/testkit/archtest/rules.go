// Package archtest holds the rules of layering, which decide what an application links when it
// imports one of our packages. Its tests check the whole workspace. ARCHITECTURE.md shows the layers.
package archtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Module is the path of the product's module. All packages of the project are below it, also
// those of the nested modules.
const Module = "github.com/postrider/postrider"

// Package is one folder with Go files, whatever their build tags.
type Package struct {
	Path    string   // relative to Module; "" for the module's own folder
	Imports []string // imports of the files that are not tests
}

type layer int

const (
	core    layer = iota // links no adapter and almost no other module
	adapter              // connects the core to one outside system
	wiring               // combines adapters
	private              // an internal package: the rules of each package that links it apply
)

var (
	corePackages = []string{"outbox", "relay", "inbox", "clients/go"}
	coreModules  = []string{"github.com/google/uuid", "github.com/hashicorp/cronexpr", "golang.org/x"}

	// Each subfolder of these is an adapter of its own.
	adapterFamilies = []string{"store", "broker", "inbox"}

	wiringFolders = []string{"", "pgrelay", "outboxtest", "program", "cmd", "examples", "bench", "test"}
	testHelpers   = []string{"outboxtest", "internal/testkit", "test"}

	// Only these and the test helpers may start server processes.
	serverUsers = []string{servers, "program/internal/prove", "examples", "bench"}
)

const servers = "internal/servers"

// neverLinks keeps the subjects apart. The packages in a folder never link the packages that it lists.
var neverLinks = map[string][]string{
	"store":              {"relay"},
	"internal/storage":   {"relay", "internal/postgres"},
	"internal/postgres":  {"relay", "store/pgstore"},
	"internal/admin":     {"relay", "internal/postgres"},
	"internal/connect":   {"relay", "internal/admin", "internal/storage"},
	"internal/transport": {"relay", "internal/admin", "internal/storage"},
	"internal/text":      {"relay", "internal/admin", "internal/storage"},
	"store/mysqlstore":   {"internal/postgres"},
	"store/sqlitestore":  {"internal/postgres"},
}

// layerOf returns the layer of one of our packages. A new public folder is an adapter.
func layerOf(path string) layer {
	switch {
	case slices.Contains(corePackages, path):
		return core
	case withinAny(path, wiringFolders...):
		return wiring
	case slices.Contains(strings.Split(path, "/"), "internal"):
		return private
	}
	return adapter
}

// adapterOf returns the folder of the adapter that a package belongs to.
func adapterOf(path string) string {
	folders := strings.Split(path, "/")
	if slices.Contains(adapterFamilies, folders[0]) {
		return folders[0] + "/" + folders[1]
	}
	return folders[0]
}

// Check returns the violations of the rules, in sorted order.
func Check(packages []Package) []string {
	imports := map[string][]string{}
	for _, p := range packages {
		imports[p.Path] = p.Imports
	}
	var wrong []string
	for _, p := range packages {
		name := strings.TrimSuffix(Module+"/"+p.Path, "/")
		for _, imported := range p.Imports {
			if why := whyNotInProduct(p.Path, imported); why != "" {
				wrong = append(wrong, fmt.Sprintf("%s imports %s: %s", name, imported, why))
			}
		}
		for imported, importer := range linkedBy(p.Path, imports) {
			if why := cmp.Or(whyNotInLayer(p.Path, imported), whyNotInFolder(p.Path, imported)); why != "" {
				wrong = append(wrong, fmt.Sprintf("%s links %s, which %s imports: %s", name, imported, importer, why))
			}
		}
	}
	slices.Sort(wrong)
	return wrong
}

// linkedBy returns what a package imports, itself or through internal packages. The value is the
// package that has the import. Other packages are not followed, because they have rules themselves.
func linkedBy(start string, imports map[string][]string) map[string]string {
	importers := map[string]string{}
	var visit func(string)
	visit = func(importer string) {
		for _, imported := range imports[importer] {
			if _, seen := importers[imported]; seen {
				continue
			}
			importers[imported] = importer
			if path, ours := below(imported); ours && layerOf(path) == private {
				visit(path)
			}
		}
	}
	visit(start)
	return importers
}

// whyNotInLayer returns the rule that forbids a package to link another, or "".
func whyNotInLayer(from, imported string) string {
	fromLayer := layerOf(from)
	if fromLayer == wiring || fromLayer == private {
		return ""
	}
	path, ours := below(imported)
	if !ours {
		if fromLayer == core && isModule(imported) && !withinAny(imported, coreModules...) {
			return "the core needs no modules but " + strings.Join(coreModules, ", ")
		}
		return ""
	}
	switch toLayer := layerOf(path); {
	case toLayer == core || toLayer == private:
		return ""
	case toLayer == wiring:
		return "imports point downwards"
	case fromLayer == core:
		return "the core knows no adapter"
	case adapterOf(from) == adapterOf(path):
		return ""
	}
	return "adapters are independent of each other"
}

// whyNotInFolder returns the rule of neverLinks that forbids a package to link another, or "".
func whyNotInFolder(from, imported string) string {
	path, ours := below(imported)
	for folder, forbidden := range neverLinks {
		if ours && within(from, folder) && slices.Contains(forbidden, path) {
			return "nothing in " + folder + " may know it"
		}
	}
	return ""
}

// whyNotInProduct returns the rule that keeps an import out of the product, or "".
func whyNotInProduct(from, imported string) string {
	if withinAny(from, testHelpers...) {
		return ""
	}
	path, ours := below(imported)
	switch {
	case within(imported, "testing"), ours && withinAny(path, testHelpers...):
		return "it is only for tests"
	case ours && within(path, servers) && !withinAny(from, serverUsers...):
		return "in the product, only postrider prove starts servers"
	}
	return ""
}

// nestedOnly lists modules that the root's go.mod must never list, not even indirectly. They are
// rivals, emulators, servers, browser drivers or ORMs, and belong to the nested modules. An entry
// matches every module path that contains it.
var nestedOnly = []string{
	"/kumo", "ncruces/go-sqlite3", "watermill", "riverqueue/", "pgoutbox", "chromedp", "toxiproxy",
	"nats-server", "kfake", "miniredis", "testcontainers", "mailpit", "dynalite", "goaws",
	"entgo.io/", "gorm.io/", "jmoiron/sqlx", "uptrace/bun", Module + "/clients/go",
}

// CheckModules returns an error text for each required module of the root's go.mod that belongs
// to a nested module.
func CheckModules(required []string) []string {
	var wrong []string
	for _, module := range required {
		for _, word := range nestedOnly {
			if strings.Contains(module, word) {
				wrong = append(wrong, fmt.Sprintf("the root's go.mod lists %s, which belongs to a nested module", module))
			}
		}
	}
	return wrong
}

func within(path, folder string) bool {
	return path == folder || strings.HasPrefix(path, folder+"/")
}

func withinAny(path string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return within(path, folder) })
}

// below returns the path of one of our packages relative to Module.
func below(imported string) (path string, ours bool) {
	if imported == Module {
		return "", true
	}
	return strings.CutPrefix(imported, Module+"/")
}

// isModule reports whether an import belongs to a module, and not to the standard library.
func isModule(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return strings.Contains(first, ".")
}
