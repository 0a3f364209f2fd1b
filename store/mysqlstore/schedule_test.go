package mysqlstore_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

var (
	longAgo  = time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	farAhead = time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
)

func timerOf(key string, due time.Time) outbox.Timer {
	return outbox.Timer{Message: outbox.Message{Topic: "orders", Key: key, NotBefore: due}}
}

// schedule commits the timers.
func (s *shop) schedule(list ...outbox.Timer) error {
	return sqltx.Run(s.ctx, s.db, "shop", func(tx *sql.Tx) error {
		for _, timer := range list {
			if err := shopWriter.WithLargePayloads().Schedule(s.ctx, tx, timer); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *shop) cancels(tx *sql.Tx, key string, want bool) {
	s.Helper()
	got, err := shopWriter.Cancel(s.ctx, tx, "orders", key, "")
	s.must(err)
	if got != want {
		s.Errorf("cancel %q: got %v, want %v", key, got, want)
	}
}

func (s *shop) beginAt(level sql.IsolationLevel) *sql.Tx {
	tx, err := s.db.BeginTx(s.ctx, &sql.TxOptions{Isolation: level})
	s.must(err)
	return tx
}

func TestManualSchedulesAndCancels(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		writer := s.as("writer").with("multiStatements=true&clientFoundRows=true")
		schedule := s.manual(sqlReference, "# Schedule")
		s.run(writer.db, schedule)
		firstID := s.value("SELECT HEX(id) FROM postrider_timer")
		s.run(s.db, "UPDATE postrider_timer SET payload = 'old', headers = '{\"a\":\"b\"}', latest = '2099-01-01 12:00', retry_at = NOW()")
		s.run(writer.db, schedule)
		s.has("SELECT CONCAT_WS('|', HEX(id) <> '"+firstID+"', payload, headers, due, retry_at) FROM postrider_timer", "1|{}|{}|2099-01-01 12:00:00.000000")
		for _, column := range []string{"payload", "headers", "error"} {
			s.fails(s.try(writer.db, "SELECT "+column+" FROM postrider_timer"), "denied")
		}

		lock, remove, _ := strings.Cut(s.manual(sqlReference, "# Cancel"), ";")
		for _, want := range []int64{2, 1} {
			tx := writer.begin()
			result, err := tx.Exec(lock)
			s.must(err)
			if got, _ := result.RowsAffected(); got != want {
				s.Errorf("%d affected rows, want %d", got, want)
			}
			s.run(tx, remove)
			s.must(tx.Commit())
			s.has("SELECT count(*) FROM postrider_timer", "0")
		}
	})
}

func TestScheduleKeepsBytesWithEveryDSN(t *testing.T) {
	timer := outbox.Timer{Latest: farAhead.Add(time.Microsecond), Message: outbox.Message{
		ID: uuid.New(), Topic: "orders", Key: `🐎'\? `, Payload: []byte("\x00\xff'\\"), ContentType: "x/y",
		Headers: map[string]string{"a": "🐎"}, NotBefore: farAhead.Add(time.Hour), Expires: farAhead.Add(2 * time.Hour),
	}}
	want := fmt.Sprintf(`%X|%X|%X|x/y|%X|2099-01-01 00:00:00.000001|2099-01-01 02:00:00.000000`, timer.ID[:], timer.Key, timer.Payload, `{"a":"🐎"}`)
	const stored = "SELECT CONCAT_WS('|', HEX(id), HEX(message_key), HEX(payload), content_type, HEX(headers), due, expires) FROM postrider_timer"
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		for _, options := range []string{
			"charset=latin1&autocommit=0&sql_mode=''", "charset=utf8mb3&sql_mode='ANSI,NO_BACKSLASH_ESCAPES'&sql_safe_updates=1",
			"parseTime=true&loc=Asia%2FTokyo&time_zone='-08:00'&sql_mode='TRADITIONAL'&clientFoundRows=true",
		} {
			for _, interpolate := range []string{"true", "false"} {
				writer := s.as("writer").with(options + "&interpolateParams=" + interpolate)
				s.must(writer.schedule(timer))
				s.has(stored, want)
				later := timerOf(timer.Key, farAhead.Add(time.Hour))
				later.Latest = farAhead.Add(time.Minute)
				s.must(writer.schedule(later, timerOf(timer.Key, farAhead.Add(time.Hour))))
				s.has("SELECT due FROM postrider_timer", "2099-01-01 00:00:00.000001")

				tx := writer.begin()
				s.cancels(tx, `🐎'\?`, false)
				s.cancels(tx, timer.Key, true)
				s.cancels(tx, timer.Key, false)
				s.must(tx.Commit())
				s.must(writer.schedule(later, timer))
				s.has(stored, want)
				s.run(s.db, "DELETE FROM postrider_timer")
			}
		}
	})
}

func TestTimerTableRefusesBadRowsInEveryMode(t *testing.T) {
	good := map[string]string{
		"message_key": "'k'", "topic": "'t'", "type": "''", "id": "DEFAULT", "payload": "''", "content_type": "''",
		"headers": "'{}'", "not_before": "'2030-01-01'", "latest": "NULL", "expires": "NULL",
	}
	badDates := []string{"'0000-00-00'", "'2030-02-31'", "'2030-00-01'", "'soon'"}
	bad := map[string][]string{
		"message_key":  {"''", "NULL", "DEFAULT", "REPEAT('k', 1025)", "REPEAT('k', 2000)", "x'ff'", "x'6100'"},
		"topic":        {"''", "NULL", "REPEAT('t', 256)", "REPEAT('t', 300)", "x'ff'"},
		"type":         {"REPEAT('t', 300)", "x'00'"},
		"id":           {"'short'", "UUID()"},
		"payload":      {"NULL", "REPEAT('p', 16777217)"},
		"content_type": {"REPEAT('c', 300)", "x'ff'"},
		"headers":      {"'[]'", "'{'", "''", "x'7b2261223a22ff227d'"},
		"not_before":   append([]string{"NULL", "DEFAULT"}, badDates...),
		"latest":       badDates,
		"expires":      badDates,
	}
	eachShop(t, func(s *shop) {
		for _, mode := range []string{"", "TRADITIONAL", "ALLOW_INVALID_DATES"} {
			db := s.with("sql_mode='" + mode + "'").db
			insert := func(column, value string) error {
				statement := "INSERT INTO postrider_timer SET " + column + " = " + value
				for other, value := range good {
					if other != column {
						statement += ", " + other + " = " + value
					}
				}
				return s.try(db, statement+" ON DUPLICATE KEY UPDATE topic = topic")
			}
			s.must(insert("message_key", "'k'"))
			for column, values := range bad {
				for _, value := range values {
					if insert(column, value) == nil {
						s.Errorf("sql_mode %q: the table takes %s = %s", mode, column, value)
					}
				}
			}
		}
	})
}

func TestTimersRefuseAnEndedTransaction(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.schedule(timerOf("kept", farAhead)))
		tx := s.begin()
		s.loseDeadlock(tx)
		for _, key := range []string{"kept", "new"} {
			s.is(shopWriter.Schedule(s.ctx, tx, timerOf(key, longAgo)), mysqlstore.ErrTransactionEnded)
			_, err := shopWriter.Cancel(s.ctx, tx, "orders", key, "")
			s.is(err, mysqlstore.ErrTransactionEnded)
		}
		s.has("SELECT GROUP_CONCAT(message_key, YEAR(due)) FROM postrider_timer", "kept2099")
	})
}

func TestCancelSeesATimerNewerThanItsSnapshot(t *testing.T) {
	eachShop(t, func(s *shop) {
		for _, level := range []sql.IsolationLevel{sql.LevelRepeatableRead, sql.LevelReadCommitted} {
			s.must(s.schedule(timerOf("gone", farAhead)))
			tx := s.beginAt(level)
			s.run(tx, "SELECT count(*) FROM postrider_timer")
			s.must(s.schedule(timerOf("new", farAhead)))
			s.run(s.db, "DELETE FROM postrider_timer WHERE message_key = 'gone'")
			s.cancels(tx, "new", true)
			s.cancels(tx, "gone", false)
			s.must(tx.Commit())
			s.has("SELECT count(*) FROM postrider_timer", "0")
		}
	})
}

// Each transaction stays open, so one that waited for another would fail.
func TestTimersOfOtherKeysNeverWait(t *testing.T) {
	eachShop(t, func(s *shop) {
		impatient := s.with("innodb_lock_wait_timeout=1")
		for _, level := range []sql.IsolationLevel{sql.LevelRepeatableRead, sql.LevelReadCommitted} {
			s.run(s.db, "TRUNCATE postrider_timer")
			var open []*sql.Tx
			begin := func() *sql.Tx {
				open = append(open, impatient.beginAt(level))
				return open[len(open)-1]
			}
			// The snapshot keeps deleted rows from being purged.
			snapshot := s.beginAt(sql.LevelRepeatableRead)
			s.run(snapshot, "SELECT count(*) FROM orders")
			s.cancels(begin(), "m: absent from the empty table", false)
			s.must(impatient.schedule(timerOf("b", farAhead), timerOf("d", farAhead), timerOf("f", farAhead), timerOf("h", farAhead)))
			s.run(s.db, "DELETE FROM postrider_timer WHERE message_key = 'f' AND topic = 'orders' AND type = ''")
			s.run(s.db, "DELETE FROM postrider_timer WHERE message_key = 'h' AND topic = 'orders' AND type = ''")

			s.cancels(begin(), "b", true)
			s.cancels(begin(), "f", false)
			s.cancels(begin(), "k", false)
			for _, key := range []string{"d", "h", "o"} {
				s.must(shopWriter.Schedule(s.ctx, begin(), timerOf(key, farAhead.Add(time.Hour))))
			}
			for _, key := range []string{"a", "c", "e", "g", "i", "l", "n", "p"} {
				s.must(shopWriter.Schedule(s.ctx, begin(), timerOf(key, farAhead)))
				s.must(shopWriter.Schedule(s.ctx, begin(), timerOf(key+"2", farAhead.Add(time.Hour))))
			}
			for _, tx := range open {
				s.must(tx.Rollback())
			}
			s.must(snapshot.Rollback())
		}
	})
}

// The manual names this limit of InnoDB, and the key's lock as the remedy.
func TestLockKeysAvoidsTheGapLockAfterARollback(t *testing.T) {
	eachShop(t, func(s *shop) {
		schedule := func(tx *sql.Tx) error {
			return errors.Join(shopWriter.LockKeys(s.ctx, tx, "k"), shopWriter.Schedule(s.ctx, tx, timerOf("k", farAhead)))
		}
		first, second := s.begin(), s.begin()
		s.must(schedule(first))
		waited := s.start(func() error { return schedule(second) })
		s.untilBlocked(1)
		s.must(errors.Join(first.Rollback(), <-waited))
		s.must(s.with("innodb_lock_wait_timeout=1").schedule(timerOf("j", farAhead), timerOf("l", farAhead)))
	})
}

func TestTimersBeforeTheMigrationSayWhatToRun(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		s.run(s.db, "DROP TABLE postrider_timer")
		s.is(s.schedule(timerOf("k", farAhead)), mysqlstore.ErrNoTables)
		for _, user := range []*shop{s, s.as("consumer")} {
			s.fails(user.schedule(timerOf("k", farAhead)), "postrider migrate up")
			_, err := shopWriter.Cancel(s.ctx, user.begin(), "orders", "k", "")
			s.fails(err, "postrider migrate up")
		}
	})
}
