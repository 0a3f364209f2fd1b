package admin

import (
	"context"
	"time"
)

// KeyReader lists the blocked keys.
type KeyReader interface {
	// BlockedKeys returns the keys that have blocked messages. The key that was blocked first
	// comes first. Of each Head, only the Ref is set. route and keys limit the result, unless they
	// are empty. keys has no duplicates.
	BlockedKeys(ctx context.Context, route string, keys []string, limit int) (BlockedKeys, error)
}

// KeyQuery asks for blocked keys. The zero value asks for the first ones of all routes.
type KeyQuery struct {
	// Route and Key limit the result, unless they are empty.
	Route, Key string
	// Limit is the maximum number of keys, at most MaxLimit. The default is DefaultLimit.
	Limit int
}

// BlockedKeys is the answer to a KeyQuery.
type BlockedKeys struct {
	Keys []BlockedKey `json:"keys"`
	// Total is the number of keys that match, regardless of the limit.
	Total int64 `json:"total"`
}

// BlockedKey is a key whose messages wait for an earlier one.
type BlockedKey struct {
	Route string `json:"route"`
	Key   string `json:"key"`
	// Waiting is the number of blocked messages.
	Waiting int64 `json:"waiting"`
	// Since is when the first of them was enqueued.
	Since time.Time `json:"since,omitzero"`
	// Head is the message that they wait for. It is nil if they only wait for a relay.
	Head *Item `json:"head,omitempty"`
}

// BlockedKeys returns the keys whose messages wait for an earlier message. The error is ErrNoRoute
// if the store does not know the route.
func (a *Admin) BlockedKeys(ctx context.Context, q KeyQuery) (BlockedKeys, error) {
	if err := (&Filter{Route: q.Route, Key: &q.Key}).Validate(); err != nil {
		return BlockedKeys{}, err
	}
	if _, _, err := a.routes(ctx, q.Route); err != nil {
		return BlockedKeys{}, err
	}
	var keys []string
	if q.Key != "" {
		keys = []string{q.Key}
	}
	all, err := a.store.BlockedKeys(ctx, q.Route, keys, pageSize(q.Limit))
	for i := 0; i < len(all.Keys) && err == nil; i++ {
		k := &all.Keys[i]
		writable(&k.Since)
		if k.Head != nil {
			k.Head, err = a.item(ctx, k.Head.Ref)
		}
	}
	return all, err
}

// item returns a message on a route, or nil if it is not there.
func (a *Admin) item(ctx context.Context, at Ref) (*Item, error) {
	w, err := a.scan(ctx, Scan{Route: at.Route, Shard: at.Shard, After: at.Seq - 1, UpTo: at.Seq, Look: 1, Limit: 1})
	if err != nil || len(w.Items) == 0 {
		return nil, err
	}
	return &w.Items[0], nil
}
