package node

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/npm"
)

// plainSQL runs the lines of the reference, and then the mistakes that it warns of.
const plainSQL = `
import pg from 'pg';
import postgres from 'postgres';
const keys = ['a', 'b,"c'], key = 7, event = [{ path: 'C:\\101', name: 'é' }, 2];
const locks = "SELECT count(*) AS n FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()";
const enqueued = "SELECT key || ' ' || convert_from(payload, 'UTF8') AS text FROM postrider.enqueued()";
const refused = (err) => console.log(err.message);

const tx = new pg.Client(process.env.DATABASE_URL);
await tx.connect();
await tx.query('BEGIN');
{pg}
console.log((await tx.query(enqueued)).rows[0].text, (await tx.query(locks)).rows[0].n);
await tx.query('SELECT postrider.lock_keys($1)', [[...keys, 'd']]);
console.log((await tx.query(locks)).rows[0].n);
await tx.query("SELECT postrider.enqueue_message('t', $1)", [[1, 2]]).catch(refused);
await tx.query('ROLLBACK');
await tx.end();

const sql = postgres(process.env.DATABASE_URL);
await sql.begin(async (tx) => {
	{postgres.js}
	console.log((await tx.unsafe(enqueued))[0].text, (await tx.unsafe(locks))[0].n);
	await tx´SELECT postrider.lock_keys(${[...keys, 'd']})´;
	console.log((await tx.unsafe(locks))[0].n);
	await tx´SELECT postrider.enqueue_message('t', ${JSON.stringify(event)}::jsonb)´;
}).catch(refused);
await sql.end();
`

func TestTheLinesOfTheSQLReference(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/sql.md")
	if err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(plainSQL, "´", "`")
	for _, block := range regexp.MustCompile("(?s)```js\n// (\\S+)\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		script = strings.Replace(script, "{"+block[1]+"}", block[2], 1)
	}
	// The package's own tests have installed both drivers.
	dir := filepath.Dir(npm.Modules(t, client+"/test"))
	_, db := shop(t)
	const want = `7 [{"path":"C:\\101","name":"é"},2] 2
4
the payload is not JSON, but its content type is application/json
7 [{"path":"C:\\101","name":"é"},2] 2
4
the payload is JSON that was encoded twice
`
	if out, err := program(t, dir, db, "node", "--input-type=module", "-e", script); err != nil || out != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
}
