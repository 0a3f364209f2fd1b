package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/text/topics"
)

const (
	begunSQL       = `SELECT EXISTS (SELECT 1 FROM postrider_cursor WHERE route = ?)`
	readRangesSQL  = `SELECT route, shard, started, pos, topics FROM postrider_cursor WHERE pos > started`
	countTopicsSQL = `SELECT topic, count(*) FROM (SELECT topic FROM {log} WHERE seq > ? AND seq <= ? ORDER BY seq DESC LIMIT ?) AS l GROUP BY topic`
)

// Before returns the routes that have read messages with these topics. A new route would read those
// messages again. It returns nothing if the route has begun. It implements storage.Store.
func (s *Store) Before(ctx context.Context, route string, patterns []string) (all []storage.Predecessor, err error) {
	match, err := topics.Matcher(patterns)
	if err != nil {
		return nil, err
	}
	type readRange struct {
		route          string
		shard          int
		started, until int64
		takes          func(string) bool
	}
	var ranges []readRange
	var begun bool
	if err = s.reads.QueryRowContext(ctx, begunSQL, route).Scan(&begun); err == nil && !begun {
		err = sqltx.EachRow(ctx, s.reads, readRangesSQL, nil, func(scan func(...any) error) error {
			var p readRange
			var patterns string
			if err := scan(&p.route, &p.shard, &p.started, &p.until, &patterns); err != nil {
				return err
			}
			theirs, err := decodeTopics(patterns)
			if err != nil {
				return err
			}
			p.takes, err = topics.Matcher(theirs)
			ranges = append(ranges, p)
			return err
		})
	}
	counted := map[[3]int64]map[string]int64{} // routes that have read the same numbers share one scan
	for i := 0; i < len(ranges) && err == nil; i++ {
		p, read := ranges[i], storage.Predecessor{Route: ranges[i].route}
		numbers := [3]int64{int64(p.shard), p.started, p.until}
		if counted[numbers] == nil {
			counted[numbers] = map[string]int64{}
			err = sqltx.EachRow(ctx, s.reads, logSQL(countTopicsSQL, p.shard), []any{p.started, p.until, storage.MostBefore}, func(scan func(...any) error) error {
				var topic string
				var n int64
				err := scan(&topic, &n)
				if err == nil && match(topic) {
					counted[numbers][topic] = n
				}
				return err
			})
		}
		for topic, n := range counted[numbers] {
			if p.takes(topic) {
				read.Messages += n
			}
		}
		all = read.AddTo(all)
	}
	if err != nil {
		return nil, s.dialect.errorf("read the other routes' positions: %w", err)
	}
	return all, nil
}
