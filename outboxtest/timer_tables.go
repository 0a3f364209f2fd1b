package outboxtest

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/store/pgstore"
)

// timerTable is the part of a store that has its timers.
type timerTable interface {
	// timers returns the names, IDs and times of the committed timers, in the order of scheduling. It returns
	// none if the table is missing or hidden, because tests without timers do not need it.
	timers(ctx context.Context) ([]timers.Timer, error)
	// fire replaces the timer with its message, which gets the given timer's expiry.
	fire(ctx context.Context, timer timers.Timer) error
}

// timers runs a statement if the first one returns true.
func (query queryFunc) timers(ctx context.Context, readable, statement string) (all []timers.Timer, err error) {
	var ok bool
	if err := query(ctx, readable, func(r rows) error { return r.Scan(&ok) }); err != nil || !ok {
		return nil, err
	}
	err = query(ctx, statement, func(r rows) error {
		var t timers.Timer
		err := r.Scan(&t.ID, &t.Key, &t.Topic, &t.Type, &storedTime{&t.NotBefore}, &storedTime{&t.Latest}, &storedTime{&t.Expires})
		all = append(all, t)
		return err
	})
	return all, err
}

// moveTimer runs an INSERT … SELECT on the timer's row, and deletes that, on SQLite or MySQL.
func (query queryFunc) moveTimer(ctx context.Context, t timers.Timer, insert string) error {
	row := fmt.Sprintf(` FROM postrider_timer WHERE hex(message_key) = '%X' AND hex(topic) = '%X' AND hex(type) = '%X'`, t.Key, t.Topic, t.Type)
	if err := query(ctx, insert+row, ignore); err != nil {
		return err
	}
	return query(ctx, "DELETE"+row, ignore)
}

// expiry returns the timer's expiry in SQL.
func expiry(t timers.Timer, literal func(time.Time) string) string {
	if t.Expires.IsZero() {
		return "NULL"
	}
	return literal(t.Expires.UTC())
}

type postgresTimers struct {
	query  queryFunc
	schema pgstore.Schema
}

func (p postgresTimers) timers(ctx context.Context) ([]timers.Timer, error) {
	table := p.schema.Table("timer")
	readable := fmt.Sprintf(`SELECT has_table_privilege(to_regclass(convert_from(decode('%x', 'hex'), 'UTF8')), 'SELECT') IS TRUE`, table)
	return p.query.timers(ctx, readable, `SELECT id, key, topic, type, not_before, latest, expires FROM `+table+` ORDER BY created_at`)
}

func (p postgresTimers) fire(ctx context.Context, t timers.Timer) error {
	const statement = `SELECT CASE WHEN %s(topic, key::text, type) THEN %s(topic, payload, key, type, headers, content_type, NULL, %s, id) END
		FROM %s WHERE id = '%s' AND convert_to(key || ' ' || topic || ' ' || type, 'UTF8') = decode('%x', 'hex')`
	expires := expiry(t, func(at time.Time) string { return "'" + at.Format(time.RFC3339Nano) + "'" })
	name := t.Key + " " + t.Topic + " " + t.Type
	qualify := p.schema.Table
	return p.query(ctx, fmt.Sprintf(statement, qualify("cancel"), qualify("enqueue"), expires, qualify("timer"), t.ID, name), ignore)
}

type sqliteTimers struct{ query queryFunc }

func (s sqliteTimers) timers(ctx context.Context) ([]timers.Timer, error) {
	return s.query.timers(ctx, `SELECT count(*) > 0 FROM sqlite_master WHERE name = 'postrider_timer'`,
		`SELECT id, message_key, topic, type, due, latest, expires FROM postrider_timer ORDER BY arrival`)
}

func (s sqliteTimers) fire(ctx context.Context, t timers.Timer) error {
	const insert = `INSERT INTO postrider_log_%d (id, topic, key, type, payload, content_type, headers, expires)
		SELECT id, topic, message_key, type, payload, content_type, headers, %s`
	shards, err := s.query.shards(ctx, "postrider_meta")
	if err != nil {
		return err
	}
	expires := expiry(t, func(at time.Time) string { return strconv.FormatInt(at.UnixMicro(), 10) })
	return s.query.moveTimer(ctx, t, fmt.Sprintf(insert, stored.Shard(t.Key, shards), expires))
}

func (t mysqlTables) timers(ctx context.Context) ([]timers.Timer, error) {
	const readable = `SELECT count(*) > 0 FROM information_schema.columns
		WHERE table_schema = DATABASE() AND table_name = 'postrider_timer' AND column_name = 'payload' AND LOCATE('select', privileges)`
	return t.query.timers(ctx, readable, `SELECT id, message_key, topic, type, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', due),
		TIMESTAMPDIFF(MICROSECOND, '1970-01-01', latest), TIMESTAMPDIFF(MICROSECOND, '1970-01-01', expires) FROM postrider_timer ORDER BY created_at`)
}

func (t mysqlTables) fire(ctx context.Context, timer timers.Timer) error {
	const insert = `INSERT INTO postrider_outbox (id, topic, message_key, type, payload, content_type, headers, expires)
		SELECT id, topic, message_key, type, payload, content_type, headers, `
	expires := expiry(timer, func(at time.Time) string { return at.Format("'2006-01-02 15:04:05.000000'") })
	return t.query.moveTimer(ctx, timer, insert+expires)
}
