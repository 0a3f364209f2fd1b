package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/timers"
)

const (
	// timerColumnsSQL is what scanTimer reads: timerFieldsSQL, the headers and the payload.
	timerFieldsSQL  = `id, key, topic, type, content_type, created_at, not_before, latest, expires, octet_length(payload), coalesce(error, '')`
	timerColumnsSQL = timerFieldsSQL + `, NULL::text, NULL::bytea`

	// timerDueSQL is the expression of the index timer_due.
	timerDueSQL      = `coalesce(retry_at, not_before)`
	overdueTimersSQL = ` FROM {s}.timer WHERE ` + timerDueSQL + ` < $1 AND created_at < $1 AND error IS NULL ORDER BY ` + timerDueSQL + `, created_at`
	brokenTimersSQL  = ` FROM {s}.timer WHERE error IS NOT NULL ORDER BY retry_at`

	countTimersSQL = `SELECT (SELECT count(*) FROM (SELECT FROM {s}.timer LIMIT $2) AS waiting),
		(SELECT count(*) FROM (SELECT` + overdueTimersSQL + ` LIMIT $2) AS overdue),
		(SELECT count(*) FROM (SELECT` + brokenTimersSQL + ` LIMIT $2) AS broken)`
	firstOverdueSQL = `SELECT ` + timerColumnsSQL + overdueTimersSQL + ` LIMIT 1`
	firstBrokenSQL  = `SELECT ` + timerColumnsSQL + brokenTimersSQL + ` LIMIT 1`

	// scanTimersSQL needs a plan for its arguments, which drops the conditions that are not used. With
	// payloads ($8), the page ends after $10 bytes.
	customPlanSQL = `SELECT set_config('plan_cache_mode', 'force_custom_plan', true)`
	scanTimersSQL = `SELECT ` + timerFieldsSQL + `, CASE WHEN $8 THEN headers::text END, CASE WHEN $8 THEN payload::bytea END FROM (
			SELECT *, sum(CASE WHEN $8::boolean THEN octet_length(payload) + coalesce(octet_length(headers::text), 0) END)
				OVER (ORDER BY key, topic, type ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
			FROM (SELECT * FROM {s}.timer
				WHERE ($1::text IS NULL OR (key, topic, type) > ($1, $2::text, $3::text)) AND ($4::text IS NULL OR key = $4)
					AND ($5::text = '' OR key >= $5) AND ($6::text = '' OR key < $6)
					AND (cardinality($7::text[]) = 0 OR id = ANY ($7::text[]::uuid[]))
				ORDER BY key, topic, type LIMIT $9) AS page) AS sized
		WHERE coalesce(bytes_before, 0) < $10::bigint ORDER BY key, topic, type`

	deleteTimersSQL = `DELETE FROM {s}.timer AS t USING unnest($1::text[], $2::text[], $3::text[], $4::text[]::uuid[]) AS o (key, topic, type, id)
		WHERE t.key = o.key AND t.topic = o.topic AND t.type = o.type AND t.id = o.id RETURNING t.key, t.topic, t.type`
)

const (
	timerPageBytes = 16 << 20

	// An application may need one of the timers that Delete holds while it waits for another. So each
	// attempt gives way long before the server would end that application's transaction as a deadlock.
	deleteLockWait = 100 * time.Millisecond
	deletePatience = 5 * time.Second
)

// TimerTable lets operators read and delete timers. It implements admin.Store.
func (a *Admin) TimerTable() timers.Table[admin.Entry] { return timerTable{a} }

type timerTable struct{ admin *Admin }

var _ timers.Table[admin.Entry] = timerTable{}

// read fails if a policy would hide timers.
func (t timerTable) read(ctx context.Context, fn func(pgx.Tx) error) error {
	err := t.admin.read(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, noHiddenRowsSQL+"; "+customPlanSQL); err != nil {
			return err
		}
		return fn(tx)
	})
	if err != nil {
		return fmt.Errorf("read timers: %w", markDenied(err))
	}
	return nil
}

func (t timerTable) Summary(ctx context.Context) (s timers.Summary, err error) {
	err = t.read(ctx, func(tx pgx.Tx) error {
		var now time.Time
		if err := tx.QueryRow(ctx, nowSQL).Scan(&now); err != nil {
			return err
		}
		before := now.Add(-timers.OverdueAfter)
		err := tx.QueryRow(ctx, t.admin.schema.SQL(countTimersSQL), before, timers.CountLimit).Scan(&s.Waiting, &s.Overdue, &s.Broken)
		if err != nil {
			return err
		}
		if s.Overdue > 0 {
			if s.Oldest, err = t.one(ctx, tx, firstOverdueSQL, before); err != nil {
				return err
			}
			s.Late = min(now.Sub(s.Oldest.NotBefore), now.Sub(s.Oldest.CreatedAt))
		}
		if s.Broken > 0 {
			s.FirstBroken, err = t.one(ctx, tx, firstBrokenSQL)
		}
		return err
	})
	return s, err
}

func (t timerTable) one(ctx context.Context, tx pgx.Tx, query string, args ...any) (*timers.Timer, error) {
	rows, _ := tx.Query(ctx, t.admin.schema.SQL(query), args...) // CollectOneRow returns the error
	timer, err := pgx.CollectOneRow(rows, scanTimer)
	return &timer, err
}

func (t timerTable) Scan(ctx context.Context, q timers.Query) (page []timers.Timer, err error) {
	var afterKey, afterTopic, afterType *string
	if q.After != nil {
		afterKey, afterTopic, afterType = &q.After.Key, &q.After.Topic, &q.After.Type
	}
	err = t.read(ctx, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, t.admin.schema.SQL(scanTimersSQL), afterKey, afterTopic, afterType, q.Key, q.KeyPrefix, afterPrefix(q.KeyPrefix),
			uuid.UUIDs(q.IDs).Strings(), q.Payloads, q.Limit, timerPageBytes) // CollectRows returns the error
		page, err = pgx.CollectRows(rows, scanTimer)
		return err
	})
	return page, err
}

// afterPrefix returns the first text that sorts bytewise after all texts with the prefix, or "" if
// there is none.
func afterPrefix(prefix string) string {
	for runes := []rune(prefix); len(runes) > 0; runes = runes[:len(runes)-1] {
		last := len(runes) - 1
		for r := runes[last] + 1; r <= unicode.MaxRune; r++ {
			if utf8.ValidRune(r) {
				return string(append(runes[:last], r))
			}
		}
	}
	return ""
}

func (t timerTable) Delete(ctx context.Context, list []timers.Timer, entry *admin.Entry) ([]timers.Name, error) {
	deadline := time.Now().Add(deletePatience)
	for {
		deleted, err := t.tryDelete(ctx, list, entry)
		switch {
		case err == nil:
			return deleted, nil
		case !errors.Is(asBusy(err), errBusy):
			return nil, fmt.Errorf("delete timers: %w", markDenied(err))
		case time.Now().After(deadline):
			return nil, fmt.Errorf("an open transaction has locked one of the timers: run the command again when it has ended: %w", err)
		}
		backoff.Pause(ctx, deleteLockWait) // the next attempt reports the end of ctx
	}
}

func (t timerTable) tryDelete(ctx context.Context, list []timers.Timer, entry *admin.Entry) (deleted []timers.Name, err error) {
	var keys, topics, types, ids []string
	for i := range list {
		timer := &list[i]
		keys, topics, types = append(keys, timer.Key), append(topics, timer.Topic), append(types, timer.Type)
		ids = append(ids, timer.ID.String())
	}
	err = t.admin.audited(ctx, entry, func(tx pgx.Tx, written *admin.Entry) error {
		if _, err := tx.Exec(ctx, noHiddenRowsSQL+"; "+customPlanSQL+"; "+pgtx.LockWaitSQL(deleteLockWait)); err != nil {
			return err
		}
		rows, _ := tx.Query(ctx, t.admin.schema.SQL(deleteTimersSQL), keys, topics, types, ids) // CollectRows returns the error
		deleted, err = pgx.CollectRows(rows, pgx.RowToStructByPos[timers.Name])
		if err != nil || len(deleted) == 0 {
			return err
		}
		return t.admin.recordEntry(ctx, tx, written, int64(len(deleted)))
	})
	if err != nil {
		return nil, err
	}
	return deleted, nil
}

// scanTimer reads the columns of timerColumnsSQL.
func scanTimer(row pgx.CollectableRow) (t timers.Timer, err error) {
	var latest, expires *time.Time
	var headers *string
	err = row.Scan(&t.ID, &t.Key, &t.Topic, &t.Type, &t.ContentType, &t.CreatedAt, &t.NotBefore, &latest, &expires, &t.Size, &t.Error, &headers, &t.Payload)
	t.Latest, t.Expires = valueOrZero(latest), valueOrZero(expires)
	if headers != nil {
		t.Headers = Headers(*headers)
	}
	return t, err
}
