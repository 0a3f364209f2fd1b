package admintext

import (
	"slices"

	"github.com/postrider/postrider/admin"
)

// Backlogs returns up to limit keys and tenants of each route. route and key narrow the result, unless
// they are empty.
func Backlogs(s *admin.Status, route, key string, limit int) (all []admin.Backlog) {
	for _, b := range s.Backlogs {
		if key != "" {
			b.Keys, b.Tenants = slices.DeleteFunc(slices.Clone(b.Keys), func(e admin.BacklogEntry) bool { return e.Name != key }), nil
		}
		b.Keys, b.Tenants = b.Keys[:min(len(b.Keys), limit)], b.Tenants[:min(len(b.Tenants), limit)]
		if (route == "" || route == b.Route) && len(b.Keys)+len(b.Tenants) > 0 {
			all = append(all, b)
		}
	}
	return all
}
