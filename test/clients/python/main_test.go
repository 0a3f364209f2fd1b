// Package python tests clients/python. The tests in testdata are written in Python.
package python

import (
	"context"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// run runs a program in dir, and returns what it printed. The test fails if the program does.
func run(t *testing.T, dir string, env []string, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*programs.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = dir, programs.Environment(t, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// database returns a migrated database, and the URLs of its admin, and of a writer, a consumer and
// a relay that have only their own role.
func database(t *testing.T) (admin *pgxpool.Pool, urls map[string]string) {
	urls = map[string]string{"admin": pgtemplate.Migrated(t, pgstore.Options{})}
	admin = must(pgxpool.New(t.Context(), urls["admin"]))
	t.Cleanup(admin.Close)
	exec := func(sql string) {
		if _, err := admin.Exec(context.WithoutCancel(t.Context()), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
			t.Errorf("%v in\n%s", err, sql)
		}
	}
	// Roles belong to the whole server, so these have a part of the database's name.
	name := admin.Config().ConnConfig.Database
	prefix := "py_" + name[len(name)-16:] + "_"
	exec(must(pgstore.RolesScript(pgstore.Options{}, pgstore.Roles{Owner: prefix + "owner", Writer: prefix + "writer",
		Relay: prefix + "relay", Viewer: prefix + "viewer", Operator: prefix + "operator", Consumer: prefix + "consumer"})))
	for _, role := range []string{"owner", "writer", "relay", "viewer", "operator", "consumer"} {
		t.Cleanup(func() { exec(`DROP OWNED BY "` + prefix + role + `" CASCADE; DROP ROLE "` + prefix + role + `"`) })
	}
	for _, role := range []string{"writer", "consumer", "relay"} {
		const password = "a-password-for-the-test"
		exec(`ALTER ROLE "` + prefix + role + `" LOGIN PASSWORD '` + password + `'`)
		login := must(url.Parse(urls["admin"]))
		login.User = url.UserPassword(prefix+role, password)
		urls[role] = login.String()
	}
	exec(`CREATE TABLE effects (id text); GRANT INSERT ON effects TO "` + prefix + `consumer"`)
	return admin, urls
}

// keepBytecode is a variable that lets Python keep what it has compiled. Without it, each start of
// Django costs seconds. It is not for programs that import files of the checkout.
const keepBytecode = "PYTHONDONTWRITEBYTECODE="
