package dashboard

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// limitedStore limits the calls that run at the same time. The dashboard may share its connections
// with a relay or an application, and must leave them enough.
//
// It embeds nothing, so a method of the store reaches the dashboard only through a method here.
type limitedStore struct {
	store admin.Store
	turns chan struct{}
}

func limit(store admin.Store, calls int) limitedStore {
	return limitedStore{store, make(chan struct{}, calls)}
}

// inTurn makes a call as soon as one may begin.
func inTurn[T any](ctx context.Context, s limitedStore, call func() (T, error)) (none T, err error) {
	select {
	case s.turns <- struct{}{}:
		defer func() { <-s.turns }()
		return call()
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

func (s limitedStore) Layout(ctx context.Context) (admin.Layout, error) {
	return inTurn(ctx, s, func() (admin.Layout, error) { return s.store.Layout(ctx) })
}

func (s limitedStore) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	return inTurn(ctx, s, func() (admin.Status, error) { return s.store.Status(ctx, o) })
}

func (s limitedStore) Scan(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	return inTurn(ctx, s, func() (admin.Window, error) { return s.store.Scan(ctx, scan) })
}

func (s limitedStore) Find(ctx context.Context, id uuid.UUID) ([]admin.Place, error) {
	return inTurn(ctx, s, func() ([]admin.Place, error) { return s.store.Find(ctx, id) })
}

func (s limitedStore) Message(ctx context.Context, at admin.Place) (m outbox.Message, inLog bool, err error) {
	inLog, err = inTurn(ctx, s, func() (bool, error) {
		m, inLog, err = s.store.Message(ctx, at)
		return inLog, err
	})
	return m, inLog, err
}

func (s limitedStore) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) ([]int64, error) {
	return inTurn(ctx, s, func() ([]int64, error) { return s.store.Change(ctx, op, entry) })
}

func (s limitedStore) SetPaused(ctx context.Context, route string, paused bool, entry *admin.Entry) (bool, error) {
	return inTurn(ctx, s, func() (bool, error) { return s.store.SetPaused(ctx, route, paused, entry) })
}

func (s limitedStore) RemoveRoute(ctx context.Context, route string, force bool, entry *admin.Entry) (admin.Removed, error) {
	return inTurn(ctx, s, func() (admin.Removed, error) { return s.store.RemoveRoute(ctx, route, force, entry) })
}

func (s limitedStore) FreeName(ctx context.Context, name string, entry *admin.Entry) (bool, error) {
	return inTurn(ctx, s, func() (bool, error) { return s.store.FreeName(ctx, name, entry) })
}

func (s limitedStore) Audit(ctx context.Context, before int64, limit int) ([]admin.Entry, error) {
	return inTurn(ctx, s, func() ([]admin.Entry, error) { return s.store.Audit(ctx, before, limit) })
}

func (s limitedStore) BlockedKeys(ctx context.Context, route string, keys []string, limit int) (admin.BlockedKeys, error) {
	return inTurn(ctx, s, func() (admin.BlockedKeys, error) { return s.store.BlockedKeys(ctx, route, keys, limit) })
}

func (s limitedStore) History(ctx context.Context, at admin.Place, id uuid.UUID) (admin.History, error) {
	return inTurn(ctx, s, func() (admin.History, error) { return s.store.History(ctx, at, id) })
}

func (s limitedStore) Changed(ctx context.Context, entry int64, after admin.Ref, limit int) ([]admin.Ref, error) {
	return inTurn(ctx, s, func() ([]admin.Ref, error) { return s.store.Changed(ctx, entry, after, limit) })
}

func (s limitedStore) Tails(ctx context.Context, shards int) (map[int]int64, error) {
	return inTurn(ctx, s, func() (map[int]int64, error) { return s.store.Tails(ctx, shards) })
}

func (s limitedStore) Contents(ctx context.Context, items []admin.Item, most int, each func(int64, map[string]string, []byte)) error {
	_, err := inTurn(ctx, s, func() (any, error) { return nil, s.store.Contents(ctx, items, most, each) })
	return err
}

func (s limitedStore) ScanUnrouted(ctx context.Context, scan admin.Scan) (admin.Window, error) {
	return inTurn(ctx, s, func() (admin.Window, error) { return s.store.ScanUnrouted(ctx, scan) })
}

func (s limitedStore) RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error) {
	return inTurn(ctx, s, func() (time.Time, error) { return s.store.RevokedUntil(ctx, route, shard) })
}

func (s limitedStore) TopicHistory(ctx context.Context, route string) (contract.TopicHistory, error) {
	return inTurn(ctx, s, func() (contract.TopicHistory, error) { return s.store.TopicHistory(ctx, route) })
}

func (s limitedStore) MayAct(ctx context.Context) (bool, error) {
	return inTurn(ctx, s, func() (bool, error) { return s.store.MayAct(ctx) })
}
