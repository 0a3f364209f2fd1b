package cli_test

import (
	"database/sql"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
)

// A server, role and relay that are as they should be.
func TestDoctorFindsNothing(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	s := newShop(t, w.owner)
	s.db = w.db
	file := write(t, t.TempDir(), "p.yaml", `
routes:
  - {name: shop, topics: ["cli-*"], to: "sqs://{topic}"}
`)
	p := s.world().start(t, "relay", "--db", w.db, "--config", file, "--http", "off")
	p.awaitLog("postrider relay starts")
	s.db = w.owner
	s.put(outbox.Message{Topic: s.queue, Key: "k", Payload: []byte("{}")})
	s.awaitListed(1, "--state", "sent")
	until(t, "the relay streams", func() bool {
		return s.world().diagnose(t, w.db, "--config", file).find("slot", "ok", "a relay streams from it") != nil
	})
	d := s.world().diagnose(t, w.db, "--config", file)
	d.sound(t)
	for _, name := range []string{"server", "role", "clock", "tables", "rights", "commits", "wal_level", "replication", "slots", "publication", "slot",
		"pooler", "transactions", "transactions elsewhere", "space", "vacuum", "freezing", "lease", "relays", "route shop", "destination"} {
		d.want(t, name, "ok", "")
	}
	screen := s.world().run(t, "doctor", "--db", w.db, "--config", file)
	screen.wantExit(0)
	out := screen.stdout.String()
	for _, want := range []string{"schema postrider, at ", "\nok       server            PostgreSQL ", " is a writable primary\n", "\nok       privileges  ", "\nok       wraparound  ", "\n0 errors, 0 warnings\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
	if strings.Contains(out, canary) {
		t.Error("it shows the password")
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}

// One fault after the other, and each mended by what is told.
func TestDoctorFindsAndMends(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	diagnose(t, w.db).sound(t, "relays")
	w.falls(`ALTER ROLE relay NOREPLICATION`, "", "replication", "warning", "relay lacks the replication privilege, which WAL streaming needs. Relays poll")
	w.falls(`REVOKE SELECT ON postrider.log_1 FROM postrider_relay`, "routes", "rights", "error", "relay lacks privileges to read the outbox tables")
	w.falls(`REVOKE USAGE ON SCHEMA postrider FROM postrider_relay`, "tables", "rights", "error", "relay lacks privileges to read the outbox tables")
	w.falls(`REVOKE UPDATE ON postrider.cursor FROM postrider_relay`, "", "rights", "warning", "lacks write privileges")
	w.exec(`ALTER TABLE postrider.log_0 ENABLE ROW LEVEL SECURITY`)
	hidden := diagnose(t, w.db).want(t, "rights", "error", `row-level security hides rows of "postrider"."log_0" from role relay`)
	if want := `ALTER TABLE "postrider"."log_0" DISABLE ROW LEVEL SECURITY;`; len(hidden.sql()) != 2 || hidden.sql()[0] != want {
		t.Fatalf("%q", hidden.Mend)
	}
	for _, mend := range slices.Backward(hidden.sql()) { // each is enough
		w.exec(`ALTER ROLE relay NOBYPASSRLS`, mend)
		diagnose(t, w.db).want(t, "rights", "ok", "")
	}
	w.falls(`ALTER ROLE relay SET default_transaction_read_only = on`, "", "role", "error", "is read-only")
	w.falls(`CREATE ROLE shop; ALTER ROLE shop SET synchronous_commit = off`, "", "commits", "warning", "synchronous_commit is off for ROLE shop")
	w.falls(`SELECT pg_create_logical_replication_slot('postrider_postgres', 'pgoutput')`, "", "slot", "warning", "no relay streams from it")
	w.exec(`DROP PUBLICATION postrider`)
	w.falls(`SELECT 1`, "", "publication", "error", "does not exist, and this role lacks the privilege to create it", "--source", "wal")
	w.exec(`DROP PUBLICATION postrider`)
	w.falls(`CREATE PUBLICATION postrider FOR TABLE postrider.log_0 WITH (publish = 'update')`, "", "publication", "warning",
		"postrider does not publish inserts, and does not publish log_1, and this role lacks the privilege to change it")
	w.exec(`DROP PUBLICATION postrider`, `CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.inbox`)
	diagnose(t, w.owner).want(t, "publication", "warning", "postrider does not publish log_1. It includes other tables")
	w.exec(`DROP PUBLICATION postrider`)
	diagnose(t, w.owner).want(t, "publication", "ok", "run doctor with --source wal")
	w.mend(diagnose(t, w.owner, "--source", "wal").want(t, "publication", "ok", "a relay with source: wal creates it"))
	diagnose(t, w.owner).want(t, "publication", "ok", "includes all message tables")
	w.exec(`DROP PUBLICATION postrider`, `CREATE PUBLICATION postrider`)
	w.mend(diagnose(t, w.owner).want(t, "publication", "warning", "A relay with this role corrects"))
	w.falls(`ALTER SEQUENCE postrider.log_1_seq CACHE 10`, "", "log", "error", "cache 10")
	w.falls(`ALTER TABLE postrider.parked SET (autovacuum_enabled = off)`, "", "vacuum", "warning", "autovacuum is off for 1 outbox table")

	tx := w.open("postgres", "holds", `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`, `SELECT 1`) // autovacuum can take nothing away meanwhile
	w.exec(`INSERT INTO postrider.inbox (consumer, id) SELECT 'c', gen_random_uuid() FROM generate_series(1, 20000)`, `DELETE FROM postrider.inbox`)
	const dead = "inbox has about "
	until(t, "dead rows", func() bool { return diagnose(t, w.db).find("vacuum", "warning", dead) != nil })
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.mend(diagnose(t, w.db).want(t, "vacuum", "warning", dead))
	until(t, "no dead rows", func() bool { return diagnose(t, w.db).find("vacuum", "ok", "") != nil })
}

// Who has a transaction open for long is told, and what ends it.
func TestDoctorFindsOpenTransactions(t *testing.T) {
	t.Parallel()
	w := newWard(t, pgtest.TwoPhase)
	const soon = "--max-transaction=1ms"
	diagnose(t, w.db, soon).want(t, "transactions", "ok", "no transaction is open in this database")
	w.open("postgres", "worker", `SELECT pg_current_xact_id()`)
	diagnose(t, w.db).want(t, "transactions", "ok", "user postgres, database postgres, application \"worker\", idle in transaction")
	d := diagnose(t, w.db, soon)
	r := d.want(t, "transactions", "warning", "no logical replication slot can be created")
	if !strings.Contains(r.Text, `application "worker", idle in transaction`) {
		t.Errorf("%+v", r)
	}
	d.sound(t, "transactions", "relays")
	w.mend(r)
	until(t, "end of the transaction", func() bool {
		return diagnose(t, w.db, soon).find("transactions", "ok", "no transaction is open in this database") != nil
	})

	for _, ending := range []string{"ROLLBACK PREPARED", "COMMIT PREPARED"} { // the second CREATE fails unless the first was rolled back
		w.exec(`BEGIN; CREATE TABLE x (); PREPARE TRANSACTION 'it''s one'`)
		d = diagnose(t, w.db, soon)
		d.sound(t, "transactions", "relays")
		r = d.want(t, "transactions", "warning", `prepared as "it's one", user postgres, database postgres`)
		r.Mend = slices.DeleteFunc(r.Mend, func(step string) bool { return !strings.HasPrefix(step, ending) })
		w.mend(r)
		diagnose(t, w.db, soon).sound(t, "relays")
	}
	w.exec(`DROP TABLE x`)

	w.exec(`CREATE DATABASE another`)
	w.open("another", "elsewhere", `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`, `SELECT 1`)
	w.mend(diagnose(t, w.db, soon).want(t, "transactions elsewhere", "warning", `application "elsewhere"`))
	w.exec(`REVOKE pg_read_all_stats FROM relay`)
	w.open("postgres", "secret", `SELECT pg_current_xact_id()`)
	r = diagnose(t, w.db, soon).want(t, "transactions", "ok", "whose age this role is not allowed to see")
	w.mend(r)
	diagnose(t, w.db, soon).want(t, "transactions", "warning", `application "secret"`)
}

// Without tables, and where nobody has the right to look, every other line is there.
func TestDoctorWithoutTablesOrRights(t *testing.T) {
	t.Parallel()
	w := newWard(t)
	w.exec(`CREATE ROLE nobody LOGIN PASSWORD '` + canary + `'`)
	u, err := url.Parse(w.db)
	if err != nil {
		t.Fatal(err)
	}
	u.User = url.UserPassword("nobody", canary)
	d := diagnose(t, u.String())
	d.want(t, "tables", "warning", "could not run: ")
	w.mend(d.want(t, "rights", "error", "nobody lacks privileges to read the outbox tables"))
	for _, name := range []string{"server", "role", "clock", "commits", "wal_level", "slots", "slot", "transactions", "lease"} {
		d.want(t, name, "ok", "")
	}
	w.mend(diagnose(t, u.String()).want(t, "replication", "warning", "")) // now it sees the publication
	diagnose(t, u.String()).sound(t, "relays")

	d = diagnose(t, w.db, "--schema", "Other Schema")
	if r := d.want(t, "tables", "error", "are missing"); len(r.Mend) != 2 || !strings.HasPrefix(r.Mend[1], "postrider migrate up --db ") || !strings.HasSuffix(r.Mend[1], "--schema 'Other Schema'") {
		t.Errorf("%+v", r)
	}
	if r := d.find("rights", "", ""); r != nil {
		t.Errorf("of tables that are missing: %+v", r)
	}
	w.exec(`UPDATE postrider.meta SET value = '999' WHERE name IN ('version', 'compatible_from')`)
	diagnose(t, w.db).want(t, "tables", "error", "later version")
	w.exec(`UPDATE postrider.meta SET value = '1' WHERE name = 'compatible_from'`)
	diagnose(t, w.db).want(t, "tables", "ok", "version 999, 2 shards) are newer than this program")

	down := "postgres://shop:" + canary + "@" + unreachable(t) + "/orders?sslmode=disable"
	p := world{}.run(t, "doctor", "--db", down)
	p.wantExit(3, "cannot connect")
	if strings.Contains(p.stderr.String()+p.stdout.String(), canary) {
		t.Error("shows the password")
	}
	if !strings.Contains(p.stdout.String(), "\nerror    database          cannot connect") {
		t.Errorf("the report lacks the database: %s", p.stdout.String())
	}
	world{}.run(t, "doctor").wantExit(2, "no database is given")
	world{}.run(t, "doctor", "--db", down, "--max-transaction", "0s").wantExit(2, "--max-transaction")
}

func TestDoctorOnSQLite(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "shop's.db")
	db := "sqlite:" + path
	d := diagnose(t, db)
	d.want(t, "file", "error", "the SQLite file does not exist")
	if _, err := os.Stat(path); err == nil {
		t.Fatal("looking made the file")
	}
	world{}.run(t, "migrate", "up", "--db", db).wantExit(0)
	d = diagnose(t, db)
	d.sound(t, "relays")
	for _, name := range []string{"tables", "file", "journal_mode", "programs", "integrity", "lease"} {
		d.want(t, name, "ok", "")
	}
	s := &shop{t: t, db: db}
	msgs := make([]outbox.Message, 200)
	for i := range msgs {
		msgs[i] = outbox.Message{Topic: "orders", ContentType: "text/plain", Payload: []byte(strings.Repeat("x", 2000))}
	}
	s.put(msgs...)
	plain, err := sql.Open("sqlite", "file:"+(&url.URL{Path: path}).EscapedPath())
	if err == nil {
		_, err = plain.ExecContext(t.Context(), `PRAGMA journal_mode = DELETE`)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := plain.Close(); err != nil {
		t.Fatal(err)
	}
	d = diagnose(t, db)
	d.sound(t, "relays", "journal_mode", "topics")
	// The shell splits the command. The test runs its SQL, because sqlite3 may not be installed.
	mend := d.want(t, "journal_mode", "warning", "is delete, so readers and writers block each other").Mend[0]
	named, pragma, _ := strings.Cut(sh(t, `sqlite3() { printf '%s\n' "$@"; }; `+mend), "\n")
	if plain, err = sql.Open("sqlite", "file:"+(&url.URL{Path: named}).EscapedPath()); err == nil {
		_, err = plain.ExecContext(t.Context(), pragma)
		err = errors.Join(err, plain.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	diagnose(t, db).want(t, "journal_mode", "ok", "wal")
	// A page in the middle is written over.
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		_, err = file.WriteAt([]byte(strings.Repeat("\xff", 4096)), info.Size()/2/4096*4096)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	diagnose(t, db).want(t, "integrity", "error", "the SQLite file is corrupt")
}
