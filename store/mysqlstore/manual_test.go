package mysqlstore_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
)

// manual returns the first block of SQL after a text in a page of the manual.
func (s *shop) manual(page, after string) string {
	data, err := os.ReadFile("../../docs/" + page)
	s.must(err)
	_, text, _ := strings.Cut(string(data), after)
	_, text, _ = strings.Cut(text, "```sql\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		s.Fatalf("%s has no SQL after %q", page, after)
	}
	return text
}

const sqlReference = "reference/mysql-sql.md"

func TestManualEnqueues(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		writer := s.as("writer").with("multiStatements=true")
		s.fails(s.try(writer.db, s.manual(sqlReference, "# Check the transaction")), "1305")
		tx, other := writer.begin(), s.begin()
		for _, heading := range []string{"# Lock keys", "# Check the transaction", "# Enqueue"} {
			s.run(tx, s.manual(sqlReference, heading))
		}
		s.run(tx, s.manual("guide/enqueue.md", "insert a row"))
		locked := s.start(func() error { return shopWriter.LockKeys(s.ctx, other, "4711") })
		s.untilBlocked(1)
		s.must(errors.Join(tx.Commit(), <-locked))
		want := outbox.Message{Topic: "orders", Key: "4711", Type: "order.created", Payload: []byte(`{"orderId":"4711"}`), ContentType: outbox.DefaultContentType}
		outboxtest.RequireEnqueued(s, other, want, want)
	})
}

func TestManualConsumes(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		consumer := s.as("consumer").with("multiStatements=true")
		record, forget := s.manual(sqlReference, "# The inbox"), s.manual(sqlReference, "delete old records")
		s.run(s.db, "TRUNCATE postrider_inbox_lock") // to see that Go takes the same bucket
		s.run(consumer.db, record)
		s.run(consumer.db, forget)
		s.fails(s.try(consumer.db, record), "1062")
		s.must(s.handle(s.ctx, uuid.MustParse("0198c0de-0000-7000-8000-000000004711"), s.order))
		s.has("SELECT count(*) FROM orders", "0")
		s.has("SELECT count(*) FROM postrider_inbox_lock", "1")
		s.run(s.db, "UPDATE postrider_inbox SET handled_at = handled_at - INTERVAL 31 DAY")
		s.run(consumer.db, forget)
		s.has("SELECT count(*) FROM postrider_inbox", "0")
	})
}

func TestManualIsRightAboutMyISAM(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.run(s.db, "ALTER TABLE orders ENGINE = MyISAM")
		tx := s.begin()
		s.must(errors.Join(s.order(tx), s.enqueue(tx), tx.Rollback()))
		s.has("SELECT count(*) FROM orders", "1")
		s.has("SELECT count(*) FROM postrider_outbox", "0")
	})
}
