package adopt_test

import (
	"testing"

	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// A second message for a row has another id, so consumers would handle the row twice.

const (
	storedPayloads = `SELECT convert_from(payload, 'UTF8') FROM postrider.messages ORDER BY 1`

	// byDayAndStatus divides the later days again, by their status.
	byDayAndStatus = `CREATE TABLE outbox (id bigserial, key text DEFAULT 'k', payload text, status text DEFAULT 'pending', day int DEFAULT 1, UNIQUE (id, day, status)) PARTITION BY LIST (day);
		CREATE TABLE day1 (day int, status text, payload text, key text, id bigint NOT NULL); ALTER TABLE outbox ATTACH PARTITION day1 FOR VALUES IN (1);
		CREATE TABLE later PARTITION OF outbox DEFAULT PARTITION BY LIST (status);
		CREATE TABLE later_pending PARTITION OF later FOR VALUES IN ('pending'); CREATE TABLE later_rest PARTITION OF later DEFAULT;`
)

func (r *rig) rejected() string {
	return r.query(`SELECT count(*) FROM ` + r.query(`SELECT oid::regclass FROM pg_class WHERE relname LIKE '%refused'`))
}

func TestAMoveToAnotherPartitionIsAnUpdate(t *testing.T) {
	t.Parallel()
	for flag, rejected := range map[string]string{"--at-commit=false": "2", "--at-commit": "1"} {
		t.Run(flag, func(t *testing.T) {
			r := rigOn(t, pgtest.DatabaseOn(t, pgtest.ServerOf(t, pgserver.Version18)), byDayAndStatus)
			r.run(0, "", "migrate", "up", "--shards", "1")
			r.adopt("--move", flag)
			r.exec(`ALTER TABLE outbox DISABLE TRIGGER USER`)
			r.adopt("--repair")
			for _, sql := range []string{
				`INSERT INTO outbox (payload) VALUES ('a'), ('b')`,
				`UPDATE outbox SET day = 2`,
				`UPDATE later SET status = 'taken'; UPDATE later SET status = 'pending'`,
				`SET LOCAL session_replication_role = replica; UPDATE outbox SET day = 1`,
				`INSERT INTO outbox (payload) VALUES ('c'); UPDATE outbox SET day = 2; UPDATE outbox SET day = 1`,
				`MERGE INTO outbox USING (VALUES (1), (10), (2)) AS s (n) ON id = n
					WHEN MATCHED THEN UPDATE SET day = 2 WHEN NOT MATCHED THEN INSERT (id, payload) VALUES (n, 'd')`,
				`BEGIN; SAVEPOINT s; UPDATE outbox SET day = 2 WHERE id = 10; ROLLBACK TO s; COMMIT`,
				// This row is new, although it equals the one before it.
				`UPDATE outbox SET day = 2 WHERE id = 10; UPDATE outbox SET day = 3 WHERE id = 10;
					DELETE FROM outbox WHERE id = 10; INSERT INTO outbox (id, payload) VALUES (10, 'd')`,
			} {
				r.exec(sql)
			}
			if got, n := r.query(storedPayloads), r.rejected(); got != "a b c d d" || n != "0" {
				t.Fatalf("enqueued %q, and rejected %s rows", got, n)
			}

			r.exec(`UPDATE outbox SET day = 1, payload = 'changed' WHERE id = 1`)
			r.relay().gets("a b c d d")
			r.await(`SELECT DISTINCT status FROM outbox`, "sent")
			r.exec(`UPDATE outbox SET status = 'pending' WHERE id = 2`)
			if got, n := r.query(storedPayloads), r.rejected(); got != "a b c d d" || n != rejected {
				t.Errorf("enqueued %q, and rejected %s rows, want %s", got, n, rejected)
			}
		})
	}
}

func TestRepairKnowsRowsThatDifferFromTheirMessages(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ change, flag string }{
		"rejected update": {`UPDATE outbox SET payload = 'changed'`, ""},
		"swapped column":  {swapColumn("payload", "text") + `UPDATE outbox SET payload = 'new'`, "--repair"},
		"dropped column":  {`ALTER TABLE outbox DROP key CASCADE`, "--repair"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, plainTable)
			r.adopt("--move")
			r.exec(`INSERT INTO outbox (payload) VALUES ('a'), ('b')`)
			r.exec(c.change)
			if c.flag != "" {
				r.adopt(c.flag)
			}
			// The missed row takes the id of a row that has a message.
			r.exec(`ALTER TABLE outbox DISABLE TRIGGER USER; DELETE FROM outbox WHERE id = 2; INSERT INTO outbox (id, payload) VALUES (2, 'missed')`)
			r.exec(`GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA postrider TO CURRENT_USER`)
			r.run(0, "Enqueued 1 missed row", adoptArgs("--repair")...)
			r.run(0, "Enqueued 0 missed rows", adoptArgs("--repair")...)
			if got := r.query(storedPayloads); got != "a b missed" {
				t.Errorf("enqueued %q", got)
			}
		})
	}
}

func TestMovesAreRecognizedAfterARestore(t *testing.T) {
	t.Parallel()
	r := newRig(t, byDayAndStatus)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (payload) VALUES ('a')`)
	restored := r.restored(`pg_dump --file=dump "$FROM"; ` + load + `--file=dump`)
	restored.exec(`UPDATE outbox SET day = 2`)
	restored.relay().gets("a")
}

// The attached row is older than the trigger, and has the id of a row that was deleted.
func TestRepairSendsAnOldRowWithAUsedID(t *testing.T) {
	t.Parallel()
	r := newRig(t, partitioned+`CREATE TABLE day2 (LIKE outbox INCLUDING ALL); INSERT INTO day2 (id, payload, day) VALUES (1, 'attached', 2)`)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (id, payload) VALUES (1, 'a'); DELETE FROM outbox; ALTER TABLE outbox ATTACH PARTITION day2 FOR VALUES IN (2)`)
	r.run(0, "Enqueued 1 missed row", adoptArgs("--repair")...)
}

// Nothing shows whether such a row was updated, or is another row with a reused id.
func TestRepairAsksAboutARowWithThePayloadOfItsMessage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ change, unsent, want string }{
		"updated key":     {`UPDATE outbox SET key = 'other' WHERE id = 1`, "false", "a b missed"},
		"updated headers": {`UPDATE outbox SET headers = '{"attempt": "2"}'`, "false", "a b missed"},
		"reused id":       {`DELETE FROM outbox WHERE id = 1; INSERT INTO outbox (id, payload, key) VALUES (1, 'a', 'other')`, "true", "a a b missed"},
		"both":            {`UPDATE outbox SET key = payload`, "key = 'b'", "a b b missed"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, plainTable+`ALTER TABLE outbox ADD headers jsonb`)
			r.adopt("--move")
			r.exec(`INSERT INTO outbox (payload) VALUES ('a'), ('b')`)
			r.exec(`ALTER TABLE outbox DISABLE TRIGGER USER; INSERT INTO outbox (payload) VALUES ('missed');` + c.change)
			r.refuses("the id and the payload of a stored message", "--repair")
			r.refuses("--unsent: column", "--repair", "--unsent", "nonsense")
			r.adopt("--repair", "--unsent", c.unsent)
			if got := r.query(storedPayloads); got != c.want {
				t.Errorf("enqueued %q, want %q", got, c.want)
			}
			if c.unsent == "true" {
				r.run(0, "Enqueued 0 missed rows", adoptArgs("--repair")...)
			}
		})
	}
}

func TestAnAdoptedTableTakesAForeignPartition(t *testing.T) {
	t.Parallel()
	r := newRig(t, `CREATE FOREIGN DATA WRAPPER none; CREATE SERVER archive FOREIGN DATA WRAPPER none;
		CREATE TABLE outbox (id bigserial, payload text, status text DEFAULT 'pending') PARTITION BY LIST (status);
		CREATE TABLE rest PARTITION OF outbox DEFAULT`)
	r.adopt("--move")
	r.exec(`CREATE FOREIGN TABLE archived PARTITION OF outbox FOR VALUES IN ('archived') SERVER archive; INSERT INTO outbox (payload) VALUES ('a')`)
	if got := r.query(storedPayloads); got != "a" {
		t.Errorf("enqueued %q", got)
	}
}
