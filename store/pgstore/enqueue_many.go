package pgstore

import (
	"context"
	"encoding/json"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

// database/sql has neither pipelines nor arrays, so several messages travel as one JSON document.
const enqueueManySQL = `SELECT pg_catalog.count({s}.enqueue(topic, pg_catalog.decode(payload, 'base64'), key, type,
		headers::pg_catalog.json, content_type, not_before, expires, id))
	FROM pg_catalog.json_to_recordset($1::pg_catalog.text::pg_catalog.json) AS m (topic pg_catalog.text, payload pg_catalog.text,
		key pg_catalog.text, type pg_catalog.text, headers pg_catalog.text, content_type pg_catalog.text,
		not_before pg_catalog.timestamptz, expires pg_catalog.timestamptz, id pg_catalog.uuid)`

// enqueueRow is a row of enqueueManySQL.
type enqueueRow struct {
	Topic       string    `json:"topic"`
	Payload     []byte    `json:"payload"`
	Key         string    `json:"key"`
	Type        string    `json:"type"`
	Headers     any       `json:"headers"`
	ContentType string    `json:"content_type"`
	NotBefore   any       `json:"not_before"`
	Expires     any       `json:"expires"`
	ID          uuid.UUID `json:"id"`
}

// These limit one statement. So a large message goes alone, and is not encoded.
const (
	enqueuePage      = 1000
	enqueuePageBytes = 512 << 10
)

// pagesOf divides the messages among statements.
func pagesOf(msgs []outbox.Message) (pages [][]outbox.Message) {
	for len(msgs) > 0 {
		page := firstPage(msgs)
		pages, msgs = append(pages, page), msgs[len(page):]
	}
	return pages
}

// firstPage returns the messages of the next statement: at least one.
func firstPage(msgs []outbox.Message) []outbox.Message {
	size := 0
	for i := range msgs {
		size += len(msgs[i].Payload)
		for name, value := range msgs[i].Headers {
			size += len(name) + len(value)
		}
		if i == enqueuePage || size > enqueuePageBytes || !fitsJSON(msgs[i].NotBefore) || !fitsJSON(msgs[i].Expires) {
			return msgs[:max(i, 1)]
		}
	}
	return msgs
}

// fitsJSON reports whether Go and the server agree on the text of a time's year.
func fitsJSON(t time.Time) bool { return t.UTC().Year() >= 1 && t.UTC().Year() <= 9999 }

// jsonTime cuts off the nanoseconds, which the server would round.
func jsonTime(t time.Time) any { return timeArg(t.Truncate(time.Microsecond)) }

// insertPage writes the messages with one statement. tx comes from sqltx.Plain.
func (s AnySQL) insertPage(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	if len(msgs) == 1 {
		args, err := messageArgs(msgs[0].ID.String(), &msgs[0])
		if err != nil {
			return err
		}
		return s.call(ctx, tx, s.Schema.SQL(enqueueSQL), args...)
	}
	rows := make([]enqueueRow, len(msgs))
	for i := range msgs {
		m := &msgs[i]
		headers, err := headersArg(m)
		if err != nil {
			return err
		}
		rows[i] = enqueueRow{m.Topic, payloadArg(m), m.Key, m.Type, headers, m.ContentType, jsonTime(m.NotBefore), jsonTime(m.Expires), m.ID}
	}
	document, err := json.Marshal(rows)
	if err != nil {
		return err
	}
	return s.call(ctx, tx, s.Schema.SQL(enqueueManySQL), string(document))
}

const abortSQL = `DO $$ BEGIN RAISE 'postrider: only a part of a list was enqueued, so the transaction cannot commit'; END $$`

// allOrNone runs the statements of one enqueue. An error of the server aborts the transaction. After any other,
// such as the end of ctx between two statements, the caller could still commit the earlier ones.
func allOrNone(ctx context.Context, tx outbox.SQLTx, statements int, insert func(i int) error) error {
	for i := range statements {
		if err := insert(i); err != nil {
			if i > 0 && postgres.SQLState(err) == "" {
				abort(ctx, tx)
			}
			return err
		}
	}
	return nil
}

func abort(ctx context.Context, tx outbox.SQLTx) {
	ctx, cancel := sqltx.UndoContext(ctx)
	defer cancel()
	_, _ = tx.ExecContext(ctx, abortSQL) // it always fails
}
