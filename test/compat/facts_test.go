package compat

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

const callToken = "A-1"

// leftGiveUp is the call of a give-up function, whose error quotes its message.
type leftGiveUp struct {
	*testing.T
	db, parked string // the URL and the table
	lease      storage.Lease
	running    storage.Outcome
}

func withLeftGiveUp(t *testing.T, test func(*leftGiveUp)) {
	only(t, latest, func(t *testing.T, version, kind string) {
		c := &leftGiveUp{T: t, db: released(t, version, kind), parked: "postrider_parked"}
		if kind == "postgres" {
			c.parked = "postrider.parked"
		}
		succeed(t, c.db, "migrate", "up")
		var err error
		c.lease, err = openStore(t, c.db).Acquire(t.Context(), storage.Claim{Route: "late", Topics: []string{"**"}, Owner: "one", TTL: time.Minute})
		c.must(err)
		got, err := c.lease.Receive(t.Context(), 100)
		c.must(err)
		first := got[slices.IndexFunc(got, func(d storage.Delivery) bool { return d.State == outbox.StatePending })]
		c.running = storage.Outcome{Delivery: first, State: outbox.StatePending, Attempts: 1, RetryAfter: time.Hour}
		c.running.Wait = waits.Wait{Reason: waits.Running, For: "one", Call: waits.Call{Token: callToken}}
		c.running.GiveUp = new("no customer anna")
		c.handBack()
		c.must(c.lease.Close(t.Context()))
		test(c)
	}, allDialects...)
}

func (c *leftGiveUp) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *leftGiveUp) handBack() {
	c.Helper()
	c.must(c.lease.HandBack(c.Context(), []storage.Outcome{c.running}))
}

// row returns the values of the message's parked row.
func (c *leftGiveUp) row() string {
	return strings.Join(column(c.T, connect(c.T, c.db), "SELECT * FROM "+c.parked+" WHERE route = 'late'"), "\n")
}

// The row has become due, and a relay of 0.8.0 has left its own call there. It knows nothing of the token.
func TestALeftCallKeepsOffThatOfAReleasedRelay(t *testing.T) {
	withLeftGiveUp(t, func(c *leftGiveUp) {
		const text = `its shard was released during its call, which continued in relay "two" (handover B-2 after 0 crashes)`
		_, err := connect(c.T, c.db).ExecContext(c.Context(), "UPDATE "+c.parked+" SET error = '"+text+"' WHERE route = 'late'")
		c.must(err)
		before, d := c.row(), c.running.Delivery
		held, err := c.lease.RenewCalls(c.Context(), callToken, []int64{d.Seq})
		c.must(err)
		for _, state := range []outbox.State{outbox.StateFailed, outbox.StateSent} {
			c.must(c.lease.EndCalls(c.Context(), callToken, []storage.Outcome{{Delivery: d, State: state, Attempts: 2}}))
		}
		if after := c.row(); len(held) > 0 || after != before {
			c.Errorf("the call holds %v, and has changed the row from\n%s\nto\n%s", held, before, after)
		}
	})
}

func TestAnErasureLeavesNoGiveUpError(t *testing.T) {
	withLeftGiveUp(t, func(c *leftGiveUp) {
		if row := c.row(); !strings.Contains(row, "anna") {
			c.Fatalf("the row is %s", row)
		}
		succeed(c.T, c.db, "erase", c.running.Delivery.Message.ID.String(), "--yes")
		if row := c.row(); strings.Contains(row, "anna") || !strings.Contains(row, callToken) {
			c.Errorf("after the erasure, the row is %s", row)
		}
	})
}
