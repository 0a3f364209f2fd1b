package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

// An audit entry loses its note if it changed any of the erased messages, wherever that is among its others.
func TestEraseEmptiesEntriesThatAlsoChangedOtherMessages(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		var msgs []outbox.Message
		for _, topic := range strings.Fields("t.1 t.2 t.3 t.4 t.5 t.6") {
			msgs = append(msgs, outbox.Message{Topic: topic, Type: "failed"})
		}
		o.fill(msgs, routeR)
		const retry = "retry --state failed,retrying --yes"
		o.run(0, retry+" --topic t.1,t.2 --note secret-last")
		o.run(0, retry+" --topic t.2,t.3 --note secret-first")
		o.run(0, retry+" --topic t.1,t.3,t.6 --note unrelated")
		o.run(0, retry+" --topic t.4,t.5,t.6 --note secret-middle")

		if got, want := o.json("erase --topic t.2,t.5 --no-vacuum --yes").Cleared, []int64{1, 2, 4}; !slices.Equal(got, want) {
			t.Errorf("erase reports the audit entries %v, want %v", got, want)
		}
		if audit := must(t, "", "audit", "--json", "--db", db); strings.Contains(audit, "secret") || !strings.Contains(audit, "unrelated") {
			t.Errorf("only the unrelated note must remain:\n%s", audit)
		}
	})
}
