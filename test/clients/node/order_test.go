// Package node runs the example in JavaScript against a real server.
package node

import (
	"context"
	"encoding/json"
	"net/url"
	"os"
	osexec "os/exec"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/npm"
)

const example = "../../../examples/node"

// patience bounds what one program may take.
const patience = 3 * time.Minute

// program runs one in the folder.
func program(t *testing.T, dir, db, name string, args ...string) (out string, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	command := osexec.CommandContext(ctx, name, args...)
	command.Dir = dir
	command.Env = append(os.Environ(), "DATABASE_URL="+db)
	text, err := command.CombinedOutput()
	return string(text), err
}

// shop is a database with Postrider's tables, and the URL for a role to which the writer's is granted.
func shop(t *testing.T) (admin *pgxpool.Pool, of string) {
	t.Helper()
	admin = emptyDatabase(t)
	if _, err := pgstore.Migrate(t.Context(), admin, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	writer, _ := logins(t, admin)
	return admin, writer.String()
}

func emptyDatabase(t *testing.T) *pgxpool.Pool {
	t.Helper()
	admin, err := pgxpool.New(t.Context(), pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return admin
}

// logins creates Postrider's roles, and a login each for a writer and a consumer.
func logins(t *testing.T, admin *pgxpool.Pool) (writer, consumer *url.URL) {
	t.Helper()
	exec := func(sql string) {
		t.Helper()
		if _, err := admin.Exec(context.WithoutCancel(t.Context()), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
			t.Errorf("%v in\n%s", err, sql)
		}
	}
	// Roles are the whole server's: the test's own have a part of the database's name.
	prefix := admin.Config().ConnConfig.Database
	prefix = prefix[len(prefix)-16:]
	roles := pgstore.Roles{Owner: prefix + "_owner", Writer: prefix + "_writer", Relay: prefix + "_relay",
		Viewer: prefix + "_viewer", Operator: prefix + "_operator", Consumer: prefix + "_consumer"}
	script, err := pgstore.RolesScript(pgstore.Options{}, roles)
	if err != nil {
		t.Fatal(err)
	}
	exec(script)
	for _, role := range []string{roles.Owner, roles.Writer, roles.Relay, roles.Viewer, roles.Operator, roles.Consumer, prefix + "_shop", prefix + "_billing"} {
		t.Cleanup(func() { exec(`DROP OWNED BY "` + role + `" CASCADE; DROP ROLE "` + role + `"`) })
	}
	login := func(name, in string) *url.URL {
		const password = "a-password-for-the-test"
		exec(`CREATE ROLE "` + name + `" LOGIN PASSWORD '` + password + `' IN ROLE "` + in + `"`)
		u, err := url.Parse(admin.Config().ConnString())
		if err != nil {
			t.Fatal(err)
		}
		u.User = url.UserPassword(name, password)
		return u
	}
	return login(prefix+"_shop", roles.Writer), login(prefix+"_billing", roles.Consumer)
}

// wrong calls enqueue in ways that it refuses, and prints what the errors say.
const wrong = `
import pg from 'pg';
const client = new pg.Client({ connectionString: process.env.DATABASE_URL });
await client.connect();
const said = {};
for (const [name, args] of Object.entries({
	headers: ['orders', 'p', '[1]', 'k'], json: ['orders', 'p', '{', 'k'], topic: [null, 'p', '{}', 'k'], empty: ['', 'p', '{}', 'k'],
	payload: ['orders', Buffer.alloc(16777217), '{}', 'k'], none: ['orders', null, '{}', 'k'], key: ['orders', 'p', '{}', 'k'.repeat(1025)],
})) {
	try {
		await client.query('SELECT postrider.enqueue(topic => $1, payload => $2::bytea, headers => $3, key => $4)', args);
		said[name] = 'nothing';
	} catch (err) {
		said[name] = err.message;
	}
}
await client.end();
console.log(JSON.stringify(said));
`

// What cannot be sent is refused with the reason.
func TestErrorsSayWhatIsWrong(t *testing.T) {
	dir := npm.Project(t, example)
	_, db := shop(t)
	out, err := program(t, dir, db, "node", "--input-type=module", "-e", wrong)
	var said map[string]string
	if err == nil {
		err = json.Unmarshal([]byte(out), &said)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, want := range map[string]string{
		"headers": "headers are one JSON object", "json": "invalid input syntax for type json", "topic": `null value in column "topic"`, "empty": "a topic has 1 to 255 bytes",
		"payload": "a payload has at most 16777216 bytes", "none": `null value in column "payload"`, "key": "a key has at most 1024 bytes",
	} {
		if !strings.Contains(said[name], want) {
			t.Errorf("%s: %q, want %q", name, said[name], want)
		}
	}
}
