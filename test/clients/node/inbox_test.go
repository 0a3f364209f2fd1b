package node

import (
	"net/url"
	"os"
	"regexp"
	"testing"

	"github.com/postrider/postrider/test/internal/npm"
)

// deliveries brings one message five times: first to a handler that fails, and then to four
// consumers at once.
const deliveries = `
import pg from 'pg';
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const id = '5095ad76-dcef-4733-a90e-3736490098bc';
const bill = (client) => client.query("INSERT INTO invoices VALUES ('4711')");
async function deliver(handle) {
	const client = await pool.connect();
	try { await once(client, id, handle); } finally { client.release(); }
}
await deliver(async (client) => { await bill(client); throw new Error('failed'); }).catch((err) => console.log(err.message));
await Promise.all([bill, bill, bill, bill].map(deliver));
console.log((await pool.query('SELECT count(*) FROM invoices')).rows[0].count);
await pool.end();
`

// The function of the guide handles a message once, with the privileges that the guide lists.
func TestTheInboxOfTheGuide(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guide/consume.md")
	once := regexp.MustCompile("(?s)```js\n(.*?)```").FindSubmatch(page)
	if once == nil {
		t.Fatal("the page shows no JavaScript", err)
	}
	dir := npm.Project(t, example)
	admin, db := shop(t)
	login, err := url.Parse(db)
	if err != nil {
		t.Fatal(err)
	}
	_, err = admin.Exec(t.Context(), `CREATE TABLE invoices (order_id text);
		GRANT SELECT, INSERT, DELETE ON postrider.inbox, invoices TO "`+login.User.Username()+`"`)
	if err != nil {
		t.Fatal(err)
	}
	if out, err := program(t, dir, db, "node", "--input-type=module", "-e", string(once[1])+deliveries); err != nil || out != "failed\n1\n" {
		t.Errorf("want one error and one invoice: %v\n%s", err, out)
	}
}
