package python

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/redisserver"
)

const firstSteps = "An order and its invoice"

// djangoSection returns a part of the pages for Django, without its heading.
func djangoSection(t *testing.T, heading string) string {
	t.Helper()
	pages := string(must(os.ReadFile("../../../docs/guide/django.md"))) + string(must(os.ReadFile("../../../docs/guide/django-tasks.md")))
	_, text, found := strings.Cut(pages, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the pages have no section %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// firstStepsOn returns the first steps, with the settings of a database's section after their own.
func firstStepsOn(t *testing.T, database string) string {
	guide := djangoSection(t, firstSteps)
	settings := step.FindAllString(guide, -1)[1]
	return strings.Replace(guide, settings, settings+step.FindString(djangoSection(t, database)), 1)
}

// checkTasks follows the sections about tasks and tests. The tasks are imported from the module.
func (p project) checkTasks(t *testing.T, module string) {
	p.follow(t, strings.Replace(djangoSection(t, "Run a task"), "from django.tasks ", "from "+module+" ", 1))
	p.follow(t, djangoSection(t, "Options"))
	p.says(t, step.FindStringSubmatch(djangoSection(t, "Operate"))[1], " sent ")
	p.follow(t, djangoSection(t, "Test handlers and tasks"))
}

const foreignTask = `from django_tasks import task
from orders.models import Order

@task
def index(order_id):
    Order.objects.get(id=order_id)
`

// A task that loads a missing row fails in its first attempt, and the command discards only that failure.
func (p project) checkForeignTask(t *testing.T) {
	recipe := step.FindAllString(djangoSection(t, "Tasks of other packages"), -1)
	settings, discard := recipe[0], recipe[1]
	p.sh(t, "mkdir search")
	addPiece(filepath.Join(p.dir, "search", "tasks.py"), foreignTask)
	p.follow(t, settings)
	p.sh(t, `python manage.py shell -c 'from search.tasks import index; index.enqueue(0); index.enqueue("no number")'
		python manage.py postrider_work --once`)

	const listFailed = "python manage.py postrider list --route tasks.default --state failed --json"
	if out := p.sh(t, listFailed); !strings.Contains(out, "DoesNotExist") {
		t.Fatalf("the task has not failed:\n%s", out)
	}
	p.follow(t, discard)
	if out := p.sh(t, listFailed); strings.Contains(out, "DoesNotExist") || !strings.Contains(out, "ValueError") {
		t.Errorf("after the discard, the failed tasks are:\n%s", out)
	}
}

// checkCommits runs tests that commit in the Django project. Only their flush may delete messages.
func (p project) checkCommits(t *testing.T) {
	addPiece(filepath.Join(p.dir, "commits.py"), string(must(os.ReadFile("testdata/django_project.py"))))
	p.sh(t, fmt.Sprintf("PATIENCE_SECONDS=%.0f python manage.py test commits", programs.Patience.Seconds()))
	out := p.sh(t, "unset POSTRIDER_DB; python manage.py flush --noinput; python manage.py postrider list --route billing")
	if !strings.Contains(out, " 4711 ") {
		t.Error(out)
	}
}

func TestTheGuideForDjango(t *testing.T) {
	p := newProject(t, pgtest.Database(t))
	p.bill(t, firstStepsOn(t, "PostgreSQL"), func() string { return p.invoices(t, "orders_invoice") })
	p.checkTasks(t, "django_tasks")
	t.Run("a task of another package", p.checkForeignTask)
	t.Run("Celery", p.checkCelery)
	t.Run("webhooks", p.checkWebhooks)
	t.Run("tests that commit", p.checkCommits)
	t.Run("tests without migrations", func(t *testing.T) {
		addPiece(filepath.Join(p.dir, "fast.py"), `from shop.settings import *; DATABASES["default"]["TEST"] = {"MIGRATE": False}`)
		p.follow(t, "```sh\npython manage.py test --settings fast\n```")
	})
}

// The project begins without a database server, and then changes only its settings.
func TestTheGuideForDjangoOnSQLite(t *testing.T) {
	p := newProject(t, pgtest.Database(t)).with("POSTRIDER_DB=")
	p.bill(t, djangoSection(t, firstSteps), func() string { return p.sqlite(t, "SELECT group_concat(order_id) FROM orders_invoice") })
	p.checkTasks(t, "django_tasks")
	p.says(t, "python manage.py check --database default", "no issues")
	t.Run("tests that commit", func(t *testing.T) {
		addPiece(filepath.Join(p.dir, "shop", "settings.py"), `DATABASES["default"]["TEST"] = {"NAME": "test.sqlite3"}`+"\n")
		p.checkCommits(t)
	})

	p.follow(t, djangoSection(t, "PostgreSQL"))
	p.says(t, `python manage.py migrate
		python manage.py shell -c 'from orders.models import *; from orders.tasks import *; place_order(5); send_receipt.enqueue(5)'
		python manage.py postrider_work --once`, "billed 5", "receipt for 5")
	if got := p.invoices(t, "orders_invoice"); got != "5" {
		t.Errorf("the invoices in PostgreSQL are %q", got)
	}
}

func TestTheGuideForDjango6(t *testing.T) {
	p := newProject(t, pgtest.Database(t)).with(searchPath(pyclient.Django6(t)))
	p.bill(t, firstStepsOn(t, "PostgreSQL"), func() string { return p.invoices(t, "orders_invoice") })
	p.checkTasks(t, "django.tasks")
}

func TestTheGuideForDjangoOnMySQL(t *testing.T) {
	guide := firstStepsOn(t, "MySQL and MariaDB")
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		cfg := mysqltest.Database(t, f)
		db := mysqltest.Open(t, cfg)
		p := newProject(t, mysqltest.URL(cfg))
		p.bill(t, guide, func() (ids string) {
			must(0, db.QueryRowContext(t.Context(), "SELECT COALESCE(GROUP_CONCAT(order_id), '') FROM orders_invoice").Scan(&ids))
			return ids
		})
		p.checkTasks(t, "django_tasks")
		p.checkCommits(t)
	})
}

// The Django project's order waits while Celery's broker is down, and then reaches the task.
func (p project) checkCelery(t *testing.T) {
	redis := redisserver.ForTest(t, redisserver.Options{})
	redis.Kill()
	commands, broker := p.follow(t, djangoSection(t, "Celery")), "BROKER_URL="+redis.URL()
	forwarder := p.start(t, commands[0], broker)
	forwarder.Said("UnavailableError")
	must(0, redis.Run(t.Context()))
	celery := p.start(t, commands[1]+" --pool solo --without-mingle", broker)
	celery.Said("4711\n")
	celery.Kill()
	forwarder.Stop()
}

// The view bills a new order, and skips the one that the worker has billed.
func (p project) checkWebhooks(t *testing.T) {
	p.follow(t, djangoSection(t, "Webhooks"))
	addPiece(filepath.Join(p.dir, "hook.key"), "whsec_ZmFrZWZha2VmYWtlZmFrZWZha2VmYWtl")
	address := fmt.Sprint("127.0.0.1:", must(reserve.Ports(1))[0])
	server := p.start(t, "python manage.py runserver --noreload "+address)
	server.Said("http://" + address)
	p.sh(t, `psql "$DATABASE_URL" -Xc "SELECT postrider.enqueue_message('orders', '{\"order_id\": 4712}')"
		postrider relay --once --route hooks --to 'http://`+address+`/hooks#secret_file=hook.key&allow=127.0.0.1'`)
	server.Kill()
	if got := p.invoices(t, "orders_invoice"); got != "4711\n4712" {
		t.Errorf("the invoices are %q", got)
	}
}
