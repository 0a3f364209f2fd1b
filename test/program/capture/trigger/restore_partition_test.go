package trigger_test

import (
	"path/filepath"
	"strings"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

const attachHigh = `ALTER TABLE orders ATTACH PARTITION high FOR VALUES FROM (10) TO (20);`

// testReplacedPartition changes a partition's rows without messages, also in a copy whose triggers have other oids.
func testReplacedPartition(f *fixture) {
	dir := f.TempDir()
	whole, early, late := filepath.Join(dir, "whole"), filepath.Join(dir, "early.sql"), filepath.Join(dir, "late.sql")
	f.exec(partitioned)
	f.client("pg_dump", "--clean", "--table=high", "--file="+early, f.url)
	f.exec(captureOrders)
	f.exec(`CREATE TABLE later PARTITION OF orders FOR VALUES FROM (20) TO (30);` + captureOrders + `INSERT INTO orders VALUES (11, 'a')`)
	f.client("pg_dump", "--format=custom", "--file="+whole, f.url)
	f.client("pg_dump", "--clean", "--table=high", "--file="+late, f.url)
	restored := connect(f.T, pgtest.DatabaseOn(f.T, f.server))
	f.client("pg_restore", "--exit-on-error", "--dbname="+restored.url, whole)
	restored.become("app")

	for _, f := range []*fixture{f, restored} {
		for name, replace := range map[string]func(){
			"a dump of the partition":        func() { f.client("psql", "--no-psqlrc", "--file="+late, f.url) },
			"a dump from before the capture": func() { f.client("psql", "--no-psqlrc", "--file="+early, f.url) },
			"a part of the database's dump": func() {
				f.client("pg_restore", "--clean", "--table=high", "--dbname="+f.url, whole)
				f.exec(`ALTER TABLE high ADD PRIMARY KEY (id);` + attachHigh)
			},
			"a reload": func() { f.exec(`ALTER TABLE orders DETACH PARTITION high; DELETE FROM high;` + attachHigh) },
			"a reload beside a new and a dropped partition": func() {
				f.exec(`ALTER TABLE orders DETACH PARTITION high; DELETE FROM high;` + attachHigh +
					`DROP TABLE later; CREATE TABLE fresh PARTITION OF orders FOR VALUES FROM (20) TO (30)`)
			},
		} {
			f.healthy()
			f.exec(`INSERT INTO orders VALUES (12, 'b')`)
			replace()
			f.wants(`SELECT count(*) FROM orders WHERE id = 12`, "0")
			table := f.tables()[0]
			if !strings.Contains(table.Fault.Why, "partition public.high, which was restored or attached") {
				f.Errorf("%s: the fault is %q, and the gap %q", name, table.Fault.Why, table.Gap)
			}
			if notes := strings.Join(table.RepairNotes(), " "); !strings.Contains(notes, "empty each copy") {
				f.Errorf("%s: the notes are %q", name, notes)
			}
			f.exec(strings.Join(table.RepairSQL(), ";"))
		}
		f.healthy()
		f.exec(`SELECT postrider.uncapture('orders')`)
		f.become(superuser)
		f.wants(`SELECT name FROM postrider.meta WHERE name ~ 'capture'`, "")
	}
}

// testPartitionsInStatus checks which changes of the partitions fail a health check.
func testPartitionsInStatus(f *fixture) {
	check := func(change string, wantCode int, says string) {
		f.Helper()
		f.exec(change)
		code, stdout, stderr := programs.Run(f, programs.Environment(f, "POSTRIDER_DB="+f.url), programs.Postrider, "status", "--check")
		if code != wantCode || !strings.Contains(strings.Join(strings.Fields(stdout), " "), says) {
			f.Errorf("%s: exit code %d, want %d and %q\n%s%s", change, code, wantCode, says, stdout, stderr)
		}
		f.exec(captureOrders)
	}
	f.exec(partitioned + captureOrders)
	check(`CREATE TABLE later PARTITION OF orders FOR VALUES FROM (20) TO (30)`, 0, "has the new partition public.later")
	check(`DROP TABLE low; CREATE TABLE latest PARTITION OF orders FOR VALUES FROM (30) TO (40)`, 0, "has lost a partition")
	check(`ALTER TABLE latest RENAME TO earlier; CREATE TABLE latest PARTITION OF orders FOR VALUES FROM (40) TO (50)`, 0, "has the new partition public.latest")
	check(`DROP TABLE high; CREATE TABLE high (LIKE orders);`+attachHigh, 1, "has the partition public.high, which was restored")
}

// testPartitionsOfALoadedDatabase loads the records of another database into tables that migrations have created.
func testPartitionsOfALoadedDatabase(f *fixture) {
	loaded := connect(f.T, pgtest.DatabaseOn(f.T, f.server))
	loaded.install()
	for _, f := range []*fixture{f, loaded} {
		f.exec(partitioned + captureOrders)
		f.exec(`CREATE TABLE later PARTITION OF orders DEFAULT;` + captureOrders)
	}
	dump := filepath.Join(f.TempDir(), "meta.sql")
	f.client("pg_dump", "--data-only", "--table=postrider.meta", "--file="+dump, f.url)
	loaded.exec(`TRUNCATE postrider.meta`)
	f.client("psql", "--no-psqlrc", "--file="+dump, loaded.url)
	if table := loaded.onlyTable(); table.Fault.Why+table.Gap != "" {
		f.Errorf("the fault is %q, and the gap %q", table.Fault.Why, table.Gap)
	}
	loaded.exec(`ALTER TABLE orders DETACH PARTITION high;` + attachHigh)
	if why := loaded.onlyTable().Fault.Why; !strings.Contains(why, "high, which was restored") {
		f.Errorf("the fault is %q", why)
	}
}
