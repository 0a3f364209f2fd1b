package trigger_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestATableThatIsRestoredAloneIsReported(t *testing.T) {
	t.Parallel()
	create := func() *fixture {
		f := connect(t, pgtest.Database(t))
		f.install()
		f.exec(orders + captureOrders)
		return f
	}
	f := create()
	f.exec(`INSERT INTO orders VALUES (1, 'a')`)
	dump := filepath.Join(t.TempDir(), "dump")
	f.client("pg_dump", "--format=custom", "--file="+dump, f.url)

	whole := connect(t, pgtest.Database(t))
	f.client("pg_restore", "--exit-on-error", "--dbname="+whole.url, dump)

	// Migrations have created these tables, Postrider's first. A subscription would fill them in the same way.
	migrated := create()
	migrated.exec(`TRUNCATE postrider.meta`)
	f.client("pg_restore", "--exit-on-error", "--data-only", "--table=meta", "--table=orders", "--dbname="+migrated.url, dump)

	for name, f := range map[string]*fixture{"original": f, "restored": whole, "loaded": migrated} {
		if fault := f.onlyTable().Fault; fault.Why != "" {
			t.Fatalf("%s: %s", name, fault)
		}
		f.exec(`UPDATE orders SET status = 'b'`)
		f.client("pg_restore", "--exit-on-error", "--clean", "--schema=public", "--dbname="+f.url, dump)
		f.wants(`SELECT status FROM orders`, "a")
		table := f.onlyTable()
		if !strings.Contains(table.Fault.Why, "was restored") || !strings.Contains(strings.Join(table.RepairNotes(), " "), "empty each copy") {
			t.Fatalf("%s: the fault is %q, and the notes are %q", name, table.Fault.Why, table.RepairNotes())
		}
		f.exec(strings.Join(table.RepairSQL(), ";"))
		if fault := f.onlyTable().Fault; fault.Why != "" {
			t.Errorf("%s, after the repair: %s", name, fault)
		}
	}
}

func (f *fixture) onlyTable() *captured.Table {
	f.Helper()
	all := must(captured.All(f.Context(), f.conn, "postrider"))(f)
	if len(all) != 1 {
		f.Fatalf("%d tables are captured", len(all))
	}
	return all[0]
}

func TestTriggersFromASchemaOnlyDumpAreNotedUntilTheyAreRecorded(t *testing.T) {
	t.Parallel()
	run := func(f *fixture, args ...string) string {
		t.Helper()
		code, stdout, stderr := programs.Run(t, programs.Environment(t, "POSTRIDER_DB="+f.url), programs.Postrider, args...)
		if code != 0 {
			t.Fatalf("%q: exit code %d\n%s%s", args, code, stdout, stderr)
		}
		return strings.Join(strings.Fields(stdout), " ")
	}
	adopt := []string{"adopt", "--table", "public.outbox", "--move", "--order", "payload", "--yes"}
	origin := connect(t, pgtest.Database(t))
	origin.install()
	origin.exec(orders + captureOrders + `CREATE TABLE outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), topic text, payload text, status text DEFAULT 'pending')`)
	run(origin, adopt...)
	dump := filepath.Join(t.TempDir(), "dump")
	origin.client("pg_dump", "--schema-only", "--format=custom", "--file="+dump, origin.url)
	f := connect(t, pgtest.Database(t))
	origin.client("pg_restore", "--exit-on-error", "--dbname="+f.url, dump)
	run(f, "migrate", "up")

	notes := []string{"captured table public.orders came from a dump", "postrider adopt --table public.outbox # add your original flags"}
	status := run(f, "status")
	for _, note := range notes {
		if !strings.Contains(status, note) {
			t.Errorf("status does not say %q: %s", note, status)
		}
	}

	f.exec(strings.Join(f.onlyTable().RepairSQL(), ";"))
	run(f, adopt...)
	f.exec(`INSERT INTO outbox (topic, payload) VALUES ('mails', 'first')`)
	run(f, "relay", "--route", "outbox", "--to", "stdout:", "--once")
	f.wants(`SELECT status FROM outbox`, "sent")
	if status := run(f, "status"); strings.Contains(status, " dump") {
		t.Errorf("status still notes the dump: %s", status)
	}
}
