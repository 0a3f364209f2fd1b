package python

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// These tests delete every message, so they have databases of their own.
func TestTheHelpersForCodeThatCommits(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, database string) {
		python, dir := pyclient.Python(t), t.TempDir()
		must(0, os.CopyFS(dir, os.DirFS("testdata")))
		env := []string{database, "VECTORS=" + must(filepath.Abs(vectors)), searchPath(python), keepBytecode}
		run(t, dir, env, python, "-m", "unittest", "test_committed", "test_joined_session", "test_after_commit")
	}
	t.Run("postgresql", func(t *testing.T) {
		_, urls := database(t)
		check(t, "URLS="+string(must(json.Marshal(urls))))
	})
	t.Run("sqlite", func(t *testing.T) { check(t, "SQLITE="+filepath.Join(t.TempDir(), "shop.db")) })
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		check(t, fmt.Sprintf(`MYSQL={"admin": %[1]q, "application": %[1]q}`, mysqltest.URL(mysqltest.Database(t, f))))
	})
}
