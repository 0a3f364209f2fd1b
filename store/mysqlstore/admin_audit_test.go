package mysqlstore_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Each statement leaves the audit log as it is on a replica that lacks the action's last transaction.
func TestAnActionNoticesThatAFailoverLostAPartOfIt(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		store := openStore(s, s.config)
		s.must(s.commit(outbox.Message{Topic: "a"}, outbox.Message{Topic: "b"}))
		operator := openStore(s, s.as("operator").config).Admin()
		for route, failover := range map[string]string{
			"another-action": "UPDATE postrider_audit SET at = at + 1 WHERE id = ?",
			"lower-count":    "UPDATE postrider_audit SET count = count - 1 WHERE id = ?",
		} {
			lease, err := store.Acquire(s.ctx, storage.Claim{Route: route, Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
			s.must(err)
			s.must(lease.Close(s.ctx))
			s.until("SELECT count(*) = 0 FROM postrider_outbox") // the sequencer numbers them in the background
			entry := admin.Entry{By: "anna", Action: string(admin.Discard), Route: route}
			discard := func(seq int64) error {
				_, err := operator.Change(s.ctx, admin.Operation{Action: admin.Discard, Route: route, Seqs: []int64{seq}}, &entry)
				return err
			}
			s.must(discard(1))
			s.run(s.db, failover, entry.ID)
			s.fails(discard(2), "lost a part of the action")
		}
	})
}
