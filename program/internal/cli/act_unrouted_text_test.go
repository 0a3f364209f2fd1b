package cli

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestDiscardSaysThatALaterRouteSendsUnroutedMessages(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "lost", Key: "discarded-key"}}, routeThatHolds)
	_, out, _ := postrider("", "discard", "--state", "unrouted", "--topic", "lost", "--db", o.db)
	if strings.Contains(out, "will not be sent") || !strings.Contains(out, "can still send them") {
		t.Errorf("discard says %s", out)
	}
	o.run(0, "relay --once --route later --to stdout:", "discarded-key")
}
