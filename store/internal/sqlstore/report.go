package sqlstore

import (
	"context"
	"encoding/json"
	"time"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/relay"
)

const (
	reportSQL  = `UPDATE postrider_member SET report = ?2, reported = {now} WHERE owner = ?1 AND expires > 0`
	reportsSQL = `SELECT owner, reported, report FROM postrider_member WHERE expires > {now} AND report IS NOT NULL AND reported IS NOT NULL ORDER BY owner`
)

// Report stores what troubles a relay. It implements relay.Reporter.
func (s *Store) Report(ctx context.Context, owner string, r relay.Report) error {
	err := s.writes.inTx(ctx, func(tx *transaction) error {
		if err := hideErased(ctx, tx, owner, &r); err != nil {
			return err
		}
		text, err := json.Marshal(r)
		if err == nil {
			_, err = tx.ExecContext(ctx, reportSQL, owner, string(text))
		}
		return err
	})
	if err != nil {
		return s.dialect.errorf("save the relay's problems: %w", err)
	}
	return nil
}

// Reports returns the last report of each relay on the roster, as JSON, by owner.
func (s *Store) Reports(ctx context.Context) (map[string][]byte, error) {
	all := map[string][]byte{}
	err := sqltx.EachRow(ctx, s.reads, reportsSQL, nil, func(scan func(...any) error) error {
		var owner string
		var report []byte
		err := scan(&owner, new(any), &report)
		all[owner] = report
		return err
	})
	if err != nil {
		return nil, s.dialect.errorf("read the relays' reports: %w", err)
	}
	return all, nil
}

// overdueSQL leaves out messages that are due at once. They have no due time, so they cannot be
// late.
const overdueSQL = `SELECT route, min(due) FROM (
	SELECT c.route, (SELECT due FROM postrider_parked AS p WHERE p.route = c.route AND p.shard = c.shard AND due > 0 ORDER BY due LIMIT 1) AS due FROM postrider_cursor AS c
) AS r WHERE due <= {now} GROUP BY route`

// overdue sets OldestDue: since when the route's parked messages are due.
func (r *statusReader) overdue(scan func(...any) error) error {
	var name string
	var at int64
	if err := scan(&name, &at); err != nil {
		return err
	}
	r.route(name).OldestDue = time.UnixMicro(at).UTC()
	return nil
}

func (r *statusReader) report(scan func(...any) error) error {
	var owner, report string
	var at int64
	if err := scan(&owner, &at, &report); err != nil {
		return err
	}
	r.status.AddReport(owner, time.UnixMicro(at).UTC(), []byte(report))
	return nil
}
