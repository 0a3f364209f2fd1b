// Package mysqlclients checks that the packages for Node.js and Python agree with store/mysqlstore.
package mysqlclients

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// text has what character sets, escapes and placeholders would change.
const text = `ä😀 \' ? %s :p `

var id = uuid.MustParse("5095ad76-dcef-4733-a90e-3736490098bc")

// keys have buckets whose order as numbers differs from their order as text, and from that of the keys.
var keys = strings.Fields("a b c d e f g h")

// Check calls run with the variable MYSQL, which describes a migrated database in JSON. For each of
// the drivers, run must commit this, and no other message:
//
//   - one call that locks keys;
//   - an inbox record of id, for the consumer driver+text;
//   - a message with id, the topic "sent", the key driver+text, the header text: text, and the bytes 0, 255, 92.
func Check(t *testing.T, f mysqltest.Flavor, drivers []string, run func(env string)) {
	cfg := mysqltest.Database(t, f)
	cfg.MultiStatements = true
	db := mysqltest.Open(t, cfg)
	check(t, mysqlstore.Migrate(t.Context(), db, mysqlstore.Options{}))
	given, err := json.Marshal(map[string]any{
		"admin": mysqltest.URL(cfg), "application": application(t, db, cfg), "mariadb": f == mysqltest.MariaDB,
		"full": testsize.PickWide(0, 1), "text": text, "id": id,
		"buckets": bucketsOfGo(t, db), "keys": keys,
	})
	check(t, err)
	ofGo := lockOrder(t, db, func() {
		tx, err := db.BeginTx(t.Context(), nil)
		check(t, err)
		check(t, mysqlstore.SQL{}.LockKeys(t.Context(), tx, keys))
		check(t, tx.Commit())
	})
	ofDrivers := lockOrder(t, db, func() { run("MYSQL=" + string(given)) })
	if !slices.Equal(ofDrivers, slices.Repeat(ofGo, len(drivers))) {
		t.Errorf("the drivers lock the buckets %v, and can deadlock with Go, which locks %v", ofDrivers, ofGo)
	}

	tx, err := db.BeginTx(t.Context(), nil)
	check(t, err)
	want := map[string][]printed{}
	for _, driver := range drivers {
		want[driver+text] = []printed{{id, "sent", driver + text, map[string]string{text: text}, []byte{0, 255, 92}}}
		if first, err := (mysqlstore.Inbox{}).Record(t.Context(), tx, driver+text, id); first || err != nil {
			t.Errorf("Go does not find the inbox record of %s: %v", driver, err)
		}
	}
	check(t, tx.Rollback())
	if diff := cmp.Diff(want, sent(t, cfg)); diff != "" {
		t.Errorf("the relay has sent (-want +got):\n%s", diff)
	}
}

// application returns the URL of a user with the privileges of a writer and a consumer.
func application(t *testing.T, db *sql.DB, cfg *mysql.Config) string {
	user := cfg.Clone()
	user.User = "shop_" + uuid.NewString()[:8]
	script, err := mysqlstore.RolesScript("", 0, mysqlstore.Roles{})
	check(t, err)
	script = strings.NewReplacer("TO `postrider_writer`", "TO "+user.User, "TO `postrider_consumer`", "TO "+user.User).Replace(script)
	_, err = db.ExecContext(t.Context(), fmt.Sprintf("CREATE USER %s; %s CREATE TABLE effects (id CHAR(36)); GRANT INSERT ON effects TO %[1]s", user.User, script))
	check(t, err)
	return mysqltest.URL(user)
}

// bucketsOfGo returns the row of each table that Go locks for text as a key and as a consumer.
// Locking puts a missing row back.
func bucketsOfGo(t *testing.T, db *sql.DB) map[string]int {
	tx, err := db.BeginTx(t.Context(), nil)
	check(t, err)
	_, err = tx.Exec("DELETE FROM postrider_key_lock; DELETE FROM postrider_inbox_lock")
	check(t, err)
	check(t, mysqlstore.SQL{}.LockKeys(t.Context(), tx, []string{text}))
	_, err = mysqlstore.Inbox{}.Record(t.Context(), tx, text, id)
	check(t, err)
	var key, inbox int
	check(t, tx.QueryRow("SELECT * FROM postrider_key_lock, postrider_inbox_lock").Scan(&key, &inbox))
	check(t, tx.Rollback())
	return map[string]int{"postrider_key_lock": key, "postrider_inbox_lock": inbox}
}

// lockOrder returns the buckets of the keys that the committed transactions of run have locked, in order.
func lockOrder(t *testing.T, db *sql.DB, run func()) []string {
	_, err := db.Exec(`CREATE TABLE locked (n SERIAL, bucket INT);
		CREATE TRIGGER record_lock BEFORE INSERT ON postrider_key_lock FOR EACH ROW INSERT INTO locked (bucket) VALUES (NEW.bucket)`)
	check(t, err)
	run()
	var buckets string
	check(t, db.QueryRow("SELECT GROUP_CONCAT(bucket ORDER BY n) FROM locked").Scan(&buckets))
	_, err = db.Exec("DROP TRIGGER record_lock; DROP TABLE locked")
	check(t, err)
	return strings.Split(buckets, ",")
}

// printed is a line of a route to stdout.
type printed struct {
	ID         uuid.UUID
	Topic, Key string
	Headers    map[string]string
	Payload    []byte
}

// sent runs a relay, and returns its messages by their keys.
func sent(t *testing.T, cfg *mysql.Config) map[string][]printed {
	relay := exec.CommandContext(t.Context(), programs.Path(programs.Postrider), "relay", "--once", "--timeout", "5m", "--to", "stdout:")
	relay.Env, relay.Stderr = programs.Environment(t, "POSTRIDER_DB="+mysqltest.URL(cfg)), t.Output()
	out, err := relay.Output()
	check(t, err)
	all := map[string][]printed{}
	for line := range strings.Lines(string(out)) {
		var m printed
		check(t, json.Unmarshal([]byte(line), &m))
		all[m.Key] = append(all[m.Key], m)
	}
	return all
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
