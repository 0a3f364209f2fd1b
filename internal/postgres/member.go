package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/outdated"
)

const (
	// rosterSQL returns three kinds of rows: the relays at work, the paused routes (paused is
	// true), and the version that a program must know to use the tables (paused is null, and
	// routes has the number of shards). young is true while a relay's row has more than two thirds
	// of its time left. A row that lasts longer than relays ask for is left out. Somebody wrote it
	// by hand, or the server's clock was wrong.
	rosterSQL = `SELECT name, routes, young, paused FROM (
			SELECT owner AS name, routes, joined_at, expires > clock_timestamp() + $1 * interval '1 microsecond' * 2 / 3 AS young, false AS paused
			FROM {s}.member WHERE expires > clock_timestamp() AND expires < clock_timestamp() + interval '1 day' + $1 * interval '1 microsecond'
			UNION ALL SELECT name, NULL, NULL, false, true FROM {s}.route WHERE paused_at IS NOT NULL
			UNION ALL SELECT value, ARRAY(SELECT value FROM {s}.meta WHERE name = 'shards'), NULL, false, NULL
				FROM {s}.meta WHERE name = 'compatible_from') AS roster
		ORDER BY joined_at, name`

	// joinSQL also deletes old rows of other relays. It leaves them for a minute after they
	// expire, for people to see.
	joinSQL = `WITH forgotten AS (
			DELETE FROM {s}.member WHERE owner IN (SELECT owner FROM {s}.member
				WHERE (expires < clock_timestamp() - interval '1 minute' OR expires >= clock_timestamp() + interval '1 day' + $3 * interval '1 microsecond') AND owner <> $1 FOR UPDATE SKIP LOCKED))
		INSERT INTO {s}.member AS m (owner, routes, expires) VALUES ($1, $2, clock_timestamp() + $3 * interval '1 microsecond')
		ON CONFLICT (owner) DO UPDATE SET routes = excluded.routes, expires = excluded.expires,
			joined_at = CASE WHEN m.expires > clock_timestamp() THEN m.joined_at ELSE excluded.joined_at END`

	// leaveSQL keeps the row until the next relay joins, so that people see when this one stopped.
	// No clock that is set back revives it.
	leaveSQL = `UPDATE {s}.member SET expires = '-infinity', report = NULL, reported_at = clock_timestamp() WHERE owner = $1`

	relaySeenSQL = `SELECT max(at) FROM (SELECT CASE WHEN isfinite(expires) THEN expires ELSE reported_at END FROM {s}.member
		WHERE expires <= clock_timestamp()) AS gone (at) WHERE isfinite(at) HAVING count(*) > 0`
)

// Look registers the relay or renews its registration, and returns the roster: the running relays
// and the paused routes. It writes only if the relay's row is missing or out of date, or if a third
// of ttl has passed since the last write, so most calls use no transaction id. See storage.Store.
//
// The error wraps ErrNewerSchema if a later version has migrated the tables and this version cannot
// use them. Such a relay must not be on the roster, because it cannot acquire a shard.
func Look(ctx context.Context, db DB, schema Schema, self storage.Member, ttl time.Duration) (storage.Roster, error) {
	roster, known, fresh, err := readRoster(ctx, db, schema, self, ttl)
	if err != nil {
		return storage.Roster{}, fmt.Errorf("read the running relays: %w", err)
	}
	if !known {
		roster.Members = append(roster.Members, self) // it joins after all others
	}
	if fresh {
		return roster, nil
	}
	routes := self.Routes
	if routes == nil {
		routes = []string{} // the column takes no NULL
	}
	if _, err := db.Exec(ctx, schema.SQL(joinSQL), self.Owner, routes, ttl.Microseconds()); err != nil {
		return storage.Roster{}, fmt.Errorf("register this relay: %w", err)
	}
	// A later version may have migrated the tables, and emptied the roster, since it was read.
	if err := checkNotShutOut(ctx, db, schema); err != nil {
		if errors.Is(err, ErrNewerSchema) {
			err = errors.Join(err, Leave(ctx, db, schema, self.Owner))
		}
		return storage.Roster{}, fmt.Errorf("read the running relays again: %w", err)
	}
	return roster, nil
}

// readRoster reads which relays are at work. known is true if the relay itself is among them.
// fresh is true if its row can stay as it is.
func readRoster(ctx context.Context, db DB, schema Schema, self storage.Member, ttl time.Duration) (roster storage.Roster, known, fresh bool, err error) {
	rows, err := db.Query(ctx, schema.SQL(rosterSQL), ttl.Microseconds())
	if err != nil {
		return roster, false, false, err
	}
	var name string
	var serves []string
	var young bool
	var paused *bool
	_, err = pgx.ForEachRow(rows, []any{&name, &serves, &young, &paused}, func() error {
		if paused == nil {
			return cmp.Or(checkCompatible(name), checkShards(contract.Shards(ctx), serves))
		}
		if *paused {
			roster.Paused = append(roster.Paused, name)
			return nil
		}
		m := storage.Member{Owner: name, Routes: serves}
		if name == self.Owner {
			m, known, fresh = self, true, young && slices.Equal(serves, self.Routes)
		}
		roster.Members = append(roster.Members, m)
		return nil
	})
	return roster, known, fresh, err
}

// checkShards returns an error if the relay serves another number of shards than meta has. Either may be unknown.
func checkShards(served int, stored []string) error {
	shards, _ := strconv.Atoi(strings.Join(stored, ""))
	if served == 0 || shards == 0 || shards == served {
		return nil
	}
	return outdated.Resharded{From: served, To: shards}
}

// Leave removes the relay's registration. See storage.Store.
func Leave(ctx context.Context, db DB, schema Schema, owner string) error {
	if _, err := db.Exec(ctx, schema.SQL(leaveSQL), owner); err != nil {
		return fmt.Errorf("deregister this relay: %w", err)
	}
	return nil
}

// Members returns the running relays, sorted by owner. It omits relays that have sent no heartbeat
// for the duration of a lease.
func Members(ctx context.Context, db Querier, schema Schema) ([]admin.RelayStatus, error) {
	rows, err := db.Query(ctx, schema.SQL(membersSQL))
	if err == nil {
		var members []admin.RelayStatus
		if members, err = pgx.CollectRows(rows, pgx.RowToStructByPos[admin.RelayStatus]); err == nil {
			return members, nil
		}
	}
	return nil, fmt.Errorf("read the running relays: %w", err)
}

const (
	reportSQL  = `UPDATE {s}.member SET report = $2, reported_at = clock_timestamp() WHERE owner = $1 AND expires > '-infinity'`
	reportsSQL = `SELECT owner, reported_at, report::text FROM {s}.member
		WHERE expires > clock_timestamp() AND report IS NOT NULL AND reported_at IS NOT NULL ORDER BY owner COLLATE "C"`
)

// Report stores a relay's report of its current problems and traffic. See storage.Store.
func Report(ctx context.Context, db DB, schema Schema, owner string, r storage.Report) error {
	text, err := json.Marshal(r)
	if err == nil {
		_, err = db.Exec(ctx, schema.SQL(reportSQL), owner, string(text))
	}
	if err != nil {
		return fmt.Errorf("save the relay's problems: %w", err)
	}
	return nil
}

// Reports returns the latest report of each running relay as JSON, keyed by owner.
func Reports(ctx context.Context, db DB, schema Schema) (map[string][]byte, error) {
	all := map[string][]byte{}
	var owner, report string
	rows, err := db.Query(ctx, schema.SQL(reportsSQL))
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&owner, nil, &report}, func() error {
			all[owner] = []byte(report)
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read the relays' reports: %w", err)
	}
	return all, nil
}

// report adds what a relay reports to the status of its routes.
func (r *statusReader) report(row pgx.CollectableRow) error {
	var owner, report string
	var at time.Time
	if err := row.Scan(&owner, &at, &report); err != nil {
		return err
	}
	r.status.AddReport(owner, at, []byte(report))
	return nil
}
