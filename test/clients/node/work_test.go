package node

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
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
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		runOn(t, installedProject(t), "work.test.js", mysqltest.URL(mysqltest.Database(t, f)))
	})
}

func TestSchemaTools(t *testing.T) {
	testsize.Slow(t)
	dir := installedProject(t)
	runOn(t, dir, "diffs.test.js", pgtest.Database(t))
	if !testsize.Full() {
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
