package mysqlstore_test

import (
	"database/sql"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
)

var errTooLate = errors.New("no timer was waiting")

// guidesPay creates the orders, and returns the function pay of the guide to timers. That is written for
// pgx, so this runs its statements and its call of Cancel in the same sequence.
func (s *shop) guidesPay(orders ...string) func(tx *sql.Tx, order string) error {
	s.run(s.db, "ALTER TABLE orders ADD paid BOOL NOT NULL DEFAULT false")
	for _, order := range orders {
		s.run(s.db, "INSERT INTO orders (id) VALUES (?)", order)
	}
	page, err := os.ReadFile("../../docs/guide/timers.md")
	s.must(err)
	source := regexp.MustCompile(`(?s)\nfunc pay\(.*?\n}\n`).Find(page)
	steps := regexp.MustCompile("`[^`]+`|Overdue.Cancel").FindAllString(string(source), -1)
	return func(tx *sql.Tx, order string) error {
		for _, step := range steps {
			var err error
			waiting := true
			if step == "Overdue.Cancel" {
				waiting, err = shopWriter.Cancel(s.ctx, tx, "orders", order, "")
			} else {
				err = s.try(tx, strings.NewReplacer("`", "", "$1", "?").Replace(step), order)
			}
			if err != nil {
				return err
			}
			if !waiting {
				return errTooLate
			}
		}
		return nil
	}
}

// If the second payment waited for the timer, the first one's rollback would leave it a gap lock.
func TestOverlappingLatePaymentsBlockNoOtherOrder(t *testing.T) {
	eachShop(t, func(s *shop) {
		pay := s.guidesPay("2", "3")
		first, second := s.begin(), s.begin()
		s.is(pay(first, "2"), errTooLate)
		paid := s.start(func() error { return pay(second, "2") })
		s.untilBlocked(1)
		s.must(first.Rollback())
		s.is(<-paid, errTooLate)

		impatient := s.with("innodb_lock_wait_timeout=1")
		s.must(impatient.schedule(timerOf("1", farAhead), timerOf("3", farAhead)))
		punctual := impatient.begin()
		s.must(pay(punctual, "3"))
		s.must(errors.Join(punctual.Commit(), second.Rollback()))
		s.has("SELECT GROUP_CONCAT(id) FROM orders WHERE paid", "3")
	})
}

func TestPaymentAfterItsSnapshotFailsWith1020AndCanBeRepeated(t *testing.T) {
	s := emptyShop(t, mysqltest.MariaDB)
	s.must(s.migrate(1))
	s.run(s.db, "CREATE TABLE orders (id INT PRIMARY KEY)")
	pay := s.guidesPay("1")
	isolated := s.with("innodb_snapshot_isolation=ON")
	payAfterReplacement := func(tx *sql.Tx) error {
		s.run(tx, "SELECT count(*) FROM orders")
		s.must(s.schedule(timerOf("1", farAhead)))
		return pay(tx, "1")
	}

	tx := isolated.beginAt(sql.LevelRepeatableRead)
	s.fails(payAfterReplacement(tx), "Error 1020")
	s.must(tx.Rollback())

	tx = isolated.beginAt(sql.LevelRepeatableRead)
	s.must(pay(tx, "1"))
	s.must(tx.Rollback())

	tx = isolated.beginAt(sql.LevelReadCommitted)
	s.must(payAfterReplacement(tx))
	s.must(tx.Rollback())
}
