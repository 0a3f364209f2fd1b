package node

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestTheGuidesForFrameworksInstallThisVersion(t *testing.T) {
	name := strings.TrimSuffix(filepath.Base(npm.Packed(t)), ".tgz")
	for _, page := range []string{"nextjs.md", "nestjs.md", "nuxt.md"} {
		if !strings.Contains(codeBlocks(t, page, "sh")[0], "/"+name+"-") {
			t.Errorf("%s does not install %s", page, name)
		}
	}
}

func TestTheGuideForNestJS(t *testing.T) {
	testsize.Matrix(t)
	scripts := codeBlocks(t, "nestjs.md", "sh")
	migrate, build, run := scripts[1], scripts[2], "exec "+scripts[3]
	app := newWebApp(t, "nest", "nestjs.md")
	app.write(t, "src/reorder.ts", reorder)
	shell(t, app.dir, migrate, app.env...)
	shell(t, app.dir, build)

	t.Run("a backlog survives failures and a kill", func(t *testing.T) { app.checkBacklog(t, run) })
	const endedBySignal = -1 // NestJS sends the signal again after its hooks
	t.Run("SIGTERM lets a handler finish", func(t *testing.T) { app.checkStop(t, run, endedBySignal) })
	t.Run("a handler that places an order and fails twice places one", func(t *testing.T) {
		server := app.start(t, "exec node dist/reorder.js")
		app.exec(t, `SELECT postrider.enqueue_message('reorders', '{}')`)
		app.await(t, `SELECT FROM postrider.inbox WHERE consumer = 'reorder'`)
		app.await(t, `SELECT FROM invoices WHERE order_id = 'again'`)
		server.Terminate()
		var rows int
		const count = `SELECT count(*) FROM (TABLE orders UNION ALL TABLE invoices) AS r WHERE id = 'again'`
		if err := app.db.QueryRow(t.Context(), count).Scan(&rows); err != nil || rows != 2 {
			t.Errorf("%d orders and invoices, want one of each: %v", rows, err)
		}
	})
}

// reorder runs the guide's application, and a further handler that calls its controller.
const reorder = `import './main.js';
	import { topic, work } from 'postrider';
	import type { EntityManager } from 'typeorm';
	import { getDataSourceByName, runInTransaction } from 'typeorm-transactional';
	import { OrdersController } from './shop.js';

	const db = getDataSourceByName('default')!;
	const handler = topic('reorders').handle('reorder', async (_tx: EntityManager, { attempt }) => {
		await new OrdersController(db).place({ id: 'again', cents: 1 });
		if (attempt < 3) throw new Error('not yet');
	}, { backoff: { initialSeconds: 0.001 } });
	await work({ databaseUrl: process.env.DATABASE_URL, transaction: (run) => runInTransaction(() => run(db.manager)), handlers: [handler] });`

func TestTheGuideForNuxt(t *testing.T) {
	testsize.Matrix(t)
	scripts := codeBlocks(t, "nuxt.md", "sh")
	migrate, build, run := scripts[1], scripts[2], "exec "+scripts[3]
	app := newWebApp(t, "nuxt", "nuxt.md")
	app.write(t, "nuxt.config.ts", `export default { telemetry: false, nitro: { prerender: { routes: ['/robots.txt'] } } };`)
	app.write(t, "server/routes/robots.txt.ts", `export default defineEventHandler(() => 'User-agent: *');`)
	app.write(t, "app/app.vue", `<template>Shop</template>`)
	shell(t, app.dir, migrate, app.env...)
	shell(t, app.dir, build, "NUXT_TELEMETRY_DISABLED=1")
	deployed := app
	deployed.dir = t.TempDir()
	shell(t, app.dir, `mv .output "$TO"`, "TO="+deployed.dir)

	t.Run("a backlog survives failures and a kill", func(t *testing.T) { deployed.checkBacklog(t, run) })
	t.Run("SIGTERM lets a handler finish", func(t *testing.T) { deployed.checkStop(t, run, 0) })
	t.Run("without the binary, the server exits", func(t *testing.T) {
		shell(t, deployed.dir, `rm -r .output/server/node_modules/postrider/vendor`)
		code, _, stderr := programs.Run(t, deployed.environment(t, freePort(t)), "/bin/sh", "-c", `cd "$0"; `+run, deployed.dir)
		if code != 1 || !strings.Contains(stderr, "The build has left it behind") {
			t.Errorf("exit code %d:\n%s", code, stderr)
		}
	})
}

// failingCommits fails every fifth of the first 1,000 commits of handlers, and makes those after the 300th wait for the
// table gate. A row that a handler writes outside its transaction survives such a failure, and so appears twice.
const failingCommits = `CREATE SEQUENCE commits;
	CREATE TABLE gate ();
	CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$
	DECLARE n bigint := nextval('public.commits');
	BEGIN
		IF n > 300 THEN PERFORM FROM public.gate; END IF;
		IF n % 5 = 0 AND n <= 1000 THEN RAISE 'the test fails this commit'; END IF;
		RETURN NULL;
	END$$;
	CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON postrider.inbox INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()`

const backlog = `SELECT postrider.enqueue_message('orders', jsonb_build_object('id', 'backlog ' || n, 'cents', n), key => n::text)
	FROM generate_series(1, 1000) n`

// checkBacklog kills the server in the middle of a backlog. Each order must get one invoice.
func (a webApp) checkBacklog(t *testing.T, run string) {
	a.exec(t, failingCommits)
	a.exec(t, backlog)
	unlock := a.lock(t, "gate")
	server := a.start(t, run)
	a.await(t, waitsForLock)
	server.order(t, "backlog before the kill")
	server.Kill()
	unlock()

	server = a.start(t, run)
	server.order(t, "backlog after the kill")
	const orders = 1002
	const invoices = ` FROM invoices WHERE order_id LIKE 'backlog %'`
	a.await(t, fmt.Sprintf(`SELECT %s HAVING count(DISTINCT order_id) = %d`, invoices, orders))
	server.Terminate()
	var rows int
	if err := a.db.QueryRow(t.Context(), `SELECT count(*)`+invoices).Scan(&rows); err != nil || rows != orders {
		t.Errorf("%d orders have %d invoices: %v", orders, rows, err)
	}
}

// checkStop stops the server while its handler waits for a lock.
func (a webApp) checkStop(t *testing.T, run string, wantCode int) {
	server := a.start(t, run)
	unlock := a.lock(t, "invoices")
	server.order(t, "running")
	a.await(t, waitsForLock)
	const freeShards = `SELECT FROM postrider.cursor WHERE lease_until < clock_timestamp()`
	a.await(t, `SELECT WHERE NOT EXISTS (`+freeShards+`)`)
	server.End(syscall.SIGTERM)
	a.await(t, freeShards) // a stopping worker first releases its idle shards
	unlock()
	if code := server.Code(); code != wantCode {
		t.Errorf("exit code %d", code)
	}
	a.await(t, `SELECT FROM invoices WHERE order_id = 'running'`)
}

func (a webApp) exec(t *testing.T, sql string) {
	t.Helper()
	if _, err := a.db.Exec(t.Context(), sql); err != nil {
		t.Fatal(err)
	}
}
