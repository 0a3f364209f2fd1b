package python

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/mysqlclients"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

func TestThePackageOnMySQL(t *testing.T) {
	python, dir := pyclient.Python(t), t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata")))
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		mysqlclients.Check(t, f, []string{"SQLAlchemy", "Session", "AsyncSQLAlchemy", "Django"}, func(env string) {
			run(t, dir, []string{env, "VECTORS=" + must(filepath.Abs(vectors)), keepBytecode}, python, "-m", "unittest", "test_mysql")
		})
	})
}

// With the guide's pieces for MySQL, the project's migration and its own test pass.
func TestTheGuideForDjangoOnMySQL(t *testing.T) {
	path := []string{filepath.Dir(pyclient.Python(t)), filepath.Dir(programs.Path(programs.Postrider)), os.Getenv("PATH")}
	steps, pieces := step.FindAllStringSubmatch(section(t, "With Django")+section(t, "MySQL and MariaDB"), -1), map[string]string{}
	for _, s := range steps {
		pieces[s[2]] = s[3]
	}
	delete(pieces, "")
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		dir := t.TempDir()
		env := []string{"DATABASE_URL=" + mysqltest.URL(mysqltest.Database(t, f)), "PATH=" + strings.Join(path, ":"), keepBytecode}
		run(t, dir, env, "sh", "-ec", step.FindAllStringSubmatch(section(t, "Install"), -1)[2][1]+steps[0][1])
		for name, piece := range pieces {
			addPiece(filepath.Join(dir, name), piece)
		}
		if out := run(t, dir, env, "sh", "-ec", "python manage.py makemigrations; python manage.py test"); !strings.Contains(out, "Ran 1 test") {
			t.Error(out)
		}
	})
}
