package python

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// manageProject returns the Django project of testdata/manage. Only its settings name the database.
func manageProject(t *testing.T, db string) project {
	p := newProject(t, db)
	must(0, os.CopyFS(p.dir, os.DirFS("testdata/manage")))
	return p.with("POSTRIDER_DB=")
}

func (p project) with(env ...string) project {
	p.env = append(p.env[:len(p.env):len(p.env)], env...)
	return p
}

// says runs a script, which must print all of wants.
func (p project) says(t *testing.T, script string, wants ...string) string {
	t.Helper()
	out := p.sh(t, script)
	for _, want := range wants {
		if !strings.Contains(out, want) {
			t.Fatalf("%s does not say %q:\n%s", script, want, out)
		}
	}
	return out
}

// advised returns the first group of the pattern.
func advised(t *testing.T, pattern, out string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("no advice matches %s:\n%s", pattern, out)
	}
	return found[1]
}

// stopAfter stops a worker when it has printed all of marks.
func stopAfter(t *testing.T, worker *programs.Process, marks ...string) {
	t.Helper()
	for _, mark := range marks {
		worker.Said(mark)
	}
	if code := worker.Terminate(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

const placeOrder = `python manage.py shell -c 'import handlers; handlers.order(7)'`

func TestDjangoAdviceWorksWhenFollowed(t *testing.T) {
	follow := func(t *testing.T, db string) {
		p := manageProject(t, db).with(`MORE={"POSTRIDER": {"SHARDS": 2}}`)
		p.says(t, "! "+placeOrder, "ProgrammingError", "run `python manage.py migrate`")
		p.says(t, "! python manage.py postrider_work handlers.BILLING", "create them with: python manage.py migrate ")
		p.sh(t, advised(t, `create them with: (python manage.py migrate .*)`, p.sh(t, "! python manage.py postrider status")))
		out := p.says(t, placeOrder+"; python manage.py postrider status", "2 shards")
		work := advised(t, `(python manage.py postrider_work .*)`, out)
		stopAfter(t, p.start(t, strings.Replace(work, "postrider_work", "postrider_work handlers.BILLING", 1)), "billing got 7")
	}
	t.Run("PostgreSQL", func(t *testing.T) { follow(t, pgtest.Database(t)) })
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) { follow(t, mysqltest.URL(mysqltest.Database(t, f))) })
}

func TestDjangoAdviceKeepsSettingsAndDatabase(t *testing.T) {
	p := manageProject(t, pgtest.Database(t))
	addPiece(filepath.Join(p.dir, "two.py"), `from shop import *; DATABASES = {"default": {}, "events": database}; POSTRIDER = {"SHARDS": 3}`)
	const manage = "python manage.py postrider --settings two --database events "
	out := p.says(t, "! "+manage+"status", "python manage.py migrate --settings two --database events ")
	p.sh(t, advised(t, `if that changes nothing: (.*)`, out))
	p.says(t, manage+"status", "3 shards")
	p.says(t, advised(t, `(python manage.py .*) +# shows the routes`, p.sh(t, "! "+manage+"pause unknown")))
}

func TestDjangoSettingAndChecks(t *testing.T) {
	p := manageProject(t, pgtest.Database(t)).with(`MORE={"POSTRIDER": {"SCHEMA": "Out box", "SHARDS": 2}}`)
	p.says(t, "python manage.py test cases", "Ran 12 tests")
	p.with(`MORE={"DATABASES": {"default": {"ENGINE": "django.db.backends.dummy"}}}`).says(t, "python manage.py check", "postrider.W002")
}

func TestDjangoChangeOfSchemaStrandsNothingSilently(t *testing.T) {
	p := manageProject(t, pgtest.Database(t))
	p.sh(t, "python manage.py migrate; "+placeOrder)
	p = p.with(`MORE={"POSTRIDER": {"SCHEMA": "outbox2", "SHARDS": 8}}`)
	out := p.says(t, "python manage.py migrate; python manage.py postrider status", "postrider.W005", "8 shards")
	p.says(t, advised(t, "until `(.*?)`", out), "4 shards", "1 message")
	worker := p.start(t, "python manage.py postrider_work handlers.BILLING")
	p.sh(t, strings.Replace(placeOrder, "7", "8", 1))
	stopAfter(t, worker, "postrider.W005", "billing got 8")
	stopAfter(t, p.start(t, "python manage.py postrider_work handlers.OLD"), "billing got 7")
}

func TestDjangoAdvisesAReshardAndAcceptsTheOldSetting(t *testing.T) {
	old := manageProject(t, pgtest.Database(t)).with(`MORE={"POSTRIDER": {"SHARDS": 2}}`)
	old.sh(t, "python manage.py migrate; "+placeOrder)
	p := old.with(`MORE={"POSTRIDER": {"SHARDS": 6}}`)
	out := p.says(t, "python manage.py check --database default", "postrider.W004")
	p.says(t, advised(t, "Or add shards: (.*)", out)+" --yes; python manage.py check --database default", "has 6 shards now", "no issues")
	old.says(t, "python manage.py migrate; python manage.py postrider migrate up", "have 6 shards", "set it to 6")
}

func TestDjangoWaitsAndRunsSeveralHandlers(t *testing.T) {
	server := pgtest.Server(t)
	p := manageProject(t, pgtest.DatabaseOn(t, server))
	addPiece(filepath.Join(p.dir, "querying.py"), "from shop import *; import handlers")
	must(0, server.Stop(t.Context()))
	worker := p.start(t, "python manage.py postrider_work --settings querying --wait handlers.BILLING handlers.OTHERS", "CHECK_WITH_A_QUERY=1")
	worker.Said("Skipping the system checks")
	worker.Said("Starting handlers.BILLING, handlers.OTHERS")
	must(0, server.Restart(t.Context()))
	p.sh(t, "python manage.py migrate; "+placeOrder)
	stopAfter(t, worker, "billing got 7", "mail got 7", "audit got 7")
}
