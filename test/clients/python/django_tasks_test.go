package python

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// tasksProject returns the Django project of testdata/tasks.
func tasksProject(t *testing.T) project {
	p := manageProject(t, pgtest.Database(t))
	must(0, os.CopyFS(p.dir, os.DirFS("testdata/tasks")))
	return p.with("DJANGO_SETTINGS_MODULE=project")
}

func TestDjangoTasks(t *testing.T) {
	check := func(t *testing.T, python, version string) {
		p := tasksProject(t).with(searchPath(python))
		p.says(t, "python -m django --version | sed 's/^/Django /'; python manage.py test task_cases deploy_cases", "Django "+version, "Ran 45 tests")
	}
	t.Run("backport", func(t *testing.T) { check(t, pyclient.Python(t), "5.2.") })
	t.Run("Django 6", func(t *testing.T) { check(t, pyclient.Django6(t), "6.") })
	t.Run("Django 6 on SQLite", func(t *testing.T) {
		p := sqliteProject(t).with(searchPath(pyclient.Django6(t)))
		p.says(t, "python manage.py test task_cases.Worker task_cases.InATestCase", "OK")
	})
}

func TestDjangoCheckNamesTheMissingBackport(t *testing.T) {
	p := tasksProject(t)
	addPiece(filepath.Join(p.dir, "project.py"), "import sys; sys.modules['django_tasks'] = None\n")
	p.says(t, "! python manage.py check", "postrider.E002", "needs Django 6, or the package django-tasks")
}

// reloadedHandlers prints its version for each order, with the ids of the worker and its relay.
const reloadedHandlers = `import logging, os
from .models import orders

logging.basicConfig(level=logging.INFO, format="version %[1]d: %%(message)s")

@orders.handle_without_tx("mail")
def mail(message):
    os.write(1, f"version %[1]d got {message.key} in {os.getpid()}\n".encode())
`

func TestDjangoReload(t *testing.T) {
	p := tasksProject(t)
	p.sh(t, "python manage.py migrate")
	write := func(name, text string) {
		file := filepath.Join(p.dir, "store", name)
		must(0, os.WriteFile(file+".new", []byte(text), 0o600))
		must(0, os.Rename(file+".new", file))
	}
	query := func(sql string) string { return strings.TrimSpace(p.sh(t, `psql "$DATABASE_URL" -XAtc "`+sql+`"`)) }
	// serves returns the processes of a version, once it has handled an order.
	serves := func(supervisor *programs.Process, version int) []int {
		relay := supervisor.Said(fmt.Sprintf("version %d: worker mail is ready (relay pid ", version))
		query(fmt.Sprintf("SELECT postrider.enqueue_message('orders', '{}', key => '%d')", version))
		worker := supervisor.Said(fmt.Sprintf("version %[1]d got %[1]d in ", version))
		return []int{must(strconv.Atoi(worker)), must(strconv.Atoi(strings.TrimSuffix(relay, ")")))}
	}
	leftNothing := func(processes []int) {
		t.Helper()
		for _, id := range processes {
			if syscall.Kill(id, 0) == nil {
				t.Errorf("process %d is still there", id)
			}
		}
		if members := query(liveMembers); members != "0" {
			t.Errorf("%s relays are still members", members)
		}
	}
	const command = "python manage.py postrider_work --reload store.handlers"
	const noBytecode = "PYTHONDONTWRITEBYTECODE=1" // Python's cache misses an edit of the same size in the same second

	write("handlers.py", fmt.Sprintf(reloadedHandlers, 1))
	supervisor := p.start(t, command, noBytecode)
	first := serves(supervisor, 1)

	models := string(must(os.ReadFile(filepath.Join(p.dir, "store", "models.py"))))
	write("models.py", "def broken(")
	supervisor.Said("SyntaxError")
	supervisor.Said("It starts again when a file changes")
	leftNothing(first)

	write("handlers.py", fmt.Sprintf(reloadedHandlers, 2))
	write("models.py", models)
	second := serves(supervisor, 2)
	supervisor.Stop()
	leftNothing(second)

	// Code returns when the output is closed, which the worker and its relay share.
	write("handlers.py", fmt.Sprintf(reloadedHandlers, 3))
	supervisor = p.start(t, command, noBytecode)
	serves(supervisor, 3)
	supervisor.End(syscall.SIGKILL)
	supervisor.Code()
	leftNothing(nil)
}

const liveMembers = "SELECT count(*) FROM postrider.member WHERE expires > now()"
