//go:build unix

package contract

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/google/uuid"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	shards        = 2
	createEffects = "CREATE TABLE effects (position SERIAL, handler varchar(20), k varchar(20), n int)"
)

// database is an outbox, with the table effects for the handlers.
type database struct {
	*sql.DB
	t        *testing.T
	url      string
	prefix   string // of Postrider's tables
	inserter outbox.Inserter[*sql.Tx]

	kind       kind     // of the variant
	otherKinds []string // the started handlers that have a kind of their own
}

// postgres returns a migrated database on the shared server.
func postgres(t *testing.T) *database { return postgresWithShards(t, shards) }

func postgresWithShards(t *testing.T, count int) *database {
	db := openPostgres(t, pgtemplate.Migrated(t, pgstore.Options{Shards: count}))
	db.execute(createEffects)
	return db
}

func openPostgres(t *testing.T, url string) *database {
	db := &database{DB: must(sql.Open("pgx", url)), t: t, url: url, prefix: "postrider.", inserter: pgstore.SQL{}}
	t.Cleanup(func() {
		if t.Failed() {
			db.logRows("SELECT route, key, state, attempts, error FROM postrider.messages WHERE state NOT IN ('sent', 'unknown')")
		}
		_ = db.Close()
	})
	return db
}

func (db *database) isMySQL() bool { return strings.HasPrefix(db.url, "mysql") }

func (db *database) isSQLite() bool { return strings.HasPrefix(db.url, "sqlite:") }

func (db *database) isPostgres() bool { return !db.isMySQL() && !db.isSQLite() }

// logRows shows the first rows of a query, to explain a failure.
func (db *database) logRows(query string) {
	var rows sql.NullString
	err := db.QueryRow(`SELECT string_agg(r::text, E'\n') FROM (` + query + ` LIMIT 20) AS r`).Scan(&rows)
	db.t.Logf("%s (error: %v):\n%s", query, err, rows.String)
}

func (db *database) migrate() {
	db.t.Helper()
	db.execute(createEffects)
	db.operate("migrate", "up", "--shards", strconv.Itoa(shards))
}

// operate runs a command of the binary, and returns its output.
func (db *database) operate(args ...string) string {
	db.t.Helper()
	env := programs.Environment(db.t, "POSTRIDER_DB="+db.url)
	code, stdout, stderr := programs.Run(db.t, env, binary(), args...)
	if code != 0 {
		db.t.Fatalf("%s: exit code %d\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout + stderr
}

// replay sends a handler's sent messages again, and waits until that is done.
func (db *database) replay(handler string) {
	db.t.Helper()
	route := db.route(handler)
	db.operate("replay", "--route", route, "--since", "24h", "--yes")
	db.await(0, fmt.Sprintf("SELECT count(*) FROM @parked WHERE route = '%s'", route))
}

func (db *database) execute(statement string) {
	db.t.Helper()
	_, err := db.Exec(statement)
	check(db.t, err)
}

func message(topic, key string, steps ...step) outbox.Message {
	return numbered(topic, key, 0, steps...)
}

func numbered(topic, key string, n int, steps ...step) outbox.Message {
	return outbox.Message{ID: uuid.New(), Topic: topic, Key: key, Payload: must(json.Marshal(payload{N: n, Steps: steps}))}
}

// messages returns count messages with different keys.
func messages(count int, topic string, steps ...step) (all []outbox.Message) {
	for key := range count {
		all = append(all, message(topic, strconv.Itoa(key), steps...))
	}
	return all
}

// sequences returns the numbers 0, 1, 2, … for each of some keys, which take turns.
func sequences(topic string, keys, perKey int, steps ...step) (all []outbox.Message) {
	for n := range perKey {
		for key := range keys {
			all = append(all, numbered(topic, strconv.Itoa(key), n, steps...))
		}
	}
	return all
}

func (db *database) enqueue(msgs ...outbox.Message) {
	db.t.Helper()
	tx, err := db.Begin()
	check(db.t, err)
	check(db.t, db.enqueueIn(tx, msgs...))
	check(db.t, tx.Commit())
}

func (db *database) enqueueIn(tx *sql.Tx, msgs ...outbox.Message) error {
	var stored []outbox.Message
	for _, m := range msgs {
		stored = append(stored, db.stored(m))
	}
	return outbox.NewWriter(db.inserter).Enqueue(db.t.Context(), tx, stored...)
}

// has returns an error unless a query returns the wanted value. In the query, @ is the prefix of
// Postrider's tables.
func (db *database) has(want any, query string) error {
	var got string
	if err := db.QueryRow(strings.ReplaceAll(query, "@", db.prefix)).Scan(&got); err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	return programs.Unless(got == fmt.Sprint(want), "%s: got %q, want %v", query, got, want)
}

func (db *database) await(want any, query string) {
	db.t.Helper()
	eventually(db.t, "the database", func() error { return db.has(want, query) })
}

// hasState returns an error unless the message is in that state. The message must have one route.
func (db *database) hasState(m outbox.Message, want string) error {
	var state, failure string
	var attempts int
	const query = "SELECT state, attempts, error FROM postrider.messages WHERE id = $1"
	if err := db.QueryRow(query, m.ID).Scan(&state, &attempts, &failure); err != nil {
		return err
	}
	return programs.Unless(state == want, "it is %s, with %d attempts and the error %q", state, attempts, failure)
}

func (db *database) awaitState(want string, msgs ...outbox.Message) {
	db.t.Helper()
	for _, m := range msgs {
		what := fmt.Sprintf("message %s of %s is %s", m.Key, m.Topic, want)
		eventually(db.t, what, func() error { return db.hasState(m, want) })
	}
}

// releaseKeys waits until a later message is blocked behind each of these failed ones, and then lets it pass. A task
// has no key, so it blocks nothing.
func (db *database) releaseKeys(failed ...outbox.Message) {
	db.t.Helper()
	if db.kind == task {
		return
	}
	for _, m := range failed {
		eventually(db.t, "the key "+m.Key+" is blocked", func() error {
			blocked := db.list("--route", db.route(m.Topic), "--key", m.Key, "--state", "blocked")
			return programs.Unless(len(blocked) > 0, "no message waits")
		})
		db.operate("release", "--route", db.route(m.Topic), m.ID.String())
	}
}

// expectError checks the error that operators see for a message.
func (db *database) expectError(m outbox.Message, part string) {
	db.t.Helper()
	var text string
	check(db.t, db.QueryRow("SELECT error FROM postrider.messages WHERE id = $1", m.ID).Scan(&text))
	if !strings.Contains(text, part) {
		db.t.Errorf("the message's error is %q, want %q in it", text, part)
	}
}

// expectEffects checks how many effects a message has had.
func (db *database) expectEffects(want int, msgs ...outbox.Message) {
	db.t.Helper()
	for _, m := range msgs {
		if got := db.effectsOf(m); got != want {
			db.t.Fatalf("message %s of %s has had %d effects, want %d", m.Key, m.Topic, got, want)
		}
	}
}

func (db *database) effectsOf(m outbox.Message) (count int) {
	db.t.Helper()
	query := fmt.Sprintf("SELECT count(*) FROM effects WHERE handler = '%s' AND k = '%s'", m.Topic, m.Key)
	check(db.t, db.QueryRow(query).Scan(&count))
	return count
}

// awaitCommitted waits until the messages are sent, and checks that each had one effect.
func (db *database) awaitCommitted(msgs ...outbox.Message) {
	db.t.Helper()
	db.awaitState("sent", msgs...)
	db.expectEffects(1, msgs...)
}

// awaitDespiteCrashes is like awaitCommitted, but a handler without a transaction may repeat its effect.
func (db *database) awaitDespiteCrashes(msgs ...outbox.Message) {
	db.t.Helper()
	db.awaitState("sent", msgs...)
	for _, m := range msgs {
		if db.kind.hasTransaction() || db.effectsOf(m) == 0 {
			db.expectEffects(1, m)
		}
	}
}

// awaitSent waits until a handler's route has sent count messages.
func (db *database) awaitSent(handler string, count int) {
	db.t.Helper()
	db.await(count, fmt.Sprintf("SELECT count(*) FROM @messages WHERE route = '%s' AND state = 'sent'", db.route(handler)))
}

// expectTotal checks how many effects a handler has had.
func (db *database) expectTotal(handler string, want int) {
	db.t.Helper()
	check(db.t, db.has(want, fmt.Sprintf("SELECT count(*) FROM effects WHERE handler = '%s'", handler)))
}

// expectNumbers checks the numbers that a handler has inserted for a key, in their order.
func (db *database) expectNumbers(handler, key, want string) {
	db.t.Helper()
	numbers := "string_agg(n::text, ' ' ORDER BY " + db.order() + ")"
	if db.isMySQL() {
		numbers = "group_concat(n ORDER BY " + db.order() + " SEPARATOR ' ')"
	} else if db.isSQLite() {
		numbers = "group_concat(n, ' ' ORDER BY " + db.order() + ")"
	}
	check(db.t, db.has(want, fmt.Sprintf("SELECT coalesce(%s, '') FROM effects WHERE handler = '%s' AND k = '%s'", numbers, handler, key)))
}

// expectEffectsInOrder checks that each handler has inserted 0, 1, 2, … for each key.
func (db *database) expectEffectsInOrder() {
	db.t.Helper()
	check(db.t, db.has(0, `SELECT count(*) FROM (
		SELECT n, row_number() OVER (PARTITION BY handler, k ORDER BY `+db.order()+`) AS nth FROM effects
	) AS e WHERE n + 1 <> nth`))
}

// order is the column by which effects are compared. Tasks have no key, so they may run in any order.
func (db *database) order() string {
	if db.kind == task {
		return "n"
	}
	return "position"
}
