// Package auditroutes divides the count of an audit entry by route. The stores derive that from the table
// audit_part, which has the messages that each transaction of an action changed.
package auditroutes

import "github.com/postrider/postrider/internal/admin"

// Count is the number of messages that the action of an entry changed on one route.
type Count struct {
	Entry    int64
	Route    string
	Messages int64
}

// Fill sets the Counts of entries that are sorted with the newest first. read returns the counts of all
// entries from first to last.
func Fill(entries []admin.Entry, read func(first, last int64) ([]Count, error)) error {
	if len(entries) == 0 {
		return nil
	}
	counts, err := read(entries[len(entries)-1].ID, entries[0].ID)
	if err != nil {
		return err
	}
	routes := map[int64]map[string]int64{}
	for _, c := range counts {
		if routes[c.Entry] == nil {
			routes[c.Entry] = map[string]int64{}
		}
		routes[c.Entry][c.Route] = c.Messages
	}
	for i := range entries {
		e := &entries[i]
		isAction := admin.Action(e.Action).Takes() != nil // an erasure records its messages without routes
		if isAction && routes[e.ID] != nil {
			e.Counts = &admin.Counts{Routes: routes[e.ID]}
		}
	}
	return nil
}
