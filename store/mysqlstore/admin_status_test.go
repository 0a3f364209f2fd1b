package mysqlstore_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// A viewer cannot number messages, and an operator numbers only a part of a large backlog.
func TestUnnumberedMessagesAreCounted(t *testing.T) {
	eachShop(t, func(s *shop) {
		store := openStore(s, s.config)
		a := admin.New(store.Admin())
		lease, err := store.Acquire(s.ctx, storage.Claim{Route: "route", Owner: "test", TTL: time.Hour, Topics: []string{"orders"}})
		s.must(err)
		s.must(lease.Close(s.ctx))
		s.must(s.commit(outbox.Message{Topic: "sms"}))
		s.run(s.db, `CREATE TRIGGER refuse BEFORE DELETE ON postrider_outbox FOR EACH ROW
			IF OLD.topic = 'orders' THEN SIGNAL SQLSTATE '45000'; END IF`)
		_, err = a.Layout(s.ctx) // numbers the first message
		s.must(err)
		s.must(s.commit(outbox.Message{Topic: "orders"}, outbox.Message{Topic: "orders"}, outbox.Message{Topic: "sms"}, outbox.Message{Topic: "mail"}))

		status, err := a.Status(s.ctx, admin.StatusOptions{})
		s.must(err)
		if u := status.Unrouted; len(u) != 2 || u[0].Topic != "mail" || u[0].Messages != 1 || u[0].Newest.IsZero() || u[1].Messages != 2 {
			s.Errorf("unrouted: %+v", u)
		}
		removed, err := a.RemoveRoute(s.ctx, "route", false, "anna", "")
		if s.must(err); removed.Pending != 2 {
			s.Errorf("removed %+v", removed)
		}
	})
}
