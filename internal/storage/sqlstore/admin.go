package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/headers"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

// Admin lets operators read and change the messages. It is safe for concurrent use.
type Admin struct {
	db       pool
	database Database
}

// NewAdmin returns an Admin for the tables in db.
func NewAdmin(database Database, db *sql.DB) *Admin {
	return &Admin{database.Dialect().pool(db), database}
}

// read runs fn in a read-only transaction. All its statements see the same state. Writers do not
// wait for it.
func (a *Admin) read(ctx context.Context, fn func(tx *transaction) error) error {
	tx, err := a.db.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // it changed nothing
	return fn(a.db.transaction(tx))
}

const routesSQL = `SELECT route FROM postrider_cursor UNION SELECT name FROM postrider_route
	UNION SELECT j.value FROM postrider_member AS m, {texts m.routes} AS j WHERE m.expires > {now} ORDER BY 1`

const inboxRetentionSQL = `SELECT route, min(inbox_retention) FROM postrider_cursor WHERE inbox_retention > 0 GROUP BY route`

// Layout returns the number of shards, the names of the routes, how long their consumers remember
// messages, and the database's time. It implements admin.Reader.
func (a *Admin) Layout(ctx context.Context) (admin.Layout, error) {
	var layout admin.Layout
	err := a.read(ctx, func(tx *transaction) error { return a.readLayout(ctx, tx, &layout) })
	if err != nil {
		return admin.Layout{}, a.db.errorf("read the routes' names: %w", err)
	}
	return layout, nil
}

func (a *Admin) readLayout(ctx context.Context, tx *transaction, layout *admin.Layout) (err error) {
	if layout.Shards, err = a.database.CheckTables(ctx, tx.tx); err != nil {
		return err
	}
	var now int64
	if err := tx.QueryRowContext(ctx, "SELECT {now}").Scan(&now); err != nil {
		return err
	}
	layout.Now = time.UnixMicro(now).UTC()
	if err := sqltx.EachRow(ctx, tx, routesSQL, nil, func(scan func(...any) error) error {
		var name string
		err := scan(&name)
		layout.Routes = append(layout.Routes, name)
		return err
	}); err != nil {
		return err
	}
	if layout.Names, err = routenames.Read(ctx, tx.coverage()); err != nil {
		return err
	}
	layout.InboxRetention = make(map[string]time.Duration)
	return sqltx.EachRow(ctx, tx, inboxRetentionSQL, nil, func(scan func(...any) error) error {
		var name string
		var d int64
		err := scan(&name, &d)
		layout.InboxRetention[name] = time.Duration(d)
		return err
	})
}

// Tails returns the highest number in use, by shard. It implements admin.TailReader.
func (a *Admin) Tails(ctx context.Context, shards int) (map[int]int64, error) {
	tails := map[int]int64{}
	for shard := range shards {
		var tail int64
		if err := a.db.QueryRowContext(ctx, logSQL(lastNumberSQL, shard)).Scan(&tail); err != nil {
			return nil, a.db.errorf("read the last sequence number of shard %d: %w", shard, err)
		}
		tails[shard] = tail
	}
	return tails, nil
}

const (
	findParkedSQL = `SELECT DISTINCT shard, seq FROM postrider_parked WHERE id = ?`
	// findSQL reads the message table itself, which has no index on ids. Such an index would slow
	// down every enqueue.
	findSQL = `SELECT seq, id = ?1 FROM {log} WHERE seq < ?2 ORDER BY seq DESC LIMIT ?3`

	messageSQL = `SELECT id, topic, key, type, payload, content_type, headers, not_before, expires, created_at FROM {log} WHERE seq = ?`
	// parkedMessageSQL takes the copy of any route that has one.
	parkedMessageSQL = `SELECT id, topic, key, type, payload, content_type, headers, not_before, expires, created_at
	FROM postrider_parked WHERE route IN (SELECT route FROM postrider_cursor) AND shard = ? AND seq = ? AND id IS NOT NULL LIMIT 1`
)

// findPage is how many messages one statement reads.
const findPage = 100_000

// Find returns the places of the messages with this id. It implements admin.Reader.
func (a *Admin) Find(ctx context.Context, id uuid.UUID) (places []admin.Place, err error) {
	var layout admin.Layout
	err = a.read(ctx, func(tx *transaction) error {
		if err := a.readLayout(ctx, tx, &layout); err != nil {
			return err
		}
		return sqltx.EachRow(ctx, tx, findParkedSQL, []any{id[:]}, func(scan func(...any) error) error {
			var p admin.Place
			err := scan(&p.Shard, &p.Seq)
			places = append(places, p)
			return err
		})
	})
	for shard := 0; shard < layout.Shards && len(places) == 0 && err == nil; shard++ {
		places, err = a.findBackwards(ctx, id, shard)
	}
	if err != nil {
		return nil, a.db.errorf("find message %s: %w", id, err)
	}
	return places, nil
}

// findBackwards reads a shard's message table from its end, one page per transaction.
func (a *Admin) findBackwards(ctx context.Context, id uuid.UUID, shard int) (places []admin.Place, err error) {
	before, looked := int64(maxNumber), findPage
	for looked == findPage && err == nil {
		looked = 0
		err = a.read(ctx, func(tx *transaction) error {
			return sqltx.EachRow(ctx, tx, logSQL(findSQL, shard), []any{id[:], before, findPage}, func(scan func(...any) error) error {
				var is bool
				err := scan(&before, &is)
				looked++
				if is {
					places = append(places, admin.Place{Shard: shard, Seq: before})
				}
				return err
			})
		})
	}
	return places, err
}

// Message returns a message as an application enqueued it. It reads the message table first, and
// then the parked messages. inLog is true if the message table still has it. The error wraps
// admin.ErrNotFound if there is no such message. It implements admin.Reader.
func (a *Admin) Message(ctx context.Context, at admin.Place) (m outbox.Message, inLog bool, err error) {
	err = a.read(ctx, func(tx *transaction) error {
		inLog = true
		m, err = scanMessage(tx.QueryRowContext(ctx, logSQL(messageSQL, at.Shard), at.Seq))
		if errors.Is(err, sql.ErrNoRows) {
			inLog = false
			m, err = scanMessage(tx.QueryRowContext(ctx, parkedMessageSQL, at.Shard, at.Seq))
		}
		return err
	})
	if errors.Is(err, sql.ErrNoRows) {
		return outbox.Message{}, false, fmt.Errorf("%w: %s", admin.ErrNotFound, at)
	}
	if err != nil {
		return outbox.Message{}, false, a.db.errorf("read message %s: %w", at, err)
	}
	return m, inLog, nil
}

func scanMessage(row oneRow) (m outbox.Message, err error) {
	var id []byte
	var text string
	var notBefore, expires, created sql.NullInt64
	if err := row.Scan(&id, &m.Topic, &m.Key, &m.Type, &m.Payload, &m.ContentType, &text, &notBefore, &expires, &created); err != nil {
		return m, err
	}
	if m.ID, err = uuid.FromBytes(id); err != nil {
		return m, err
	}
	if m.Headers, err = headers.Parse(text); err != nil {
		return m, err
	}
	m.NotBefore, m.Expires, m.CreatedAt = fromMicros(notBefore), fromMicros(expires), fromMicros(created)
	return m, nil
}

// contentsSQL reads a parked copy only if the message table no longer has the message. ?2 has the
// numbers as a JSON array.
const contentsSQL = `SELECT l.seq, l.headers, substr(CAST(l.payload AS {sqlite}BLOB{mysql}BINARY{end}), 1, ?3) FROM {numbers ?2} AS n {then} {log} AS l ON l.seq = n.value
	UNION ALL SELECT p.seq, p.headers, substr(CAST(p.payload AS {sqlite}BLOB{mysql}BINARY{end}), 1, ?3) FROM {numbers ?2} AS n
	{then} postrider_cursor AS c ON c.shard = ?1 {then} postrider_parked AS p {index PRIMARY} ON p.route = c.route AND p.shard = ?1 AND p.seq = n.value AND p.id IS NOT NULL
	WHERE NOT EXISTS (SELECT 1 FROM {log} WHERE seq = n.value)`

// Contents reads the headers and payloads of messages. It implements admin.ContentReader.
func (a *Admin) Contents(ctx context.Context, items []admin.Item, most int, each func(seq int64, headers map[string]string, payload []byte)) error {
	shard, seqs := items[0].Shard, make([]int64, len(items))
	for i := range items {
		seqs[i] = items[i].Seq
	}
	args := []any{shard, jsonList(slices.Compact(seqs)), most}
	err := a.read(ctx, func(tx *transaction) error {
		return sqltx.EachRow(ctx, tx, logSQL(contentsSQL, shard), args, func(scan func(...any) error) error {
			var seq int64
			var text string
			var payload []byte
			if err := scan(&seq, &text, &payload); err != nil {
				return err
			}
			parsed, _ := headers.Parse(text) // one message with broken headers must not end a search
			each(seq, parsed, payload)
			return nil
		})
	})
	if err != nil {
		return a.db.errorf("read payloads of shard %d: %w", shard, err)
	}
	return nil
}

// recentTopicsLimit is how many of the newest messages of each shard Topics reads.
const recentTopicsLimit = 1000

// Topics returns the topics of recent messages, sorted, each once. shards is the number of shards.
func Topics(ctx context.Context, d *Dialect, db *sql.DB, shards int) (topics []string, err error) {
	seen := map[string]bool{}
	for shard := range shards {
		err := sqltx.EachRow(ctx, d.pool(db), logSQL(recentTopicsSQL, shard), []any{recentTopicsLimit}, func(scan func(...any) error) error {
			var topic string
			var count, newest int64
			if err := scan(&topic, &count, &newest); err != nil {
				return err
			}
			if !seen[topic] {
				seen[topic], topics = true, append(topics, topic)
			}
			return nil
		})
		if err != nil {
			return nil, d.errorf("read the topics of recent messages: %w", err)
		}
	}
	slices.Sort(topics)
	return topics, nil
}
