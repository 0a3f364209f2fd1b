package mysqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/text/topics"
)

// Admin returns the store for operators, as dashboard.Config needs it. It works until Close.
//
// A message is listed only once it has a sequence number. So that store first runs the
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

const (
	// storedSQL gives an estimate, which MySQL keeps for information_schema_stats_expiry.
	storedSQL = `SELECT coalesce(sum(data_length + index_length), 0), ` + readOnlySQL + `, ` + readOnlyDatabaseSQL + ` FROM information_schema.tables
	WHERE table_schema = database() AND table_name LIKE 'postrider\_%'`

	// readOnlyDatabaseSQL has a comment that only MySQL runs. MariaDB has no such option.
	readOnlyDatabaseSQL = `FALSE /*!80022 OR EXISTS (SELECT 1 FROM information_schema.schemata_extensions
	WHERE schema_name = database() AND options LIKE '%READ ONLY=1%') */`

	unnumberedSQL = `SELECT topic, count(*), coalesce(timestampdiff(MICROSECOND, min(created_at), utc_timestamp(6)), 0),
		coalesce(timestampdiff(MICROSECOND, max(created_at), utc_timestamp(6)), 0)
	FROM (%s) AS o GROUP BY topic`
	mostUnnumbered = 100_000
)

func (e *engine) AddStatus(ctx context.Context, tx *sql.Tx, s *admin.Status) error {
	var readOnly, readOnlyDatabase bool
	if err := tx.QueryRowContext(ctx, storedSQL).Scan(&s.Stored.Bytes, &readOnly, &readOnlyDatabase); err != nil {
		return err
	}
	if readOnlyDatabase {
		s.Found = append(s.Found, storefindings.MySQLReadOnlyDatabase())
	}
	if readOnly && len(s.Relays) == 0 {
		s.Found = append(s.Found, storefindings.MySQLReadOnlyServer())
	}
	return e.addUnnumbered(ctx, tx, s)
}

// addUnnumbered counts the messages without a number as pending for the routes that take them, or
// else as unrouted.
func (e *engine) addUnnumbered(ctx context.Context, tx *sql.Tx, s *admin.Status) error {
	takes := map[*admin.RouteStatus]func(string) bool{}
	for i := range s.Routes {
		if match, err := topics.Matcher(s.Routes[i].Topics); err == nil && len(s.Routes[i].Topics) > 0 {
			takes[&s.Routes[i]] = match
		}
	}
	var counted int64
	query := fmt.Sprintf(unnumberedSQL, e.sequencer.window.Load().oldestSQL("topic, created_at", mostUnnumbered))
	return sqltx.EachRow(ctx, tx, query, nil, func(scan func(...any) error) error {
		var topic string
		var n, age, newestAge int64
		if err := scan(&topic, &n, &age, &newestAge); err != nil {
			return err
		}
		counted += n
		oldest := time.UnixMicro(s.At.UnixMicro() - age).UTC()
		if s.Stored.Oldest.IsZero() || oldest.Before(s.Stored.Oldest) {
			s.Stored.Oldest = oldest
		}
		routed := false
		for route, match := range takes {
			route.PendingAtLeast = route.PendingAtLeast || counted == mostUnnumbered
			if !match(topic) {
				continue
			}
			route.Pending += n
			routed = true
			if route.OldestPending.IsZero() || oldest.Before(route.OldestPending) {
				route.OldestPending = oldest
			}
		}
		if !routed {
			addUnrouted(s, topic, n, time.UnixMicro(s.At.UnixMicro()-newestAge).UTC())
		}
		return nil
	})
}

// addUnrouted keeps Status.Unrouted sorted by topic.
func addUnrouted(s *admin.Status, topic string, n int64, newest time.Time) {
	i, found := slices.BinarySearchFunc(s.Unrouted, topic, func(u admin.Unrouted, topic string) int { return strings.Compare(u.Topic, topic) })
	if !found {
		s.Unrouted = slices.Insert(s.Unrouted, i, admin.Unrouted{Topic: topic})
	}
	u := &s.Unrouted[i]
	if u.Messages += n; newest.After(u.Newest) {
		u.Newest = newest
	}
}
