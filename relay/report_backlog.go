package relay

// Backlog names the keys and tenants of a route that have the most unsent messages. It counts what one
// relay has read of its shards, so the numbers are lower bounds.
type Backlog struct {
	Route string `json:"route"`
	// Keys and Tenants have up to five entries each, the largest first.
	Keys    []BacklogEntry `json:"keys,omitempty"`
	Tenants []BacklogEntry `json:"tenants,omitempty"`
	// LimitReached means that the relay cannot set more messages aside, so newer ones wait behind
	// the backlog. See Limits.ParkedPending.
	LimitReached bool `json:"limit_reached,omitempty"`
}

// BacklogEntry is the backlog of one key or tenant.
type BacklogEntry struct {
	// Name is empty for the messages without the tenant header.
	Name     string `json:"name"`
	Messages int    `json:"messages"`
}
