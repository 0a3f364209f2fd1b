package python

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/mysqlclients"
	"github.com/postrider/postrider/test/internal/pyclient"
)

func TestThePackageOnMySQL(t *testing.T) {
	python, dir := pyclient.Python(t), t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata")))
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		mysqlclients.Check(t, f, []string{"SQLAlchemy", "Session", "AsyncSQLAlchemy", "Django"}, func(env string) {
			run(t, dir, []string{env, "VECTORS=" + must(filepath.Abs(vectors)), keepBytecode}, python, "-m", "unittest", "test_many", "test_order", "test_timers", "test_limits.Sizes.test_payload", "test_mysql")
		})
	})
}
