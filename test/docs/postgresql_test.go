package docs

import (
	osexec "os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

const postgresql = "../../docs/operate/postgresql.md"

// The table of roles in the document has those that `postrider migrate print --roles`
// creates. (What the roles can do is tried in test/program/roles.)
func TestDocumentedRolesAreThoseOfTheCommand(t *testing.T) {
	command := osexec.CommandContext(t.Context(), programs.Path(programs.Postrider), "migrate", "print", "--roles")
	command.Dir = t.TempDir() // without a file of settings
	printed, err := command.Output()
	if err != nil {
		t.Fatal(err)
	}
	list := regexp.MustCompile(`FOREACH role IN ARRAY ARRAY\['([^]]+)'\]`).FindSubmatch(printed)
	if list == nil {
		t.Fatalf("the command creates no roles:\n%s", printed)
	}
	var documented []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(postrider_[a-z]+)` \\|").FindAllStringSubmatch(textOf(t, postgresql), -1) {
		documented = append(documented, row[1])
	}
	if created := strings.Split(string(list[1]), "', '"); !slices.Equal(documented, created) {
		t.Errorf("%s has the roles %v, the command creates %v", postgresql, documented, created)
	}
}

// The SQL of the documents runs.
func TestDocumentedSQLRuns(t *testing.T) {
	pool := connect(t, pgtest.Database(t))
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"../../docs/operate/monitor.md", postgresql} { // which ends with uninstalling
		for _, sql := range blocksOf(t, file, "sql") {
			exec(t, pool, sql)
		}
	}
}
