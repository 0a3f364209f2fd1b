package mysqlstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

func (s *shop) inbox() mysqlstore.Inbox { return mysqlstore.Inbox{DB: s.db} }

// handle runs effect unless the consumer billing has handled the message.
func (s *shop) handle(ctx context.Context, id uuid.UUID, effect func(*sql.Tx) error) error {
	return s.inbox().InTx(ctx, func(tx *sql.Tx) error {
		if first, err := s.inbox().Record(ctx, tx, "billing", id); err != nil || !first {
			return err
		}
		return effect(tx)
	})
}

const ageInboxSQL = "UPDATE postrider_inbox SET handled_at = handled_at - INTERVAL 2 HOUR"

// hold returns an open transaction that has recorded the message.
func (s *shop) hold(id uuid.UUID) *sql.Tx {
	tx := s.begin()
	_, err := s.inbox().Record(s.ctx, tx, "billing", id)
	s.must(err)
	return tx
}

func (s *shop) order(tx *sql.Tx) error { return s.try(tx, "INSERT INTO orders VALUES (1)") }

func TestInbox(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		conformance.Inbox(t, func(t testing.TB) conformance.InboxHarness[*sql.Tx] {
			s := emptyShop(t, f).with("clientFoundRows=true&interpolateParams=true")
			_, err := mysqlstore.MigrateInbox(s.ctx, s.db)
			s.must(err)
			s.run(s.db, "CREATE TABLE effects (consumer BLOB, id CHAR(36))")
			return conformance.InboxHarness[*sql.Tx]{
				Store: s.inbox(),
				Effect: func(_ context.Context, tx *sql.Tx, consumer string, id uuid.UUID) error {
					return s.try(tx, "INSERT INTO effects VALUES (?, ?)", consumer, id)
				},
				Effects: func(ctx context.Context, consumer string, id uuid.UUID) (n int, err error) {
					err = s.db.QueryRowContext(ctx, "SELECT count(*) FROM effects WHERE consumer = ? AND id = ?", consumer, id).Scan(&n)
					return n, err
				},
				Age: func(testing.TB) { s.run(s.db, ageInboxSQL) },
				Guard: func(_ testing.TB, id uuid.UUID) func() {
					s.run(s.db, fmt.Sprintf("CREATE TRIGGER guard BEFORE DELETE ON postrider_inbox FOR EACH ROW IF OLD.id = x'%x' THEN SIGNAL SQLSTATE '45000'; END IF", id[:]))
					return func() { s.run(s.db, "DROP TRIGGER guard") }
				},
			}
		})
	})
}

func TestInboxCommitsNothingAfterAnIgnoredDeadlock(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.is(s.handle(s.ctx, uuid.New(), func(tx *sql.Tx) error {
			s.loseDeadlock(tx)
			return errors.Join(s.order(tx), s.enqueue(tx))
		}), mysqlstore.ErrTransactionEnded)
		for _, table := range []string{"orders", "postrider_inbox", "postrider_outbox"} {
			s.has("SELECT count(*) FROM "+table, "0")
		}
	})
}

func TestInboxContendersDoNotDeadlock(t *testing.T) {
	eachShop(t, func(s *shop) {
		id := uuid.New()
		first := s.hold(id)
		handle := func() error { return s.handle(s.ctx, id, s.order) }
		second, third := s.start(handle), s.start(handle)
		s.untilBlocked(2)
		s.must(first.Rollback())
		s.must(errors.Join(<-second, <-third))
		s.has("SELECT count(*) FROM orders", "1")
	})
}

func TestInboxDoesNotWaitForAFrozenHandler(t *testing.T) {
	eachShop(t, func(s *shop) {
		s = s.with("innodb_lock_wait_timeout=7777")
		id, route := uuid.New(), contract.WithNoWait(s.ctx)
		s.hold(id)
		s.is(s.handle(route, id, s.order), contract.ErrRecordHeld)
		s.has("SELECT @@innodb_lock_wait_timeout", "7777")
		handled := uuid.New()
		s.must(s.handle(route, handled, func(tx *sql.Tx) error { return s.try(tx, "INSERT INTO orders VALUES (@@innodb_lock_wait_timeout)") }))
		s.has("SELECT id FROM orders", "7777")
		s.run(s.db, fmt.Sprintf("%s WHERE consumer = 'billing' AND id = x'%x'", ageInboxSQL, handled[:]))
		if n, err := s.inbox().Forget(s.ctx, "billing", time.Hour); n != 1 || err != nil {
			s.Errorf("forgot %d records (%v), want 1", n, err)
		}
	})
}

// A session without autocommit would lose the application's later writes.
func TestInboxLeavesThePoolAsItWas(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.db.SetMaxOpenConns(1)
		const sessionSQL = "SELECT CONCAT(CONNECTION_ID(), @@autocommit)"
		before := s.value(sessionSQL)
		for _, result := range []error{nil, errors.New("no stock")} {
			s.is(s.handle(s.ctx, uuid.New(), func(*sql.Tx) error { return result }), result)
			s.has(sessionSQL, before)
		}
		ctx, cancel := context.WithCancel(s.ctx)
		defer cancel()
		for _, interrupt := range []func(){func() { panic("no stock") }, cancel} {
			func() {
				defer func() { _ = recover() }()
				_ = s.handle(ctx, uuid.New(), func(tx *sql.Tx) error {
					defer interrupt()
					return s.order(tx)
				})
			}()
			s.has("SELECT @@autocommit AND count(*) = 0 FROM orders", "1")
		}
	})
}

func TestInboxIsUnavailableWhenItsConnectionBreaks(t *testing.T) {
	eachShop(t, func(s *shop) {
		err := s.handle(s.ctx, uuid.New(), func(tx *sql.Tx) error { return s.try(tx, "KILL CONNECTION_ID()") })
		if e, ok := errors.AsType[*outbox.Error](err); !ok || e.Class != outbox.ClassUnavailable {
			s.Errorf("%v is not unavailable", err)
		}
	})
}
