package trigger_test

import (
	"os"
	"os/exec"
	"regexp"

	"github.com/postrider/postrider/test/internal/programs"
)

func testSequence(f *fixture) {
	f.exec(orders + captureOrders)
	// Migration tools drop the relations that their model lacks.
	f.wants(`SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace ORDER BY 1`, "orders | orders_pkey")

	f.try("a writer cannot pretend that a restore is running", func(f *fixture) {
		f.fails(`SELECT setval('postrider.capture_last', 0, false)`, "permission denied")
		f.sends(`SELECT postrider.capture_lastval(NULL); SET LOCAL check_function_bodies = off; INSERT INTO orders VALUES (1)`, `created 1 {"id":1,"status":null}`)
	})

	// This is the state after a schema-only dump.
	f.become(superuser)
	f.exec(`SELECT setval('postrider.capture_last', 0, false); TRUNCATE postrider.meta`)
	f.sends(`SET session_replication_role = replica; INSERT INTO orders VALUES (2)`)
	f.install()
	f.sends(`INSERT INTO orders VALUES (3)`, `created 3 {"id":3,"status":null}`)
}

func testRestoreOneTable(f *fixture) {
	manual := must(os.ReadFile("../../../../docs/operate/data.md"))(f)
	recipe := regexp.MustCompile("(?s)### Restore one captured table.*?```sh\n(.*?)```").FindSubmatch(manual)
	if recipe == nil {
		f.Fatal("the manual has no commands for it")
	}
	f.exec(`CREATE TABLE products (id int PRIMARY KEY, name text); INSERT INTO products VALUES (1, 'lamp'); SELECT postrider.capture('products', 'products', '{name}')`)
	dir := f.TempDir()
	f.client("pg_dump", "--format=custom", "--file="+dir+"/shop.dump", f.url)
	f.sends(`UPDATE products SET id = 2`, `deleted 1 {"id":1}`, `created 2 {"id":2,"name":"lamp"}`)

	f.become(superuser)
	cmd := exec.CommandContext(f.Context(), "sh", "-euc", `PATH="$BINDIR:$PATH"; `+string(recipe[1]))
	cmd.Dir = dir
	cmd.Env = programs.Environment(f, "SHOP="+f.urlOf("app"), "BINDIR="+f.query(`SELECT setting FROM pg_config WHERE name = 'BINDIR'`))
	if out, err := cmd.CombinedOutput(); err != nil {
		f.Fatalf("%v\n%s", err, out)
	}
	f.sends(``, `deleted 2 {"id":2}`, `created 1 {"id":1,"name":"lamp"}`)
	f.healthy()
}
