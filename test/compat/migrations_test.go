package compat

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var repository = os.DirFS("../..")

// migrationFiles returns the paths of one migration's files in the repository.
func migrationFiles(t *testing.T, dialect string, number int) []string {
	t.Helper()
	store := map[string]string{"postgres": "internal/postgres", "sqlite": "store/sqlitestore", "mysql": "store/mysqlstore"}[dialect]
	paths, err := fs.Glob(repository, fmt.Sprintf("%s/migrations/%04d_*", store, number))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// isCurrent reports whether no migration was added after a released version.
func isCurrent(t *testing.T, version, kind string) bool {
	t.Helper()
	return len(migrationFiles(t, dialect(kind), schemaVersions[version][dialect(kind)]+1)) == 0
}

// A database never runs a migration twice, so an edit would reach only new databases.
func TestReleasedMigrationsAreUnchanged(t *testing.T) {
	recorded, err := os.ReadFile("testdata/" + latest + "/migrations.sha256")
	if err != nil {
		t.Fatal(err)
	}
	folder := regexp.MustCompile(`\S+/`) // a file may move
	var got []string
	for dialect, last := range schemaVersions[latest] {
		for i := range last {
			for _, path := range migrationFiles(t, dialect, i+1) {
				text, err := fs.ReadFile(repository, path)
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, fmt.Sprintf("%x  %s\n", sha256.Sum256(text), folder.ReplaceAllString(path, "")))
			}
		}
	}
	slices.Sort(got)
	if diff := cmp.Diff(slices.Sorted(strings.Lines(folder.ReplaceAllString(string(recorded), ""))), got); diff != "" {
		t.Errorf("released migrations have changed; add a new one instead (-released +now):\n%s", diff)
	}
}
