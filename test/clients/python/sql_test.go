package python

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// plainSQL runs the lines of the reference, and then the mistakes that it warns of.
const plainSQL = `
import asyncio, json, os
import asyncpg, psycopg
from psycopg.types.json import Jsonb

keys, key, event = ["a", 'b,"c'], 7, [{"path": "C:\\101"}, 2]
locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"
enqueued = "SELECT key || ' ' || convert_from(payload, 'UTF8') FROM postrider.enqueued()"

with psycopg.connect(os.environ["DATABASE_URL"]) as conn:
    {psycopg 3}
    print(*conn.execute(enqueued).fetchone(), *conn.execute(locks).fetchone())
    conn.execute("SELECT postrider.lock_keys(%s)", [[*keys, "d"]])
    print(*conn.execute(locks).fetchone())
    try:
        conn.execute("SELECT postrider.enqueue_message('t', %s)", [Jsonb(json.dumps(event))])
    except psycopg.errors.CheckViolation as refusal:
        print(refusal.diag.message_primary)
    conn.rollback()

async def main():
    conn = await asyncpg.connect(os.environ["DATABASE_URL"])
    for kind in "json", "jsonb":
        await conn.set_type_codec(kind, encoder=json.dumps, decoder=json.loads, schema="pg_catalog")
    await conn.execute("BEGIN")
    {asyncpg}
    print(await conn.fetchval(enqueued), await conn.fetchval(locks))
    await conn.close()

asyncio.run(main())
`

func TestTheLinesOfTheSQLReference(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/sql.md")
	if err != nil {
		t.Fatal(err)
	}
	script := plainSQL
	for _, block := range regexp.MustCompile("(?s)```python\n# ([^\n]+)\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		script = strings.Replace(script, "{"+block[1]+"}", strings.ReplaceAll(block[2], "\n", "\n    "), 1)
	}
	python, db := pyclient.Python(t), pgtest.Database(t)
	conn, err := pgx.Connect(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := pgstore.Migrate(t.Context(), conn, pgstore.Options{Shards: 1}); err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), python, "-c", script)
	command.Dir, command.Env = t.TempDir(), append(os.Environ(), "DATABASE_URL="+db, "PYTHONDONTWRITEBYTECODE=")
	const want = `7 [{"path": "C:\\101"}, 2] 2
4
the payload is JSON that was encoded twice
7 [{"path": "C:\\101"}, 2] 2
`
	if out, err := command.CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
}
