package trigger_test

import (
	"path/filepath"
	"strings"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

func testRepair(f *fixture) {
	const warning = "WARNING: the messages of public.orders get other keys"
	for change, warns := range map[string]bool{
		`ALTER TABLE orders RENAME id TO number`:                                          false,
		`ALTER TABLE orders RENAME TO sales; ALTER TABLE sales DROP note`:                 false,
		`ALTER TABLE orders DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (id, note)`:      true,
		`ALTER TABLE orders DROP id CASCADE; ALTER TABLE orders ADD id uuid PRIMARY KEY;`: true,
	} {
		f.try(change, func(f *fixture) {
			f.exec(orders + captureOrders + change)
			f.notices.Reset()
			f.exec(f.reports(""))
			if got := f.notices.String(); strings.Contains(got, warning) != warns || !warns && got != "" {
				f.Errorf("capture says %q", got)
			}
		})
	}
	f.try("long names", func(f *fixture) {
		name := strings.Repeat("n", 63)
		f.exec(`CREATE TABLE ` + name + ` (id int PRIMARY KEY, a varchar(5)); SELECT postrider.capture('` + name + `', 'long', '{a}')`)
		f.healthy()
		f.wants(`SELECT count(*) FROM pg_trigger WHERE tgname ~ '^postrider_capture_.*_truncate$'`, "1")
		failure := f.fails(`ALTER TABLE `+name+` ALTER a TYPE varchar(9)`, "cannot alter type of a column used by a function or procedure")
		if text := failure.Message + failure.Detail; !strings.Contains(text, "function postrider_capture_") {
			f.Errorf("the error does not name Postrider: %s", text)
		}
		f.exec(`SELECT postrider.capture('` + name + `', 'long', '{}'); ALTER TABLE ` + name + ` DROP a`)
	})

	// The restore gives the columns other numbers. The new columns mail and y are private.
	f.exec(`CREATE TABLE d (gone int, id int PRIMARY KEY, email text, x int); SELECT postrider.capture('d', 'd', '{email,x}');
		ALTER TABLE d DROP gone; ALTER TABLE d RENAME email TO public_email; ALTER TABLE d ADD mail text`)
	dump := filepath.Join(f.TempDir(), "dump")
	f.client("pg_dump", "--format=custom", "--file="+dump, f.url)
	restored := connect(f.T, pgtest.DatabaseOn(f.T, f.server))
	f.client("pg_restore", "--exit-on-error", "--dbname="+restored.url, dump)
	restored.become("app")
	for _, f := range []*fixture{f, restored} {
		f.exec(`ALTER TABLE d DROP x CASCADE; ALTER TABLE d ADD y int`)
		f.says("status", "ARRAY['public_email']", "renames the field email to public_email", "removes the field x")
		f.exec(strings.Join(f.tables()[0].RepairSQL(), ";"))
		f.sends(`INSERT INTO d VALUES (1, 'public', 'private', 7)`, `created 1 {"id":1,"public_email":"public"}`)
	}

	f.exec(`ALTER TABLE d DISABLE TRIGGER USER; ALTER TABLE d ENABLE TRIGGER USER`)
	f.says("status", "Ordinary writes are sent")
	f.exec(`ALTER TABLE d DROP CONSTRAINT d_pkey, ADD PRIMARY KEY (y)`)
	f.says("status", "ARRAY['id', 'public_email']", "new primary key (y)", "old keys get no deleted message")
	f.exec(`DROP TABLE d CASCADE; CREATE TABLE d (id int PRIMARY KEY, public_email text)`)
	f.says("status", "Decide which columns of public.d consumers may see")
}
