package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

const (
	// rosterSQL returns the relays at work, and after them the paused routes. The third column is
	// true while a relay's row has more than two thirds of its time left.
	rosterSQL = `SELECT owner, routes, expires > {now} + ?1 * 2 / 3 AS young, 0 AS paused, joined FROM postrider_member WHERE expires > {now}
	UNION ALL SELECT name, '[]', 0, 1, 0 FROM postrider_route WHERE paused_at IS NOT NULL
	ORDER BY paused, joined, owner`
	joinSQL = `INSERT INTO postrider_member (owner, routes, joined, expires) VALUES (?1, ?2, {now}, {now} + ?3)
	{upsert owner} joined = CASE WHEN expires > {now} THEN joined ELSE {now} END, routes = ?2, expires = {now} + ?3`
	// oldMembersSQL selects rows a minute after they have expired. Until then people can see them.
	oldMembersSQL = ` FROM postrider_member WHERE expires < {now} - 60000000`
	// leaveSQL keeps the row until the next relay joins, so that people see when this one stopped.
	leaveSQL     = `UPDATE postrider_member SET expires = 0, report = NULL, reported = {now} WHERE owner = ?`
	relaySeenSQL = `SELECT CASE WHEN expires > 0 THEN expires ELSE reported END AS at FROM postrider_member
	WHERE expires <= {now} AND (expires > 0 OR reported > 0) ORDER BY at DESC LIMIT 1`
)

// Look puts the relay on the roster, or keeps it there, and returns the roster. It writes only if
// the relay's row is gone or wrong, or if a third of ttl has passed since the last write. The error
// wraps ErrNewer if a later version has migrated the tables and this version cannot use them. Such
// a relay must not count, because it cannot take a shard. Look implements storage.Store.
func (s *Store) Look(ctx context.Context, self storage.Member, ttl time.Duration) (storage.Roster, error) {
	routes, err := json.Marshal(self.Routes)
	if err != nil {
		return storage.Roster{}, s.dialect.errorf("encode the names of routes: %w", err)
	}
	roster, known, fresh, err := s.roster(ctx, self, string(routes), ttl)
	if err != nil || !fresh { // a migration that shuts this version out empties the roster
		_, unusable := s.engine.CheckTables(ctx, s.reads.db)
		err = cmp.Or(unusable, err)
	}
	if err != nil {
		return storage.Roster{}, s.dialect.errorf("read the running relays: %w", err)
	}
	if !known {
		roster.Members = append(roster.Members, self) // it joins after all others
	}
	if fresh {
		return roster, nil
	}
	var old bool
	if _, err = s.writes.exec(ctx, joinSQL, self.Owner, string(routes), leaseMicros(ttl)); err == nil {
		err = s.reads.QueryRowContext(ctx, `SELECT count(*) > 0`+oldMembersSQL).Scan(&old)
	}
	if old {
		_, err = s.writes.exec(ctx, `DELETE`+oldMembersSQL)
	}
	if err != nil {
		return storage.Roster{}, s.dialect.errorf("register this relay: %w", err)
	}
	// A later version may have migrated the tables, and emptied the roster, since the first check.
	if _, err := s.engine.CheckTables(ctx, s.reads.db); err != nil {
		if s.engine.TooNew(err) {
			err = errors.Join(err, s.Leave(ctx, self.Owner))
		}
		return storage.Roster{}, s.dialect.errorf("read the running relays again: %w", err)
	}
	return roster, nil
}

// roster reads which relays are at work. known is true if the relay itself is among them. fresh is
// true if its row can stay as it is.
func (s *Store) roster(ctx context.Context, self storage.Member, routes string, ttl time.Duration) (roster storage.Roster, known, fresh bool, err error) {
	rows, err := s.reads.QueryContext(ctx, rosterSQL, ttl.Microseconds())
	if err != nil {
		return roster, false, false, err
	}
	defer rows.Close()
	for rows.Next() {
		var name, serves string
		var young, paused bool
		var joined int64
		if err := rows.Scan(&name, &serves, &young, &paused, &joined); err != nil {
			return roster, false, false, err
		}
		if paused {
			roster.Paused = append(roster.Paused, name)
			continue
		}
		m := storage.Member{Owner: name}
		if name == self.Owner {
			m, known, fresh = self, true, young && serves == routes
		} else if json.Unmarshal([]byte(serves), &m.Routes) != nil {
			continue // its routes are unknown until it writes its row again
		}
		roster.Members = append(roster.Members, m)
	}
	return roster, known, fresh, rows.Err()
}

// Leave takes the relay off the roster. It implements storage.Store.
func (s *Store) Leave(ctx context.Context, owner string) error {
	if _, err := s.writes.exec(ctx, leaveSQL, owner); err != nil {
		return s.dialect.errorf("deregister this relay: %w", err)
	}
	return nil
}

func (r *statusReader) relaySeen(scan func(...any) error) error {
	var at int64
	err := scan(&at)
	r.status.RelaySeen = time.UnixMicro(at).UTC()
	return err
}

// Members returns the relays at work, sorted by owner.
func Members(ctx context.Context, d *Dialect, db *sql.DB) (members []admin.RelayStatus, err error) {
	err = sqltx.EachRow(ctx, d.pool(db), membersSQL, nil, func(scan func(...any) error) error {
		m, routes, err := scanMember(scan)
		if err != nil {
			return err
		}
		if json.Unmarshal([]byte(routes), &m.Routes) != nil {
			m.Routes = nil // somebody has changed them by hand
		}
		members = append(members, m)
		return nil
	})
	if err != nil {
		return nil, d.errorf("read the running relays: %w", err)
	}
	return members, nil
}

// scanMember reads a row of membersSQL. It returns the text of the column routes as it is.
func scanMember(scan func(...any) error) (m admin.RelayStatus, routes string, err error) {
	var joined, expires int64
	err = scan(&m.Owner, &routes, &joined, &expires)
	m.JoinedAt, m.Expires = time.UnixMicro(joined).UTC(), time.UnixMicro(expires).UTC()
	return m, routes, err
}

const (
	reportSQL  = `UPDATE postrider_member SET report = ?2, reported = {now} WHERE owner = ?1 AND expires > 0`
	reportsSQL = `SELECT owner, reported, report FROM postrider_member WHERE expires > {now} AND report IS NOT NULL AND reported IS NOT NULL ORDER BY owner`
)

// Report stores what troubles a relay. It implements storage.Store.
func (s *Store) Report(ctx context.Context, owner string, r storage.Report) error {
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

func (r *statusReader) report(scan func(...any) error) error {
	var owner, report string
	var at int64
	if err := scan(&owner, &at, &report); err != nil {
		return err
	}
	r.status.AddReport(owner, time.UnixMicro(at).UTC(), []byte(report))
	return nil
}
