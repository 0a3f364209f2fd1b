package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

const client = "../../../clients/node"

// otherSchema has characters that drivers take for placeholders.
const otherSchema = `Shop's "outbox" ? ä`

// postgresDrivers are those of clients/node/test/drivers.js.
var postgresDrivers = []string{"pg", "postgres.js", "knex", "kysely", "drizzle-pg", "drizzle-postgres.js", "prisma", "typeorm", "typeorm-runner",
	"sequelize", "mikro-orm", "pg-promise"}

// quiet keeps npm and Prisma from the network. Prisma would download an engine that only its
// migrations need.
var quiet = []string{"CHECKPOINT_DISABLE=1", "PRISMA_SCHEMA_ENGINE_BINARY=/bin/true", "npm_config_update_notifier=false",
	"npm_config_offline=true", "NODE_EXTRA_CA_CERTS=", "npm_config_audit=false", "npm_config_fund=false"}

// shell runs a script in the folder, and returns its standard output. It must end well.
func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	var stderr strings.Builder
	command := exec.CommandContext(ctx, "bash", "-ec", script)
	command.Dir, command.Env, command.Stderr, command.WaitDelay = dir, programs.Environment(t, append(env, quiet...)...), &stderr, time.Minute
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s\n%s", script, err, out, &stderr)
	}
	// PGlite can overwrite the exit code of a failed test.
	if strings.Contains(string(out), "✖ failing tests:") {
		t.Fatalf("%s: a test has failed\n%s\n%s", script, out, &stderr)
	}
	return string(out)
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// emptyProject returns a folder outside the checkout. It has no package of its own, but finds the
// drivers and tools in the folder above.
func emptyProject(t *testing.T) string {
	t.Helper()
	above := t.TempDir()
	dir := filepath.Join(above, "project")
	if err := os.Symlink(npm.Modules(t, client+"/test"), filepath.Join(above, "node_modules")); err != nil {
		t.Fatal(err)
	}
	shell(t, above, `mkdir project; echo '{"type": "module"}' > project/package.json`)
	return dir
}

// leastRoles returns a database with two outboxes, and its URLs for an application and a relay.
func leastRoles(t *testing.T) (admin *pgxpool.Pool, application, relay string) {
	t.Helper()
	at := pgtest.Database(t)
	admin, err := pgxpool.New(t.Context(), at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	run := func(sql string) {
		t.Helper()
		if _, err := admin.Exec(context.WithoutCancel(t.Context()), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
			t.Errorf("%v in\n%s", err, sql)
		}
	}
	// Roles are the whole server's: the test's own have a part of the database's name.
	prefix := admin.Config().ConnConfig.Database
	prefix = "n" + prefix[len(prefix)-16:]
	roles := pgstore.Roles{Owner: prefix + "_owner", Writer: prefix + "_writer", Relay: prefix + "_relay",
		Viewer: prefix + "_viewer", Operator: prefix + "_operator", Consumer: prefix + "_consumer"}
	for _, options := range []pgstore.Options{{}, {Schema: otherSchema}} {
		if _, err := pgstore.Migrate(t.Context(), admin, options); err != nil {
			t.Fatal(err)
		}
		script, err := pgstore.RolesScript(options, roles)
		if err != nil {
			t.Fatal(err)
		}
		run(script)
	}
	drop := func(role string) {
		t.Cleanup(func() { run(`DROP OWNED BY "` + role + `" CASCADE; DROP ROLE "` + role + `"`) })
	}
	for _, role := range []string{roles.Owner, roles.Writer, roles.Relay, roles.Viewer, roles.Operator, roles.Consumer} {
		drop(role)
	}
	login := func(name string, in ...string) string {
		const password = "a-password-for-the-test"
		run(fmt.Sprintf(`CREATE ROLE "%s" LOGIN PASSWORD '%s' IN ROLE "%s"`, name, password, strings.Join(in, `", "`)))
		drop(name)
		u, err := url.Parse(at)
		if err != nil {
			t.Fatal(err)
		}
		u.User = url.UserPassword(name, password)
		return u.String()
	}
	run(`CREATE TABLE invoices (order_id text); GRANT SELECT, INSERT ON invoices TO "` + roles.Consumer + `"`)
	return admin, login(prefix+"_shop", roles.Writer, roles.Consumer), login(prefix+"_sender", roles.Relay)
}

// The tests in clients/node/test pass with the built package. A relay then sends what each driver
// has committed, byte for byte, and there is nothing else.
func TestThePackageWithEachDriver(t *testing.T) {
	dir := installedProject(t)
	shell(t, dir, `../node_modules/.bin/prisma generate`)

	t.Run("types", func(t *testing.T) {
		shell(t, dir, `../node_modules/.bin/tsc --noEmit --strict --skipLibCheck --types node --target es2025 --lib es2025 --module node16 types.ts types.cts topic-types.ts kysely.ts drizzle.ts`)
	})

	t.Run("drivers", func(t *testing.T) {
		admin, application, relay := leastRoles(t)
		// --liftoff-only saves the seconds that V8 would spend optimizing PGlite.
		shell(t, dir, `exec node --liftoff-only --test-reporter=spec all.js`, "DATABASE_URL="+application, "POOLER_URL="+pgbouncer.New(t, application).URL(),
			"ADMIN_URL="+pgtest.Database(t), "BATCHES_URL="+pgtest.Database(t), "ORDER_URL="+pgtemplate.Migrated(t, pgstore.Options{Shards: 1}),
			"REDIS_URL="+redisserver.ForTest(t, redisserver.Options{}).URL(), "FULL="+fmt.Sprint(testsize.Wide()), binaryOnPath(),
			"OTHER_SCHEMA="+otherSchema, "VECTORS="+absolute(t, "../../../clients/vectors.json"))

		const asJSON, asText, asBytes = "application/json", "text/plain; charset=utf-8", "application/octet-stream"
		want := map[string][]printed{}
		for _, driver := range postgresDrivers {
			for _, key := range []string{driver + " direct", driver + " pooled"} {
				for _, m := range [][3]string{
					{"object", asJSON, `{"snake_case":"C:\\101 ä 😀 $1 ?","a":[null,1.5],"big":9007199254740993,"at":"1970-01-01T00:00:00.000Z"}`},
					{"array", asJSON, `[1,2]`},
					{"text", asText, "\"C:\\101\" \\x41 \x00 ä"},
					{"bytes", asBytes, "\x00\xff\\1"},
					{"empty", asBytes, ""},
					{"null", asJSON, "null"},
					{"json", asJSON, `{ "a": 1.0 }`},
				} {
					want[key] = append(want[key], printed{Topic: "sent", Key: key, Type: m[0], ContentType: m[1], Text: m[2], Headers: map[string]string{"snake_case": "{\"a\":\x00\"ä\"}"}})
				}
			}
		}
		got := map[string][]printed{}
		for line := range strings.Lines(shell(t, dir, `"$POSTRIDER" relay --once --timeout 5m --to stdout:`, "POSTRIDER="+programs.Path(programs.Postrider), "POSTRIDER_DB="+relay)) {
			var m printed
			if err := json.Unmarshal([]byte(line), &m); err != nil {
				t.Fatalf("%v in %s", err, line)
			}
			m.Text, m.Payload = m.Text+string(m.Payload), nil
			got[m.Key] = append(got[m.Key], m)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the relay has sent (-want +got):\n%s", diff)
		}
		var records int
		if err := admin.QueryRow(t.Context(), `SELECT count(*) FROM postrider.inbox WHERE consumer = 'never'`).Scan(&records); err != nil || records != 0 {
			t.Errorf("refused calls have left %d records in the inbox: %v", records, err)
		}
	})
}

// printed is a line of a route to stdout.
type printed struct {
	Topic, Key, Type string
	ContentType      string `json:"content_type"`
	Headers          map[string]string
	Text             string `json:"payload_text"`
	Payload          []byte
}
