package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

type erasedTopic struct {
	Topic            string
	Messages, Timers int
}

func (o idleOutbox) erasedTopics(line string) (listed []erasedTopic, omitted int) {
	o.Helper()
	var result struct {
		Topics  []erasedTopic
		Omitted int `json:"topics_omitted"`
	}
	o.check(json.Unmarshal([]byte(must(o.T, "", append(strings.Fields(line), "--json", "--db", o.db)...)), &result))
	return result.Topics, result.Omitted
}

func (o idleOutbox) wantErasedTopics(line string, want ...erasedTopic) {
	o.Helper()
	if got, omitted := o.erasedTopics(line); !slices.Equal(got, want) || omitted != 0 {
		o.Errorf("%s: got %v and %d more, want %v", line, got, omitted, want)
	}
}

// A customer, a product and an order have the same key.
func TestEraseCountsByTopic(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 2)
		o.fill([]outbox.Message{
			{Topic: "t.customers", Key: "4711", Type: "sent", Payload: []byte(`"anna"`)},
			{Topic: "t.customers", Key: "4711", Type: "failed"}, // it has a parked copy
			{Topic: "t.products", Key: "4711", Type: "retrying"},
			{Topic: "t.products", Key: "other", Type: "sent"},
		}, routeR)
		o.scheduleOn("t.customers", "4711", "reminder", time.Hour)
		o.scheduleOn("t.orders", "4711", "overdue", -time.Minute)
		customers, order, product := erasedTopic{"t.customers", 2, 1}, erasedTopic{"t.orders", 0, 1}, erasedTopic{"t.products", 1, 0}

		preview := "  topic t.customers: 2 messages and 1 timer\n  topic t.orders: 1 timer\n  topic t.products: 1 message\n"
		const hint = "To erase only some of these topics, use --topic."
		o.run(0, "erase --key 4711 --dry-run", preview, hint)
		o.run(2, "erase --key 4711", preview, hint)
		o.wantErasedTopics("erase --key 4711 --dry-run", customers, order, product)
		o.wantErasedTopics("erase --key 4711 --state sent --dry-run", erasedTopic{"t.customers", 1, 0})
		o.wantErasedTopics("erase --payload anna --dry-run", erasedTopic{"t.customers", 1, 0})
		o.wantErasedTopics("erase --key 4711 --state timer --dry-run", erasedTopic{"t.customers", 0, 1}, order)
		o.run(0, "erase --key nobody --dry-run --json", `"topics": []`)

		o.wantErasedTopics("erase --topic t.customers --key 4711 --yes", customers)
		o.run(0, "list --state timer", "t.orders")
		o.run(0, "list --state retrying", "t.products")

		// The order's timer fires after the preview, so the result has its message instead.
		out := o.atTerminal("erase --topic t.orders,t.products --key 4711", "y", o.fire)
		asked, result, _ := strings.Cut(out, "[y/N]")
		o.contains(asked, "topic t.orders: 1 timer\n")
		o.contains(result, "topic t.orders: 1 message\n", "topic t.products: 1 message\n")
		if strings.Contains(result, hint) {
			t.Errorf("the result still offers a choice:\n%s", result)
		}
	})
}

func TestEraseListsOnlyTheLargestTopics(t *testing.T) {
	o := newIdleOutbox(t, "sqlite://"+t.TempDir()+"/shop.db", 1)
	const largest = "z\n\x1b[2J"
	msgs := []outbox.Message{{Topic: largest, Key: "k"}, {Topic: largest, Key: "k"}}
	for i := range 1004 {
		msgs = append(msgs, outbox.Message{Topic: fmt.Sprintf("t%04d", i), Key: "k"})
	}
	o.fill(msgs)

	o.run(0, "erase --key k --dry-run", `  topic "z\n\x1b[2J": 2 messages`+"\n  topic t0000:", "topic t0018: 1 message\n  and 985 more topics\n")
	listed, omitted := o.erasedTopics("erase --key k --dry-run")
	if len(listed) != 1000 || omitted != 5 || listed[0] != (erasedTopic{largest, 2, 0}) {
		t.Errorf("JSON lists %d topics and omits %d, beginning with %v", len(listed), omitted, listed[:min(len(listed), 1)])
	}
}
