package trigger_test

import (
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/test/internal/programs"
)

// says runs postrider as a viewer.
func (f *fixture) says(command string, texts ...string) {
	f.Helper()
	env := programs.Environment(f, "POSTRIDER_DB="+f.urlOf("watcher"), "POSTRIDER_HTTP=off")
	_, stdout, stderr := programs.Run(f, env, programs.Postrider, strings.Fields(command)...)
	out := strings.Join(strings.Fields(stdout+stderr), " ")
	for _, text := range texts {
		if !strings.Contains(out, text) {
			f.Errorf("%s does not say %q:\n%s%s", command, text, stdout, stderr)
		}
	}
}

func testReports(f *fixture) {
	const listed = "table public.orders is captured to topic orders: id, status"
	f.exec(orders + captureOrders + `CREATE FUNCTION postrider_capture_by_chance_trigger() RETURNS int LANGUAGE sql AS $$SELECT 1 -- "outbox": "postrider"$$`)
	f.says("status", listed)
	f.says("doctor", listed)

	const fault = "table public.orders has a disabled trigger"
	f.exec(`ALTER TABLE orders DISABLE TRIGGER USER`)
	f.says("status", "ERROR", fault, `SELECT "postrider".capture('public.orders', topic => 'orders', columns => ARRAY['status']::text[])`)
	f.says("status --json", `"captured": [ { "table": "public.orders", "topic": "orders", "key": [ "id" ], "columns": [ "status" ], "problem": "has a disabled trigger" } ]`)
	f.says("doctor", fault)

	// Relays report it for the routes of its topic, which is what the alert needs.
	f.execAs(superuser, `GRANT postrider_relay TO runner;
		INSERT INTO postrider.cursor (route, shard, pos, started, topics_from, topics, token, owner, lease_until)
		SELECT route, 0, 0, 0, 0, ARRAY[topic], gen_random_uuid(), '', now() FROM (VALUES ('search', '**'), ('mail', 'mails')) AS r (route, topic)`)
	pool := must(pgxpool.New(f.Context(), f.urlOf("runner")))(f)
	defer pool.Close()
	broken := must(must(poll.New(poll.Config{Pool: pool}))(f).BrokenSources(f.Context()))(f)
	if len(broken) != 1 || broken["search"] != fault {
		f.Errorf("the broken sources are %v", broken)
	}
}
