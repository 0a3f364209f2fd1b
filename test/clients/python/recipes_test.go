package python

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// The server starts before the tables exist, and its worker begins once they do.
func TestLifespanRecipeWaitsForTheDatabase(t *testing.T) {
	t.Parallel()
	p := newProject(t, pgtest.Database(t))
	command := p.follow(t, section(t, "FastAPI and Starlette"))[0]
	server := p.start(t, fmt.Sprintf("%s --host 127.0.0.1 --port %d", command, must(reserve.Ports(1))[0]))
	server.Said("waiting for the database")
	p.sh(t, `psql "$DATABASE_URL" -Xc "CREATE TABLE invoices (order_id int)"
		postrider migrate up
		psql "$DATABASE_URL" -Xc "SELECT postrider.enqueue_message('orders', '{\"order_id\": 4711}')"`)
	server.Said("billed")
	server.Terminate()
	if got := p.invoices(t, "invoices"); got != "4711" {
		t.Errorf("the invoices are %q", got)
	}
}

// withFastAPI adds FastAPI and its test client. The libraries of pyclient have all else that they need.
func (p project) withFastAPI(t *testing.T) project {
	const requirements = "annotated-doc==0.0.7\nfastapi==0.171.0\nhttpcore2==2.19.0\nhttpx2==2.19.0\ntruststore==0.10.5\n"
	python := must(pypi.Install(t.Context(), "fastapi", []byte(requirements)))
	return p.with("PYTHONPATH=" + run(t, p.dir, nil, python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'), end='')"))
}

// The server bills an order. The recipe's test is refused while that runs, and later passes despite its data.
func TestTheRecipeForFastAPI(t *testing.T) {
	t.Parallel()
	p, port := newProject(t, pgtest.Database(t)).withFastAPI(t), must(reserve.Ports(1))[0]
	p.sh(t, `psql "$DATABASE_URL" -Xc "CREATE TABLE orders (id int); CREATE TABLE invoices (order_id int)"; postrider migrate up`)
	command := p.follow(t, section(t, "FastAPI with a synchronous session"))[0]
	server := p.start(t, fmt.Sprintf("%s --host 127.0.0.1 --port %d", command, port))
	server.Said("Uvicorn running")
	client := http.Client{Timeout: programs.Patience}
	response := must(client.Post(fmt.Sprintf("http://127.0.0.1:%d/orders", port), "application/json", strings.NewReader(`{"id": 4711}`)))
	response.Body.Close()
	server.Said("billed 4711")

	steps := step.FindAllStringSubmatch(section(t, "Test a request that commits"), -1)
	name, test, runTest := steps[0][2], steps[0][3], steps[1][1]
	addPiece(filepath.Join(p.dir, name), test)
	p.says(t, "! "+runTest, "is running on this database")
	server.Terminate()
	if got := p.invoices(t, "invoices"); got != "4711" {
		t.Errorf("the invoices are %q", got)
	}

	addPiece(filepath.Join(p.dir, "test_forgotten.py"), strings.Replace(test, ", committed=True", "", 1))
	p.says(t, "! python -m unittest test_forgotten", "test_forgotten.py:", "RuntimeWarning", "pass committed=True", "0 != 1")
	p.says(t, runTest, "Ran 1 test")
}

// withAlembicRecipe saves the recipe's command and functions for alembicUpgrade.
func (p project) withAlembicRecipe(t *testing.T, functions string) project {
	addPiece(filepath.Join(p.dir, "functions.py"), functions)
	return p.with("NEW_REVISION=" + advised(t, "Run `alembic (.*?)`", section(t, "Alembic")))
}

// alembicUpgrade adds the recipe's revision to a project that has one already, and runs both.
const alembicUpgrade = `
import os, pathlib, shlex, sys, unittest
import sqlalchemy
from alembic import command, config, util

driver = sys.argv[1]
command.init(config.Config("alembic.ini"), "migrations", "async" if "async" in driver else "generic")
command.revision(config.Config("alembic.ini"), "the application's own tables")
config.main(shlex.split(os.environ["NEW_REVISION"]))
[revision] = pathlib.Path("migrations/versions").glob("*_postrider_s_tables.py")
revision.write_text(revision.read_text().partition("def upgrade")[0] + pathlib.Path("functions.py").read_text())
settings, env = config.Config("alembic.ini"), pathlib.Path("migrations/env.py")
url = sqlalchemy.make_url(os.environ["DATABASE_URL"]).set(drivername=driver, query={})
settings.set_main_option("sqlalchemy.url", url.render_as_string(hide_password=False))
command.upgrade(settings, "head")
`

// alembicCheck runs the revision twice. Autogenerate must drop our tables, but not with the recipe's argument.
const alembicCheck = alembicUpgrade + `
command.downgrade(settings, "base")
command.upgrade(settings, "head")

def configure(argument):
    text = env.read_text().replace("target_metadata = None", "import sqlalchemy; target_metadata = sqlalchemy.MetaData()")
    env.write_text(text.replace("connection=connection,", "connection=connection," + argument))

configure(f"include_schemas={'postgresql' in driver},")
unittest.TestCase().assertRaisesRegex(util.AutogenerateDiffsDetected, "remove_table", command.check, settings)
configure(sys.argv[2])
command.check(settings)
`

func TestAlembic(t *testing.T) {
	testsize.Slow(t)
	recipe := section(t, "Alembic")
	check := func(t *testing.T, db, driver string) {
		p := newProject(t, db).withAlembicRecipe(t, step.FindStringSubmatch(recipe)[3])
		run(t, p.dir, p.env, pyclient.Python(t), "-c", alembicCheck, driver, regexp.MustCompile("include_name=.*").FindString(recipe))
		if out := p.sh(t, "postrider migrate up"); !strings.Contains(strings.ToLower(out), "nothing to do") {
			t.Error(out)
		}
	}
	for _, driver := range []string{"asyncpg", "psycopg", "psycopg2"}[:testsize.PickWide(1, 3)] {
		t.Run(driver, func(t *testing.T) { check(t, pgtest.Database(t), "postgresql+"+driver) })
	}
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		check(t, mysqltest.URL(mysqltest.Database(t, f)), "mysql+pymysql")
	})
}
