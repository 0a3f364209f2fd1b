package capture_test

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/postgres/poll"
)

const (
	swapName = `ALTER TABLE items ADD name_new text DEFAULT 'new'; ALTER TABLE items RENAME name TO name_old; ALTER TABLE items RENAME name_new TO name;`
	swapID   = `ALTER TABLE items ADD id_new bigint DEFAULT 7; ALTER TABLE items RENAME id TO id_old; ALTER TABLE items RENAME id_new TO id;`
)

// brokenSource returns what a relay reports for a route that sends all topics.
func (f *backfillFixture) brokenSource() string {
	f.Helper()
	f.exec(`INSERT INTO postrider.cursor (route, shard, pos, started, topics_from, topics, token, owner, lease_until)
		VALUES ('all', 0, 0, 0, 0, '{**}', gen_random_uuid(), '', now())`)
	defer f.exec(`DELETE FROM postrider.cursor WHERE route = 'all'`)
	store, err := poll.New(poll.Config{Pool: f.pool})
	f.check(err)
	broken, err := store.BrokenSources(f.Context())
	f.check(err)
	return broken["all"]
}

func TestAFieldWhoseNameBelongsToAnotherColumnIsAFault(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, change, says, snapshot string }{
		{"a new column", swapName, "Otherwise list name_old in its place", `1 {"id":1,"name":"new","note":"b"}`},
		{"the old column is dropped", swapName + `ALTER TABLE items DROP name_old CASCADE`, "Otherwise leave it out", `1 {"id":1,"name":"new","note":"b"}`},
		{"two captured columns", `ALTER TABLE items RENAME name TO x; ALTER TABLE items RENAME note TO name; ALTER TABLE items RENAME x TO note`,
			"still sends the column note as the field name", `1 {"id":1,"name":"b","note":"a"}`},
		{"one captured column takes the name of another", `ALTER TABLE items RENAME name TO x; ALTER TABLE items RENAME note TO name`,
			"ARRAY['name']", `1 {"id":1,"name":"b"}`},
		{"the key's name", swapID, "The key's field becomes id_old", `1 {"id_old":1,"id":7,"name":"a","note":"b"}`},
		{"the key", swapID + `ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id)`, "empty each copy", `7 {"id":7,"name":"a","note":"b"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := emptyBackfillFixture(t)
			f.exec(`CREATE TABLE items (id int PRIMARY KEY, name text, note text); INSERT INTO items VALUES (1, 'a', 'b');
				SELECT postrider.capture('items', 'items', '{name,note}');` + c.change)
			const warning = "only right if consumers may see it"
			advice := f.finds(c.says, warning)
			f.command(1, "ERROR: "+advice.Title, "status", "--check")
			f.backfill(1, warning, "items", "--yes")
			if got := f.brokenSource(); "captured "+got != advice.Title {
				t.Errorf("a relay reports %q", got)
			}
			f.follow(advice)
			f.expect(lastMessage, c.snapshot)
			f.hasNoFinding()
		})
	}
}

func TestARenamedColumnIsNoFault(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	f.exec(`ALTER TABLE items RENAME name TO title; ALTER TABLE items RENAME id TO number; ALTER TABLE items RENAME note TO remark; ALTER TABLE items ADD note text`)
	if note := f.finds("has the renamed columns number, title", "renames the field name to title"); note.Bad {
		t.Errorf("a rename is an error: %+v", note)
	}
	if got := f.brokenSource(); got != "" {
		t.Errorf("a relay reports %q", got)
	}

	// The new column is private, so its owner takes the other advice.
	f.exec(`ALTER TABLE items ADD name text DEFAULT 'private'`)
	f.finds("Otherwise list title in its place")
	f.exec(`SELECT postrider.capture('items', 'items', '{title}'); UPDATE items SET title = 'a' WHERE number = 1`)
	f.expect(lastMessage, `1 {"number":1,"title":"a"}`)
	f.hasNoFinding()
}

// The catalog has no trace of the name between a rename and a swap, so status asks for it to be recorded.
func TestTheSwapOfARenamedColumnIsAFaultAfterTheAdviceForTheRename(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	f.exec(`ALTER TABLE items RENAME name TO title`)
	f.follow(f.finds("has the renamed column title"))
	f.hasNoFinding()

	f.exec(strings.ReplaceAll(swapName, "name", "title"))
	f.command(1, "still sends the column title_old as the field title", "status", "--check")
}

// The repair has the same arguments as the first call of capture, but is no repetition of it.
func TestTheRepairOfASwapWaitsForWritersAndRestartsABackfill(t *testing.T) {
	t.Parallel()
	f := newBackfillFixture(t)
	lock := f.hold(`SELECT FROM items WHERE id = 40 FOR UPDATE`)
	b := f.startBackfill("items")
	f.await(`SELECT sum(sent) = 39 FROM postrider.backfill`)
	b.kill()
	f.check(lock.Rollback(f.Context()))
	f.exec(swapName)
	advice := f.finds("another column")

	// The backfill could not see this row, and its message has the old column.
	writer := f.hold(`INSERT INTO items (id) VALUES (41)`)
	if _, err := f.pool.Exec(f.Context(), `SET LOCAL lock_timeout = 1; `+advice.Mend); err == nil || !strings.Contains(err.Error(), "55P03") {
		t.Errorf("the repair does not wait for the writer: %v", err)
	}
	f.check(writer.Commit(f.Context()))

	f.follow(advice)
	f.expect(`SELECT count(DISTINCT key) FROM postrider.log_0 WHERE convert_from(payload, 'UTF8')::json ->> 'name' = 'new'`, "41")
}
