package compat

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
)

// This version reads the attempts, receipts and actions that the released one has recorded.
func TestReleasedHistory(t *testing.T) {
	sampleSince(t, second, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		succeed(t, db, "migrate", "up")
		store := openAdminStore(t, db)
		history := func(key, state string) (admin.History, string) {
			var list struct{ Messages []admin.Item }
			if err := json.Unmarshal([]byte(succeed(t, db, "list", "--json", "--route", "orders", "--key", key, "--state", state)), &list); err != nil || len(list.Messages) != 1 {
				t.Fatalf("%s messages of the key %s: %+v, %v", state, key, list, err)
			}
			m := list.Messages[0]
			h, err := store.History(t.Context(), admin.Place{Shard: m.Shard, Seq: m.Seq}, m.ID)
			if err != nil {
				t.Fatal(err)
			}
			return h, m.ID.String()
		}
		if h, _ := history("later", "retrying"); len(h.Attempts) != 1 || !strings.Contains(h.Attempts[0].Error, "refused this time") {
			t.Errorf("the attempts are %+v", h.Attempts)
		}
		if h, id := history("gone", "sent"); len(h.Receipts) != 1 || h.Receipts[0].BrokerID != "at-"+id {
			t.Errorf("the receipts are %+v", h.Receipts)
		}
		if h, _ := history("gone", "discarded"); len(h.Actions) != 1 || h.Actions[0].Note != "the customer is gone" {
			t.Errorf("the actions are %+v", h.Actions)
		}
	}, anyStore("sqlite")...)
}
