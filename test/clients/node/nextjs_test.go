package node

import (
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// nextExitCode is that of a Next.js server after SIGTERM.
const nextExitCode = 128 + int(syscall.SIGTERM)

// nextFixtures are the files beside those of the guide. The configuration keeps Next.js from checking for updates.
var nextFixtures = map[string]string{
	"next.config.ts": `import guide from './guide.config';
		export default { ...guide, agentRules: false, experimental: { agentUpgrade: false } };`,
	"lib/events.ts": `import { orders } from './shop';
		export const refunds = orders.event<{ id: string }>('order.refunded');
		export const version = 'first';`,
	"app/version/route.ts": `import { refunds, version } from '../../lib/events';
		export const POST = () => new Response(refunds.type + ' ' + version);`,
}

func TestTheGuideForNextJS(t *testing.T) {
	testsize.Matrix(t)
	scripts := codeBlocks(t, "nextjs.md", "sh")
	migrate, build, run := scripts[1], scripts[2], "exec "+scripts[3]
	app := newWebApp(t, "next", "nextjs.md", "NEXT_TELEMETRY_DISABLED=1")
	shell(t, app.dir, `mv next.config.ts guide.config.ts`)
	for name, text := range nextFixtures {
		app.write(t, name, text)
	}
	shell(t, app.dir, migrate, app.env...)
	shell(t, app.dir, build, "NEXT_TELEMETRY_DISABLED=1")
	deployed := app
	deployed.dir = t.TempDir()
	shell(t, app.dir, `mkdir "$TO/.next"; mv .next/standalone "$TO/.next"`, "TO="+deployed.dir)

	t.Run("next dev reloads a file with an event, and keeps its worker", func(t *testing.T) {
		server := app.start(t, `exec node_modules/.bin/next dev --hostname "$HOSTNAME"`)
		server.expect(t, "/version", "200 order.refunded first")
		shell(t, app.dir, `sed -i s/first/second/ lib/events.ts`)
		server.expect(t, "/version", "200 order.refunded second")
		server.order(t, "dev")
		app.await(t, `SELECT FROM invoices WHERE order_id = 'dev'`)
	})

	t.Run("a backlog survives failures and a kill", func(t *testing.T) { deployed.checkBacklog(t, run) })

	t.Run("SIGTERM lets a handler finish", func(t *testing.T) {
		server := deployed.start(t, run)
		server.order(t, "first")
		app.await(t, `SELECT FROM invoices WHERE order_id = 'first'`)
		unlock := app.lock(t, "invoices")
		server.order(t, "running")
		app.await(t, waitsForLock)
		server.End(syscall.SIGTERM)
		server.order(t, "during the stop")
		unlock()
		if code := server.Code(); code != nextExitCode {
			t.Errorf("exit code %d", code)
		}
		app.await(t, `SELECT FROM invoices WHERE order_id = 'running'`)
	})

	t.Run("SIGTERM lets a request finish", func(t *testing.T) {
		server := deployed.start(t, run)
		unlock := app.lock(t, "orders")
		response := make(chan string, 1)
		go func() { response <- server.post(t.Context(), "/orders", `{"id": "slow", "cents": 1}`) }()
		app.await(t, waitsForLock)
		server.End(syscall.SIGTERM)
		programs.Eventually(t, "the server stops listening", nil, func() error {
			return programs.Unless(!server.listens(), "it listens")
		})
		unlock()
		if got, code := <-response, server.Code(); got != `201 {"id":"slow"}` || code != nextExitCode {
			t.Errorf("response %s, exit code %d", got, code)
		}
	})

	t.Run("without the binary, the server exits and names the settings", func(t *testing.T) {
		shell(t, deployed.dir, `rm -r .next/standalone/node_modules/postrider/vendor`)
		env := deployed.environment(t, freePort(t))
		code, _, stderr := programs.Run(t, env, "/bin/sh", "-c", `cd "$0"; `+run, deployed.dir)
		if code != 1 || !strings.Contains(stderr, "outputFileTracingIncludes") {
			t.Errorf("exit code %d:\n%s", code, stderr)
		}
	})
}
