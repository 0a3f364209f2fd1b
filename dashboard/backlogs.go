package dashboard

import (
	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
)

// backlogRows is how many keys, and how many tenants, a page shows for each route.
const backlogRows = 5

// Backlogs returns the largest backlogs. route and key narrow them, unless they are empty.
func (v *view) Backlogs(route, key string) []admin.Backlog {
	s := v.Status().Value.Status
	if s == nil {
		return nil
	}
	return admintext.Backlogs(s, route, key, backlogRows)
}
