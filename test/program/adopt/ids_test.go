package adopt_test

import (
	"strings"
	"testing"
)

const distinctIDs = `SELECT count(DISTINCT id) FROM postrider.messages`

// A restore also takes back the sequence, so other rows get the ids of rows that were sent.
func TestRowsAfterARestoreGetUnusedIDs(t *testing.T) {
	t.Parallel()
	const textIDs = `CREATE SEQUENCE numbers; CREATE TABLE outbox (id text PRIMARY KEY DEFAULT 'row' || nextval('numbers'), payload text, status text DEFAULT 'pending', created_at timestamptz DEFAULT now())`
	for name, c := range map[string]struct {
		table, statuses string
		flags           []string
	}{
		"serial":       {plainTable, "sent sent sent", nil},
		"text":         {textIDs, "sent sent sent", nil},
		"deleted rows": {plainTable, "", []string{"--delete-sent", "--at-commit"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, c.table)
			r.adopt(append(c.flags, "--move")...)
			r.exec(`INSERT INTO outbox (payload) VALUES ('dumped')`)
			restored := r.restored(`pg_dump --file=dump "$FROM"; ` + load + `--file=dump`)

			ids := map[string]bool{}
			for db, payloads := range map[*rig]string{r: "same lost", restored: "same other"} {
				db.exec(`INSERT INTO outbox (payload) SELECT unnest($1::text[])`, strings.Fields(payloads))
				for _, m := range db.relay().all() {
					ids[m.ID.String()] = true
				}
				db.await(`SELECT status FROM outbox`, c.statuses)
			}
			if len(ids) != 5 {
				t.Errorf("one dumped row and four new ones have %d ids", len(ids))
			}
		})
	}
}

func TestRowIDsThatBeginAgainGetUnusedIDs(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move")
	for range 3 {
		r.exec(`TRUNCATE outbox RESTART IDENTITY; INSERT INTO outbox (payload) VALUES ('a')`)
	}
	if got := r.query(distinctIDs); got != "3" {
		t.Errorf("three rows have %s ids", got)
	}
}

func TestAUUIDInATextColumnIsTheMessageID(t *testing.T) {
	t.Parallel()
	const id = "019AD3F2-7C1E-8EEF-8D7B-2F6A4C1E8B90"
	r := newRig(t, `CREATE TABLE outbox (id text PRIMARY KEY, payload text, status text DEFAULT 'pending')`)
	r.adopt()
	r.exec(`INSERT INTO outbox VALUES ($1, 'a'), ('other', 'b')`, id)
	r.adopt("--switch")
	b := r.relay()
	b.await(`SELECT id FROM postrider.messages WHERE payload = 'a'`, strings.ToLower(id))
	b.await(`SELECT status FROM outbox`, "sent sent")
}

// One relay sends the messages of both tables. Their rows are equal.
func TestTablesWithEqualRowIDsAreKeptApart(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"marked": nil, "deleted": {"--delete-sent"}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, plainTable+strings.Replace(plainTable, "outbox", "other", 1))
			r.adopt(append(flags, "--move", "--map", "topic=t")...)
			r.run(0, "", "adopt", "--table", "other", "--move", "--yes", "--map", "topic=t")
			r.exec(`ALTER TABLE outbox DISABLE TRIGGER USER; INSERT INTO outbox (payload) VALUES ('a'); INSERT INTO other (payload) VALUES ('a')`)
			b := r.relay()
			b.gets("a")
			r.await(`SELECT status FROM outbox`, "pending")
			r.run(0, "Enqueued 1 missed row", adoptArgs("--repair")...)
			b.gets("a a")
			r.await(`SELECT count(*) FROM outbox WHERE status <> 'sent'`, "0")
		})
	}
}

// A second message for a row would have another id, so consumers would handle the row twice.
func TestRepairSendsNoRowOfTheBacklogAgain(t *testing.T) {
	t.Parallel()
	const disable = `ALTER TABLE outbox DISABLE TRIGGER USER;`
	for name, c := range map[string]struct{ change, want string }{
		"missed row":     {disable + `INSERT INTO outbox (payload) VALUES ('c')`, "a b c"},
		"no fault":       {"", "a b"},
		"swapped column": {swapColumn("payload", "text DEFAULT 'new'"), "a b"},
		"dropped column": {`ALTER TABLE outbox DROP key CASCADE`, "a b"},
		"two faults":     {disable + swapColumn("payload", "text") + `INSERT INTO outbox (payload) VALUES ('c'); DELETE FROM outbox WHERE id < 3`, "a b c"},
		"reused ids":     {disable + `TRUNCATE outbox RESTART IDENTITY; INSERT INTO outbox (payload, type) VALUES ('b', 'other'), ('c', '')`, "a b b c"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, plainTable+`ALTER TABLE outbox ADD type text`)
			r.adopt("--move")
			r.exec(`INSERT INTO outbox (payload) VALUES ('a'), ('b');` + c.change)
			r.adopt("--repair")
			b := r.relay()
			b.gets(c.want)
			r.await(`SELECT DISTINCT status FROM outbox`, "sent")
			if got, want := r.query(distinctIDs), r.query(`SELECT count(*) FROM postrider.messages`); got != want {
				t.Errorf("%s messages have %s ids", want, got)
			}
		})
	}
}

// The messages of Debezium's layout have the row's id only in their description.
func TestRepairOfDebeziumsLayoutWithSerialIDs(t *testing.T) {
	t.Parallel()
	const insert = `INSERT INTO outbox (aggregatetype, aggregateid, payload) VALUES ('t', 'k', '1');`
	r := newRig(t, `CREATE TABLE outbox (id bigserial PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload text)`)
	r.adopt()
	r.exec(insert)
	r.run(0, "starts with 1 message", adoptArgs("--switch", "--unsent", "true")...)
	r.exec(`ALTER TABLE outbox DISABLE TRIGGER USER;` + insert)
	r.run(0, "Enqueued 1 missed row", adoptArgs("--repair", "--unsent", "true")...)
	r.await(distinctIDs, "2")
}

// After RESTART WITH, a sequence has no last value. The route must still begin after the stored messages.
func TestAdoptionAfterTheSequencesWereRestarted(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.exec(`SELECT postrider.enqueue_text('other', 'older than the route', n::text) FROM generate_series(1, 20) AS n;
		ALTER SEQUENCE postrider.log_0_seq RESTART WITH 1000; ALTER SEQUENCE postrider.log_1_seq RESTART WITH 21`)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (payload, key) SELECT 'a', n FROM generate_series(1, 4) AS n`)
	r.relay().gets("a a a a")
}

// The relay sends the backlog of the old table while the repair of the new one is interrupted.
func TestTheBacklogOfAReplacedTableMarksNoMissedRow(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move", "--delete-sent")
	r.exec(`INSERT INTO outbox (payload) VALUES ('old'); DROP TABLE outbox CASCADE;` + plainTable + `INSERT INTO outbox (payload) VALUES ('missed')`)
	r.run(1, "division by zero", adoptArgs("--repair", "--order", "1 / (id - 1)")...)
	b := r.relay()
	r.await(`SELECT EXISTS (SELECT FROM postrider.messages WHERE state = 'sent' UNION ALL SELECT FROM postrider.member WHERE report::text ~ 'cannot mark')`, "t")
	r.adopt("--repair")
	b.all()
	if got := r.query(`SELECT convert_from(payload, 'UTF8') FROM postrider.messages WHERE state = 'sent' ORDER BY seq`); got != "old missed" {
		t.Errorf("sent %q", got)
	}
	r.await(`SELECT id FROM outbox`, "")
	r.hasNoFault()
}

// The relay sends the backlog while the trigger is disabled, and a missed row has the id of one of its messages.
func TestTheBacklogMarksNoRowThatADisabledTriggerHasMissed(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"marked": nil, "deleted": {"--delete-sent"}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, plainTable+`ALTER TABLE outbox ADD note text`)
			r.adopt(append(flags, "--move")...)
			r.exec(`INSERT INTO outbox (payload) VALUES ('replaced'), ('updated'), ('untouched')`)
			r.exec(`ALTER TABLE outbox DISABLE TRIGGER USER`)
			r.exec(`DELETE FROM outbox WHERE id = 1; INSERT INTO outbox (id, payload) VALUES (1, 'missed'); UPDATE outbox SET note = 'seen' WHERE id = 2`)
			b := r.relay()
			b.gets("replaced updated untouched")
			r.await(`SELECT payload FROM outbox WHERE status = 'pending' ORDER BY id`, "missed updated")
			r.run(0, "Enqueued 1 missed row", adoptArgs("--repair")...)
			b.gets("replaced updated untouched missed")
			r.await(`SELECT payload FROM outbox WHERE status = 'pending'`, "")
		})
	}
}

func TestATableIsReplacedByOneWithUUIDs(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move")
	r.exec(`DROP TABLE outbox CASCADE;` + strings.Replace(plainTable, "bigserial", "uuid DEFAULT gen_random_uuid()", 1) + `INSERT INTO outbox (payload) VALUES ('a')`)
	r.run(0, "Enqueued 1 missed row", adoptArgs("--repair")...)
	r.run(0, "Enqueued 0 missed rows", adoptArgs("--repair")...)
}
