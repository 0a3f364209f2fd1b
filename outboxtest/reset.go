package outboxtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/store/pgstore"
)

// Reset deletes all messages, timers, schedules and inbox records, so that a test starts clean in a database that earlier
// tests have used. It is only for test databases, and fails the test if a relay or worker is running there. db is as for
// [Drain].
func Reset(t testing.TB, db any) {
	t.Helper()
	Schema("").Reset(t, db)
}

// Reset is like the function [Reset], for this schema.
func (s Schema) Reset(t testing.TB, db any) {
	t.Helper()
	from, err := s.open(t.Context(), db)
	if err == nil {
		err = from.reset(t.Context())
	}
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
}

// layout says where a database keeps its data.
type layout struct {
	query queryFunc
	name  func(table string) string // the table's name in SQL
	// extra are the tables with data that only this kind of database has.
	extra []string
	// isMember and isLeased are the conditions for the rows of a running relay, in the tables member and cursor.
	isMember, isLeased string
	// isMigrated is true if the tables with our names are ours.
	isMigrated string
}

// dataTables leaves out the message tables. The routes' positions go too, because they refer to the messages.
var dataTables = []string{"parked", "receipt", "cursor", "timer", "cron", "inbox"}

const (
	runningSQL = `SELECT owner FROM %s WHERE %s UNION ALL SELECT owner FROM %s WHERE %s`

	unexpiredOnSQLite = `expires > (julianday('now') - 2440587.5) * 86400000000`
	unexpiredOnMySQL  = `expires > TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))`
)

func postgresLayout(query queryFunc, schema pgstore.Schema) layout {
	// Before the migration that adds this function, the application could have its own table cron in the schema.
	isMigrated := fmt.Sprintf(`to_regproc(convert_from(decode('%x', 'hex'), 'UTF8')) IS NOT NULL`, schema.Table("cron_enqueue"))
	return layout{query, schema.Table, []string{"gap", "mark"}, `expires > clock_timestamp()`, `lease_until > clock_timestamp()`, isMigrated}
}

func sqliteLayout(query queryFunc) layout {
	return layout{query, prefixed, nil, unexpiredOnSQLite, unexpiredOnSQLite, "TRUE"}
}

func mysqlLayout(query queryFunc) layout {
	return layout{query, prefixed, []string{"outbox"}, unexpiredOnMySQL, unexpiredOnMySQL, "TRUE"}
}

func prefixed(table string) string { return "postrider_" + table }

func (l layout) reset(ctx context.Context) error {
	var isMigrated bool
	if err := l.query(ctx, "SELECT "+l.isMigrated, func(r rows) error { return r.Scan(&isMigrated) }); err != nil {
		return err
	}
	if !isMigrated {
		return errors.New("nothing is deleted, because the schema lacks migrations: call your store's Migrate first")
	}
	shards, err := l.query.shards(ctx, l.name("meta"))
	if err != nil {
		return err
	}
	var relay string
	running := fmt.Sprintf(runningSQL, l.name("member"), l.isMember, l.name("cursor"), l.isLeased)
	if err := l.query(ctx, running, func(r rows) error { return r.Scan(&relay) }); err != nil {
		return fmt.Errorf("look for running relays: %w", err)
	}
	if relay != "" {
		return fmt.Errorf("nothing is deleted, because the relay or worker %q is running on this database: "+
			"give the tests their own database, or stop it. If it was killed, wait until its lease ends", relay)
	}
	names := slices.Concat(dataTables, l.extra)
	for shard := range shards {
		names = append(names, postgres.LogName(shard))
	}
	for _, name := range names {
		if err := l.query(ctx, "DELETE FROM "+l.name(name), ignore); err != nil {
			return fmt.Errorf("delete from %s: %w", l.name(name), err)
		}
	}
	return nil
}
