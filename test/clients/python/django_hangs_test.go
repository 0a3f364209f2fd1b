package python

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

// startHangingTasks enqueues tasks of store/hangs.py, and starts a worker that runs them one at a time.
func startHangingTasks(t *testing.T, db, tasks string) (project, *programs.Process) {
	p := manageProject(t, db).with("DJANGO_SETTINGS_MODULE=project")
	must(0, os.CopyFS(p.dir, os.DirFS("testdata/tasks")))
	addPiece(filepath.Join(p.dir, "project.py"), `
TASKS["default"]["OPTIONS"] = {"max_attempts": 1, "concurrency": 1, "timeout": 1}
POSTRIDER = {"SHARDS": 1, "WORKER": {"settings": {"lease": "5s"}}}
`)
	p.sh(t, `python manage.py shell -c '
from django.core.management import call_command
from store.hangs import *
call_command("migrate", run_syncdb=True)
for hanging in `+tasks+`: hanging.enqueue()
report.enqueue()'`)
	return p, p.start(t, "python manage.py postrider_work --queue default")
}

func TestDjangoTasksThatHangDoNotStopTheWorker(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, db string) {
		p, worker := startHangingTasks(t, db, "in_sleep, in_sql, in_late_sql, in_sql_of_coroutine, in_socket_read")
		worker.Said("notes: ['cleaned up']")
		worker.Said("reading.recv(1)")
		p.says(t, "python manage.py postrider list --state failed --json", `hangs.in_sleep"`, `hangs.in_sql"`, `hangs.in_late_sql"`, `hangs.in_sql_of_coroutine"`)
		p.says(t, "python manage.py postrider list --state retrying --json", "hangs.in_socket_read", "has not returned after its timeout")
	}
	t.Run("PostgreSQL", func(t *testing.T) { check(t, pgtest.Database(t)) })
	t.Run("SQLite", func(t *testing.T) { check(t, "sqlite:db.sqlite3") })
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) { check(t, mysqltest.URL(mysqltest.Database(t, f))) })
}

// A cancellation would make the commit visible.
func TestDjangoTaskKeepsWaitingForItsStandby(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local")
	_, worker := startHangingTasks(t, server.URL("postgres"), "[in_commit]")
	worker.Said("notes: []")
	worker.Said(`note("no standby has this")`)
}

// The pooler hides which session runs the task's statement.
func TestDjangoTaskBehindAPoolerIsCancelledUnlessItCommits(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local")
	writers := must(pgxpool.New(t.Context(), server.URL("postgres")+"&pool_max_conns=10"))
	t.Cleanup(writers.Close)
	must(writers.Exec(t.Context(), "CREATE TABLE others (n int)"))
	const write = "INSERT INTO others SELECT 1 FROM set_config('synchronous_commit', 'on', true)"

	// At any time, a young statement of another writer waits for the standby.
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for backoff.Pause(t.Context(), 200*time.Millisecond) {
			running.Go(func() {
				brief, cancel := context.WithTimeout(t.Context(), 600*time.Millisecond)
				defer cancel()
				_, _ = writers.Exec(brief, write)
			})
		}
	})

	p, worker := startHangingTasks(t, pgbouncer.New(t, server.URL("postgres")).URL(), "in_sql, in_pooled_commit")
	worker.Said("notes: []")
	p.says(t, "python manage.py postrider list --state failed --json", `hangs.in_sql"`)
	p.says(t, "python manage.py postrider list --state retrying --json", "hangs.in_pooled_commit")
}
