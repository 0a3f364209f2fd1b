package python

import (
	"bytes"
	"compress/gzip"
	"database/sql"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	_ "github.com/postrider/postrider/store/sqlitestore" // the driver
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// sqliteProject returns the Django project of testdata/tasks on SQLite, with the modules of testdata/sqlite.
func sqliteProject(t *testing.T) project {
	p := manageProject(t, "sqlite:db.sqlite3").with("DJANGO_SETTINGS_MODULE=project")
	must(0, os.CopyFS(p.dir, os.DirFS("testdata/tasks")))
	must(0, os.CopyFS(p.dir, os.DirFS("testdata/sqlite")))
	return p
}

// sqlite returns the one value of a query on the project's file.
func (p project) sqlite(t *testing.T, query string) string {
	t.Helper()
	db := must(sql.Open("sqlite", "file:"+filepath.Join(p.dir, "db.sqlite3")+"?_pragma=busy_timeout(60000)"))
	defer db.Close()
	var value sql.NullString
	if err := db.QueryRowContext(t.Context(), query).Scan(&value); err != nil {
		t.Fatal(err)
	}
	return value.String
}

func (p project) awaitInSQLite(t *testing.T, condition string) {
	t.Helper()
	programs.Eventually(t, condition, nil, func() error {
		return programs.Unless(p.sqlite(t, "SELECT "+condition) == "1", "it is false")
	})
}

func TestThePackageOnSQLite(t *testing.T) {
	t.Parallel()
	python, dir := pyclient.Python(t), t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata")))
	released := must(gzip.NewReader(bytes.NewReader(must(os.ReadFile("../../compat/testdata/3ffaded/sqlite.db.gz")))))
	must(0, os.WriteFile(filepath.Join(dir, "first.db"), must(io.ReadAll(released)), 0o600))
	env := []string{"SQLITE=" + filepath.Join(dir, "shop.db"), "FIRST_RELEASE=first.db", "VECTORS=" + must(filepath.Abs(vectors))}
	run(t, dir, append(env, searchPath(python), keepBytecode), python, "-m", "unittest", "test_many", "test_sqlite", "test_sqlite_loans")
}

func TestTheRecipeForSQLite(t *testing.T) {
	t.Parallel()
	newProject(t, "").follow(t, section(t, "SQLAlchemy on SQLite"))
}

func TestDjangoOnSQLiteSurvivesKillsInABacklog(t *testing.T) {
	count := testsize.Pick(200, 1500)
	p := sqliteProject(t)
	// The application waits for the lock as long as only starvation lasts.
	addPiece(filepath.Join(p.dir, "project.py"), fmt.Sprintf("DATABASES['default']['OPTIONS']['timeout'] = %.0f\n", programs.Patience.Seconds()))
	p.sh(t, fmt.Sprintf("python manage.py migrate --run-syncdb; python manage.py shell -c 'import backlog; backlog.place(%d)'", count))
	application := p.start(t, "python manage.py shell -c 'import backlog; backlog.serve()'")
	application.Said("serving")

	const work = "python manage.py postrider_work backlog --queue default"
	const billed = "(SELECT count(*) FROM store_note WHERE text LIKE 'invoice %')"
	for _, part := range []int{count / 4, count / 2} {
		worker := p.start(t, work)
		p.awaitInSQLite(t, fmt.Sprint(billed, " >= ", part))
		worker.Kill()
	}
	worker := p.start(t, work)
	p.awaitInSQLite(t, fmt.Sprintf("(SELECT count(*) FROM store_note WHERE text NOT LIKE 'request %%') >= %d", 2*count+count/10))
	stopAfter(t, worker)
	application.Kill() // this fails the test if it has ended by itself
	p.sh(t, fmt.Sprintf("python manage.py shell -c 'import backlog; backlog.check(%d)'", count))
}

// The worker has calls of 0.2 s for a minute. SQLite alone would hardly ever let another writer in between them.
func TestDjangoOnSQLiteLetsOtherWritersIn(t *testing.T) {
	p := sqliteProject(t)
	addPiece(filepath.Join(p.dir, "project.py"), fmt.Sprintf("DATABASES['default']['OPTIONS']['timeout'] = %.0f\n", programs.Patience.Seconds()))
	p.sh(t, "python manage.py migrate --run-syncdb; python manage.py shell -c 'import backlog; backlog.place(300)'")
	application := p.start(t, "python manage.py shell -c 'import backlog; backlog.serve()'")
	application.Said("serving")
	worker := p.start(t, "python manage.py postrider_work backlog.bill", "CALL_SECONDS=0.2")
	p.awaitInSQLite(t, "(SELECT count(*) FROM store_note WHERE text LIKE 'invoice %') >= 20")
	worker.Kill()
	const turns = `SELECT count(*) >= 4 FROM store_note AS a JOIN store_note AS b ON b.id = a.id + 1
		WHERE a.text LIKE 'invoice %' AND b.text LIKE 'request %'`
	if p.sqlite(t, turns) != "1" {
		t.Errorf("the application had few turns: %s", p.sqlite(t, "SELECT group_concat(text) FROM store_note"))
	}
}

func TestDjangoOnSQLiteRollsBackHandlersThatHang(t *testing.T) {
	t.Parallel()
	p := sqliteProject(t)
	addPiece(filepath.Join(p.dir, "project.py"), `POSTRIDER = {"WORKER": {"settings": {"lease": "6s"}}}`+"\n")
	p.sh(t, `python manage.py migrate --run-syncdb; python manage.py shell -c '
from store.models import *
for key in "in_sql", "in_iterator", "wakes_up", "healthy": publish(orders, key)'`)
	worker := p.start(t, "python manage.py postrider_work hanging")
	worker.Said("handler invoice has held SQLite's write lock for 2 s")
	worker.Said("refused: this handler did not return")
	worker.Said("refused: attempt to write a readonly database")
	p.awaitInSQLite(t, "(SELECT count(*) FROM postrider_parked WHERE state = 'failed' AND attempts = 1) = 3")
	p.awaitInSQLite(t, "(SELECT count(*) FROM postrider_inbox) > 0")
	if notes := p.sqlite(t, "SELECT group_concat(text) FROM store_note"); notes != "healthy" {
		t.Errorf("the notes are %q", notes)
	}
}

// A thread that kept its connection would write to the deleted file, and the relay would count that as handled.
func TestDjangoOnSQLiteFollowsARecreatedFile(t *testing.T) {
	p := sqliteProject(t)
	const create = "python manage.py migrate --run-syncdb; python manage.py shell -c 'from store.models import *; publish(orders, %q)'"
	p.sh(t, fmt.Sprintf(create, "first"))
	addPiece(filepath.Join(p.dir, "project.py"), `POSTRIDER = {"WORKER": {"settings": {"lease": "3s"}}}`+"\n")
	p.start(t, "python manage.py postrider_work hanging")
	p.awaitInSQLite(t, "(SELECT count(*) FROM postrider_cursor WHERE pos = 1 AND unsettled = '[]') = 1")
	p.sh(t, "rm db.sqlite3*; "+fmt.Sprintf(create, "second"))
	p.awaitInSQLite(t, "(SELECT group_concat(text) FROM store_note) IS 'second'")
}

func TestDjangoOnSQLiteInAFolderWithTheSignsOfAURL(t *testing.T) {
	t.Parallel()
	p := sqliteProject(t)
	const folder = "C# why? 100% %41"
	must(0, os.Mkdir(filepath.Join(p.dir, folder), 0o700))
	addPiece(filepath.Join(p.dir, "project.py"), fmt.Sprintf("DATABASES['default']['NAME'] = %q\n", folder+"/db.sqlite3"))
	p.sh(t, "python manage.py migrate --run-syncdb; "+placeOrder)
	stopAfter(t, p.start(t, "python manage.py postrider_work handlers.BILLING"), "billing got 7")
	p.says(t, "python manage.py postrider status", folder)
}

func TestDjangoOnSQLiteAdvice(t *testing.T) {
	t.Parallel()
	const old = "python manage.py %s --settings old"
	p := sqliteProject(t).with("DJANGO_SETTINGS_MODULE=shop", `MORE={"POSTRIDER": {"SHARDS": 8, "SCHEMA": "outbox"}}`)
	addPiece(filepath.Join(p.dir, "old.py"), `from shop import *
import sqlite3.dbapi2 as library
library.sqlite_version, library.sqlite_version_info = "3.36.0", (3, 36, 0)`)

	// Like the package of 0.6.0, an old library records the migrations, and creates no table.
	p.says(t, fmt.Sprintf(old, "migrate"), "postrider.W002", "only SQLite 3.36.0", "postrider.0001_initial... OK")
	p.says(t, "! "+placeOrder+" --settings old", "TypeError", "3.37 or later")
	p.says(t, "! "+fmt.Sprintf(old, "postrider_work handlers.BILLING"), "CommandError", "3.37 or later")
	p.sh(t, advised(t, "run `(python manage.py migrate)`", p.sh(t, "! "+placeOrder)))
	p.says(t, placeOrder+"; python manage.py postrider migrate up; python manage.py postrider status", "1 shard")
	p.says(t, "python manage.py check --database default", "no issues")

	addPiece(filepath.Join(p.dir, "deferred.py"), "from shop import *\ndel database['OPTIONS']\n")
	options := advised(t, `Add (.*) to DATABASES`, p.says(t, "python manage.py check --settings deferred", "postrider.W007"))
	stopAfter(t, p.start(t, "python manage.py postrider_work handlers.BILLING --skip-checks --settings deferred"), "postrider.W007", "billing got 7")
	addPiece(filepath.Join(p.dir, "deferred.py"), "database.update({"+options+"})\n")
	if out := p.sh(t, "python manage.py check --settings deferred"); strings.Contains(out, "W007") {
		t.Error(out)
	}
}
