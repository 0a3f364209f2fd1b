package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/internal/unrouted"
)

// scanUnroutedSQL has the parameters and the result of scanLogSQL. $14 has literal topics.
const scanUnroutedSQL = `WITH looked AS MATERIALIZED (SELECT seq FROM {log} WHERE seq > $3 AND seq <= $4 AND $1::text = '' AND $2::integer = {shard} ORDER BY seq LIMIT $5),
	found AS (SELECT seq, id, topic, key, type, created_at, not_before, expires, 'sent'::text AS state, 0 AS attempts, ''::text AS error,
			NULL::timestamptz AS due_at, NULL::timestamptz AS changed_at, false AS holds, 0::bigint AS replay, ''::text AS error_class
		FROM {log} WHERE seq > $3 AND seq <= (SELECT max(seq) FROM looked) AND topic = ANY ($14::text[]))` + scanResultSQL

// ScanUnrouted returns the next messages of a shard that are unrouted, or that Scan returns for no
// route. It implements admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, s admin.Scan) (admin.Window, error) {
	return a.Scan(ctx, s)
}

// scanStates scans the message table. Its statements know only the states pending and sent. Where the
// route's topics have changed, they return the whole window, and the states are corrected here.
func (a *Admin) scanStates(ctx context.Context, tx pgx.Tx, s admin.Scan, from, to int64, w *admin.Window) error {
	reader := a.schema.coverage(tx)
	l, err := unrouted.NewLister(ctx, reader, s)
	if l == nil {
		return err
	}
	if from, to = l.Narrow(&s.Filter, from, to); from >= to {
		return nil
	}
	statement, listed, window, wide := scanLogSQL, []string{}, coverage.Range{from + 1, to}, s
	if l.Cursor == nil || !l.Cursor.Plain().Contains(window) {
		if wide.Limit = s.Look + 1; len(s.Filter.States) > 0 {
			wide.Filter.States = append(slices.Clone(s.Filter.States), outbox.StateSent, outbox.StatePending)
		}
	}
	if l.Cursor != nil {
		listed = l.Cursor.ListedTopics(window)
	} else {
		statement = scanUnroutedSQL
		groups, err := reader.Topics(ctx, s.Shard, window, s.Look)
		if err != nil {
			return err
		}
		for _, g := range groups {
			if l.States(g.Topic).Listed().Overlaps(g.Range) {
				listed = append(listed, g.Topic)
			}
		}
	}
	if err := a.scan(ctx, tx, a.schema.LogSQL(statement, s.Shard), wide, from, to, w, listed); err != nil {
		return err
	}
	found := w.Items
	w.Items = w.Items[:0]
	for _, m := range found {
		if m.ChangedAt.IsZero() { // it is not parked
			if err := l.SetState(ctx, &m); err != nil {
				return err
			}
		}
		if m.State == "" || len(s.Filter.States) > 0 && !slices.Contains(s.Filter.States, m.State) {
			continue
		}
		if w.Items = append(w.Items, m); len(w.Items) == s.Limit {
			w.Last, w.More = m.Seq, true
			break
		}
	}
	return nil
}
