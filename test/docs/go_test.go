package docs

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

const (
	goPage        = "../../docs/guide/go.md"
	goRecipesPage = "../../docs/guide/go-recipes.md"
)

// namedFile matches a block that is one file of the Go page's program.
var namedFile = regexp.MustCompile(`^// (\w+\.go)\npackage main\n`)

// The Go page's first program runs, then with readiness and metrics, and then with the broker and the test of the recipes.
func TestTheGoPageRuns(t *testing.T) {
	dir, err := os.MkdirTemp(".", "_page_")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	url, redis := pgtest.Database(t), redisserver.ForTest(t, redisserver.Options{})
	pool := connect(t, url)
	start := func() *programs.Process {
		binary := filepath.Join(t.TempDir(), "shop")
		runIn(t, dir, nil, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, ".")
		env := programs.Environment(t, "DATABASE_URL="+url, "REDIS_URL="+redis.URL()+"?stream=orders", "ADDRESS=127.0.0.1:0")
		return programs.Start(t, env, binary)
	}
	awaitInvoices := func(want int) {
		t.Helper()
		programs.Eventually(t, "each order is billed", nil, func() error {
			var got int
			err := pool.QueryRow(t.Context(), `SELECT count(*) FROM invoices WHERE order_id = '4711' AND cents = 1200`).Scan(&got)
			return programs.Unless(got == want, "%d invoices, %v", got, err)
		})
	}

	sources := blocksOf(t, goPage, "go")
	saveIn(t, dir, "main.go", sources[0])
	first := start()
	awaitInvoices(1)
	first.Stop()

	// follow adds a page's files, and ends main with the call that the page names.
	follow := func(page string) {
		t.Helper()
		call := regexp.MustCompile("`(check\\(serve[^`]+)`").FindStringSubmatch(textOf(t, page))
		if call == nil {
			t.Fatalf("%s does not say how main ends", page)
		}
		saveIn(t, dir, "main.go", regexp.MustCompile(`check\(postrider\.Work\(.*`).ReplaceAllLiteralString(sources[0], call[1]))
		for _, source := range blocksOf(t, page, "go") {
			if name := namedFile.FindStringSubmatch(source); name != nil {
				saveIn(t, dir, name[1], source)
			}
		}
	}

	follow(goPage)
	service := start()
	address := service.Said("listening on ")
	awaitInvoices(2)
	awaitPage(t, address+"/readyz")
	awaitPage(t, address+"/metrics", `postrider_outcomes_total{route="billing",state="sent"} 1`, "postrider_store_up 1")
	service.Stop()

	follow(goRecipesPage)
	service = start()
	address = service.Said("listening on ")
	awaitInvoices(3)
	if order := service.Said("indexing order "); order != "4711" {
		t.Errorf("the consumer got order %q", order)
	}
	awaitPage(t, address+"/readyz")
	awaitPage(t, address+"/metrics", `postrider_outcomes_total{route="redis",state="sent"} 3`, "postrider_store_up 1")
	debug, err := http.Get(address + "/debug/vars")
	if err != nil {
		t.Fatal(err)
	}
	defer debug.Body.Close()
	if debug.StatusCode != http.StatusNotFound {
		t.Errorf("the service publishes its command line in /debug/vars: %s", debug.Status)
	}
	service.Stop()

	runIn(t, dir, []string{"TEST_DATABASE_URL=" + pgtest.Database(t)}, "go", "test", "-count=1", "-vet=off", "-ldflags=-s", "main.go", "serve.go", "broker.go", "main_test.go")
}

// After the page's `go get`, an empty module has all packages of the first program.
func TestGoGetOfTheRootPackageIsEnough(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	runIn(t, root, []string{"GOWORK=off"}, "go", "mod", "graph") // puts each go.mod into the module cache
	dir, offline := t.TempDir(), []string{"GOWORK=off", "GOPROXY=off", "GOSUMDB=off"}
	saveIn(t, dir, "main.go", blocksOf(t, goPage, "go")[0])
	runIn(t, dir, offline, "go", "mod", "init", "example.com/shop")
	runIn(t, dir, offline, "go", "mod", "edit", "-replace", "github.com/postrider/postrider="+root)
	runIn(t, dir, offline, strings.Fields(blocksOf(t, goPage, "sh")[0])...)
	runIn(t, dir, offline, "go", "list", "-deps", ".")
}

// awaitPage waits until a page has the status 200 and contains the texts.
func awaitPage(t *testing.T, url string, texts ...string) {
	t.Helper()
	programs.Eventually(t, url+" is as documented", nil, func() error {
		response, err := programs.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		complete := err == nil && response.StatusCode == http.StatusOK
		for _, text := range texts {
			complete = complete && strings.Contains(string(body), text)
		}
		return programs.Unless(complete, "%s, %v:\n%s", response.Status, err, body)
	})
}
