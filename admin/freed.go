package admin

import (
	"context"
	"errors"

	"github.com/postrider/postrider/outbox"
)

// listKeysFrom is the number of messages from which one list of a route's blocked keys is cheaper than a
// query for each message.
const listKeysFrom = 100

// freedKeys counts the blocked messages that one release or discard lets go.
type freedKeys struct {
	keys map[routeKey]*freedKey
	// complete has the routes whose blocked keys were listed. It is true if the list had all of them.
	complete map[string]bool
}

type routeKey struct{ route, key string }

// freedKey is a key that was blocked when the action reached it.
type freedKey struct {
	head    Place
	waiting int64 // without those that the action has discarded
	free    bool  // the action has released or discarded the head
}

func newFreedKeys() freedKeys {
	return freedKeys{keys: map[routeKey]*freedKey{}, complete: map[string]bool{}}
}

// read looks up the keys of an operation's messages. It must precede the change, after which a relay
// sends the blocked messages.
func (f freedKeys) read(ctx context.Context, store Store, op Operation, touched []Touched) error {
	reader, ok := store.(KeyReader)
	if !ok || (op.Action != Release && op.Action != Discard) || op.Route == "" {
		return nil
	}
	for i := range touched {
		m := &touched[i]
		if m.Left != "" || !mayBlock(&m.Item) || f.keys[routeKey{op.Route, m.Key}] != nil {
			continue
		}
		var err error
		if _, listed := f.complete[op.Route]; !listed && len(op.Seqs) >= listKeysFrom {
			f.complete[op.Route], err = f.load(ctx, reader, KeyQuery{Route: op.Route, Limit: MaxLimit})
		}
		if err == nil && !f.complete[op.Route] {
			_, err = f.load(ctx, reader, KeyQuery{Route: op.Route, Key: m.Key, Limit: 1})
		}
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return nil
}

// load adds the keys that are not known yet. It reports whether the answer had all keys that match.
func (f freedKeys) load(ctx context.Context, reader KeyReader, q KeyQuery) (complete bool, err error) {
	found, err := reader.BlockedKeys(ctx, q)
	for _, k := range found.Keys {
		at := routeKey{k.Route, k.Key}
		if f.keys[at] == nil && k.Head != nil {
			f.keys[at] = &freedKey{head: k.Head.Place, waiting: k.Waiting}
		}
	}
	return found.Total == int64(len(found.Keys)), err
}

// add notes a changed message, and returns by how much it changes the number of freed messages.
func (f freedKeys) add(m *Item) int64 {
	k := f.keys[routeKey{m.Route, m.Key}]
	switch {
	case k == nil:
	case m.Place == k.head:
		k.free = true
		return k.waiting
	case m.State == outbox.StateBlocked && k.waiting > 0:
		k.waiting--
		if k.free {
			return -1
		}
	}
	return 0
}

// mayBlock reports whether blocked messages can be waiting behind the message.
func mayBlock(m *Item) bool {
	switch m.State {
	case outbox.StateRetrying, outbox.StateBlocked, outbox.StatePending:
		return m.Key != "" && !pendingUnparked(*m)
	}
	return m.Holds
}
