package sqlstore

import (
	"context"
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
)

const (
	shardRoutesSQL = `SELECT route FROM postrider_cursor WHERE shard = ?`
	// parkedInWindowSQL returns the parked messages of a route among the next ?4 of the message table.
	parkedInWindowSQL = `SELECT seq FROM postrider_parked WHERE route = ?1 AND shard = ?2 AND seq > ?3
	AND seq <= (SELECT max(seq) FROM (SELECT seq FROM {log} WHERE seq > ?3 ORDER BY seq LIMIT ?4) AS l)`
)

// ScanUnrouted returns the next messages of a shard that no route takes. It implements
// admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, s admin.Scan) (admin.Window, error) {
	w := admin.Window{Last: s.After}
	fits, err := filterFunc(s.Filter)
	if err == nil {
		err = a.read(ctx, func(tx *transaction) error {
			taken, err := takenFunc(ctx, tx, s)
			if err != nil {
				return err
			}
			all := position{takesTopic: func(string) bool { return true }}
			return scanWindow(ctx, tx, s, &all, func(m *admin.Item) bool {
				m.State = admin.NoRoute
				return !taken(m) && fits(m)
			}, &w)
		})
	}
	if err != nil {
		return admin.Window{}, a.db.errorf("list messages of shard %d that no route takes: %w", s.Shard, err)
	}
	return w, nil
}

// takenFunc returns a function that reports whether a route has a message of the scan's window.
func takenFunc(ctx context.Context, tx *transaction, s admin.Scan) (func(*admin.Item) bool, error) {
	routes, err := collect(ctx, tx, scanValue[string], shardRoutesSQL, s.Shard)
	if err != nil {
		return nil, err
	}
	positions, parked := make([]position, len(routes)), map[int64]bool{}
	for i, route := range routes {
		if positions[i], err = readPosition(ctx, tx, route, s.Shard); err != nil {
			return nil, err
		}
		err = sqltx.EachRow(ctx, tx, logSQL(parkedInWindowSQL, s.Shard), []any{route, s.Shard, s.After, s.Look}, func(scan func(...any) error) error {
			var seq int64
			err := scan(&seq)
			parked[seq] = true
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return func(m *admin.Item) bool {
		return parked[m.Seq] || slices.ContainsFunc(positions, func(p position) bool { return m.Seq > p.started && p.takesTopic(m.Topic) })
	}, nil
}
