package python

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// searchPath returns a PATH variable with the given Python and the binary.
func searchPath(python string) string {
	return "PATH=" + filepath.Dir(python) + ":" + filepath.Dir(programs.Path(programs.Postrider)) + ":" + os.Getenv("PATH")
}

// The package migrates an empty database, and its workers run on the result.
func TestMigrateAndWork(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	python, dir := pyclient.Python(t), t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata")))
	check := func(t *testing.T, urls string, tests ...string) {
		env := []string{urls, searchPath(python), "VECTORS=" + must(filepath.Abs(vectors)), keepBytecode,
			fmt.Sprintf("PATIENCE_SECONDS=%.0f", programs.Patience.Seconds())}
		run(t, dir, env, python, append([]string{"-m", "unittest"}, tests...)...)
	}
	for name, tests := range map[string][]string{
		"postgresql":  {"test_migrate", "test_worker"},
		"hangs":       {"test_hangs"},
		"application": {"test_application", "test_threads"},
		"topics":      {"test_topic_handlers", "test_timer_worker"},
		"calls":       {"test_cron", "test_give_up", "test_middleware"}, // test_cron resets, which a later test's cut-off stop would prevent
		"tls":         {"test_pool_tls"},
		"errors":      {"test_stored_errors"},
		"no Django":   {"test_own_connections", "test_deadline"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, fmt.Sprintf(`URLS={"admin": %q, "writer": %[1]q}`, pgtest.Database(t)), tests...)
		})
	}
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		urls := fmt.Sprintf(`MYSQL={"admin": %q, "application": %[1]q}`, mysqltest.URL(mysqltest.Database(t, f)))
		check(t, urls, "test_migrate", "test_worker.Handlers", "test_hangs", "test_topic_handlers.Batches", "test_timer_worker")
		check(t, urls, "test_own_connections")
	})
}
