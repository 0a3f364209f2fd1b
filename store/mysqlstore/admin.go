package mysqlstore

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/store/internal/sqlstore"
)

// Admin returns the store's admin.Store, for operators. It implements all optional interfaces of
// package admin, and works until Close.
//
// A message is listed only once it has a sequence number. So the admin.Store first runs the
// sequencer for up to two seconds, on new messages that no relay has numbered yet. That requires an
// operator's privileges. Status also counts the messages that remain unnumbered.
func (s *Store) Admin() admin.Store {
	return adminStore{sqlstore.NewAdmin(s.engine, s.engine.db), s.engine}
}

type adminStore struct {
	*sqlstore.Admin
	engine *engine
}

// number numbers new messages if it can. A viewer cannot, and neither can anybody on a replica.
func (a adminStore) number(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx) // a deadline would count as a frozen server
	defer cancel()
	defer time.AfterFunc(2*time.Second, cancel).Stop()
	_ = a.engine.Number(ctx)
}

func (a adminStore) Layout(ctx context.Context) (admin.Layout, error) {
	a.number(ctx)
	return a.Admin.Layout(ctx)
}

func (a adminStore) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	a.number(ctx)
	s, err := a.Admin.Status(ctx, o)
	if err == nil {
		s.Found = append(s.Found, a.engine.snapshotFindings(ctx, s.At)...)
		s.Found = append(s.Found, a.engine.lockFindings(ctx, &s)...)
		s.Found = append(s.Found, a.engine.inboxFindings(ctx)...)
	}
	return s, err
}

func (a adminStore) Tails(ctx context.Context, shards int) (map[int]int64, error) {
	a.number(ctx)
	return a.Admin.Tails(ctx, shards)
}

func (a adminStore) Find(ctx context.Context, id uuid.UUID) ([]admin.Place, error) {
	a.number(ctx)
	return a.Admin.Find(ctx, id)
}

// Origin changes after a failover or a restart of the server.
func (a adminStore) Origin(ctx context.Context) (int64, error) { return a.engine.Origin(ctx) }

// MayAct reports whether the user may write audit entries, which each action needs.
func (a adminStore) MayAct(ctx context.Context) (bool, error) {
	_, err := a.engine.db.ExecContext(ctx, `EXPLAIN UPDATE postrider_audit SET count = 0 WHERE id = 0`)
	if hasCode(err, codeTableDenied) || hasCode(err, readOnlyCodes...) {
		return false, nil
	}
	return err == nil, err
}
