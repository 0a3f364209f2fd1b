package compat

import (
	"maps"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

func openAdminStore(t *testing.T, db string) admin.Store {
	t.Helper()
	switch dialectOf(db) {
	case "postgres":
		return pgstore.NewAdmin(openPool(t, db), "")
	case "sqlite":
		_, handle := openWriter(t, db)
		return sqlitestore.NewAdmin(handle)
	}
	return openStore(t, db).(*mysqlstore.Store).Admin()
}

// openAdmin reads migrated tables as the commands do, but starts no program. So a test may ask it in a loop.
func openAdmin(t *testing.T, db string) *admin.Admin {
	t.Helper()
	return admin.New(openAdminStore(t, db))
}

// list returns all messages that a filter selects.
func list(t *testing.T, operator *admin.Admin, filter admin.Filter) (all []admin.Item) {
	t.Helper()
	for query := (admin.Query{Filter: filter, Limit: admin.MaxLimit}); ; {
		page, err := operator.List(t.Context(), query)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page.Messages...)
		if query.After = page.Next; page.Next == nil {
			return all
		}
	}
}

func inStates(some ...outbox.State) admin.Filter { return admin.Filter{States: some} }

// states has a number of messages for each state that has any.
type states map[outbox.State]int

// awaitStates waits until the messages that a filter selects have exactly these states.
func awaitStates(t *testing.T, operator *admin.Admin, filter admin.Filter, want states) {
	t.Helper()
	programs.Eventually(t, "the messages are settled", nil, func() error {
		got := states{}
		for _, m := range list(t, operator, filter) {
			got[m.State]++
		}
		return programs.Unless(maps.Equal(got, want), "their states are %v, want %v", got, want)
	})
}
