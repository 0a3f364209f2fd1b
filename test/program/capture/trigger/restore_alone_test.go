package trigger_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/db/captured"
	"github.com/postrider/postrider/internal/testkit/pgtest"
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
