package node

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/pgbouncer"
)

// runOn runs a file of clients/node/test on a database.
func runOn(t *testing.T, dir, file, url string) {
	t.Helper()
	shell(t, dir, `exec node --test-reporter=spec `+file, "DATABASE_URL="+url, binaryOnPath())
}

func TestHandlers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	t.Run("PostgreSQL", func(t *testing.T) { runOn(t, installedProject(t), "work.test.js", pgtest.Database(t)) })
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, installedProject(t), "work.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestTypedTopics(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	t.Run("PostgreSQL", func(t *testing.T) { runOn(t, installedProject(t), "topics.test.js", pgtest.Database(t)) })
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, installedProject(t), "topics.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestGivingUpMiddlewareAndReset(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := installedProject(t)
	t.Run("PostgreSQL", func(t *testing.T) { runOn(t, dir, "one-database.js", pgtest.Database(t)) })
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, dir, "one-database.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestSentryGetsEachFailedCall(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	runOn(t, installedProject(t), "sentry.test.js", pgtest.Database(t))
}

func TestLentConnections(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	url := pgtest.Database(t)
	shell(t, installedProject(t), `exec node --test-reporter=spec pool.test.js`, "DATABASE_URL="+url, binaryOnPath(),
		"POOLER_URL="+pgbouncer.New(t, url).URL(), "IMPATIENT_POOLER_URL="+pgbouncer.New(t, url, "idle_transaction_timeout=2").URL())
}

func TestPrefetchedCalls(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	shell(t, installedProject(t), `exec node --test-reporter=spec prefetch.test.js`, "DATABASE_URL="+pgtest.Database(t))
}

func TestAbandonedHandlersWithEachDriver(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	run := func(t *testing.T, application, relay, only string) {
		shell(t, installedProject(t), `[ -n "$ONLY" ] || ../node_modules/.bin/prisma generate; exec node --test-reporter=spec abandon.test.js`,
			"DATABASE_URL="+application, "RELAY_URL="+relay, "ONLY="+only, binaryOnPath())
	}
	// These stand for a visible connection, a pool without a listener for errors, and a hidden connection.
	only := "drizzle-pg,kysely,knex"
	if testsize.Wide() {
		only = ""
	}
	t.Run("the relay terminates the session", func(t *testing.T) {
		t.Parallel()
		admin, _, _ := leastRoles(t)
		run(t, admin.Config().ConnString(), admin.Config().ConnString(), only)
	})
	t.Run("only the application may terminate it", func(t *testing.T) {
		t.Parallel()
		_, application, relay := leastRoles(t)
		run(t, application, relay, only)
	})
}

func TestSchemaTools(t *testing.T) {
	testsize.Slow(t)
	dir := installedProject(t)
	runOn(t, dir, "diffs.test.js", pgtest.Database(t))
	if !testsize.Wide() {
		return
	}
	const configure = `ln -s ../../../node_modules/.bin/drizzle-kit node_modules/.bin/
		printf '{"dialect": "postgresql", "schema": "models.js", "dbCredentials": {"url": "%s"}}' "$URL" > drizzle.config.json
	`
	shell(t, dir, configure+codeBlocks(t, "node-recipes.md", "sh")[0]+`node_modules/.bin/drizzle-kit migrate; POSTRIDER_DB="$URL" postrider status`,
		"URL="+pgtest.Database(t), binaryOnPath())
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, installedProject(t), "diffs.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestHandlersThatCouldFillTheirLibrarysPool(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	t.Run("PostgreSQL", func(t *testing.T) {
		dir := installedProject(t)
		shell(t, dir, `../node_modules/.bin/prisma generate`)
		runOn(t, dir, "orm-pools.test.js", pgtest.Database(t))
	})
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, installedProject(t), "orm-pools.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestHandlersThatLeaveACursorOpen(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := installedProject(t)
	// These stand for a lent connection, a stream that emits errors, an ORM's connection, and a hidden one.
	only := "pg-cursor,pg COPY TO,Drizzle,postgres.js 3 cursor"
	if testsize.Wide() {
		only = ""
	}
	t.Run("PostgreSQL", func(t *testing.T) {
		shell(t, dir, `exec node --test-reporter=spec cursors.test.js`, "DATABASE_URL="+pgtest.Database(t), "ONLY="+only, binaryOnPath())
	})
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, dir, "cursors.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestStoredErrorsOfEachLibrary(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := installedProject(t)
	shell(t, dir, `../node_modules/.bin/prisma generate`)
	t.Run("PostgreSQL", func(t *testing.T) { runOn(t, dir, "stored-errors.test.js", pgtest.Database(t)) })
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, dir, "stored-errors.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestBunSQL(t *testing.T) {
	testsize.Matrix(t)
	_, application, relay := leastRoles(t) // Bun refuses the cheap password hash of the server's superuser
	shell(t, installedProject(t), `for bun in "$MODULES"/@oven/*/bin/bun; do exec "$bun" bun.js; done`,
		"MODULES="+npm.Modules(t, "testdata/bun"), "DO_NOT_TRACK=1", "DATABASE_URL="+application, "RELAY_URL="+relay, binaryOnPath())
}
