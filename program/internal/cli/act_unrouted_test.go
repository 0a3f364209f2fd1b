package cli

import (
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestRetrySaysHowToSendDiscardedUnroutedMessages(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "typo"}, {Topic: "typo"}, {Topic: "t.a", Type: "sent"}}, routeMail)
	o.run(0, "discard --state unrouted --topic typo --yes", "changed 2 messages")
	for _, flag := range []string{"--dry-run", "--yes"} {
		o.run(1, "retry --state discarded --topic typo "+flag, "retry: all matching messages are skipped",
			"2 messages were never routed", "replay --route NAME --state skipped --topic TOPIC", "retry --route NAME --state discarded --topic TOPIC")
	}
	o.fill(nil, storage.Claim{Route: "mail", Topics: []string{"t.*", "typo"}})
	o.run(0, "replay --route mail --state skipped --topic typo --yes", "changed 2 messages")
}
