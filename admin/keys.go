package admin

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// KeyReader is an optional interface of a Store.
type KeyReader interface {
	// BlockedKeys returns the keys that have blocked messages. The key that was blocked first
	// comes first. Of each Head, only the Ref is set.
	BlockedKeys(ctx context.Context, q KeyQuery) (BlockedKeys, error)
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
// if the store does not know the route, and errors.ErrUnsupported if it does not implement
// KeyReader.
func (a *Admin) BlockedKeys(ctx context.Context, q KeyQuery) (BlockedKeys, error) {
	reader, ok := a.store.(KeyReader)
	if !ok {
		return BlockedKeys{}, fmt.Errorf("this store cannot list blocked keys: %w", errors.ErrUnsupported)
	}
	if err := (&Filter{Route: q.Route, Key: &q.Key}).Validate(); err != nil {
		return BlockedKeys{}, err
	}
	if _, _, err := a.routes(ctx, q.Route); err != nil {
		return BlockedKeys{}, err
	}
	q.Limit = pageSize(q.Limit)
	all, err := reader.BlockedKeys(ctx, q)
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

// behind returns the keys that a release lets go, by the number of the message that holds each.
func (a *Admin) behind(ctx context.Context, op Operation, touched []Touched) (map[int64]BlockedKey, error) {
	reader, ok := a.store.(KeyReader)
	if !ok || op.Action != Release {
		return nil, nil
	}
	keys := map[int64]BlockedKey{}
	for i := range touched {
		m := &touched[i]
		if m.Left != "" || !m.Holds || m.Key == "" {
			continue
		}
		found, err := reader.BlockedKeys(ctx, KeyQuery{Route: op.Route, Key: m.Key, Limit: 1})
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return nil, err
		}
		if len(found.Keys) > 0 && found.Keys[0].Head != nil && found.Keys[0].Head.Place == m.Place {
			keys[m.Seq] = found.Keys[0]
		}
	}
	return keys, nil
}

// freedKeys has the keys that one release has counted. Several failed messages can hold the same key.
type freedKeys map[routeKey]bool

type routeKey struct{ route, key string }

// add returns the number of the key's blocked messages, or 0 if they are already counted.
func (f freedKeys) add(k BlockedKey) int64 {
	at := routeKey{k.Route, k.Key}
	if f[at] {
		return 0
	}
	f[at] = true
	return k.Waiting
}
