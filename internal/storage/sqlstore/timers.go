package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage/timers"
)

const (
	// timerColumns are what scanTimer reads, from a table named t.
	timerColumns = `t.message_key, t.topic, t.type, t.id, t.content_type, {micros t.due}, {micros t.latest}, {micros t.expires}, {micros t.created_at},
	{sqlite}t.arrival, length(t.payload), octet_length(t.headers){mysql}{micros t.created_at}, t.payload_size, t.headers_size{end},
	CASE WHEN t.retry_at IS NULL THEN '' ELSE coalesce(t.error, 'unknown') END`

	timersByDue = ` FROM postrider_timer AS t {index by_due}`
	// inDueOrder is the order of position, and of that index where retry_at is NULL. With retry_at in it,
	// MySQL would sort.
	inDueOrder = ` ORDER BY t.due, {sqlite}t.arrival{mysql}t.created_at, t.message_key, t.topic, t.type{end}`

	// namedTimers are the timers whose names are in ?1, the result of namesJSON. Only MySQL needs it. With
	// IN, the server might scan, and so lock other rows.
	namedTimers = ` FROM JSON_TABLE({utf8 ?1}, '$[*]' COLUMNS (name_key VARBINARY(2050) PATH '$[0]',
		name_topic VARBINARY(512) PATH '$[1]', name_type VARBINARY(512) PATH '$[2]')) AS j
	STRAIGHT_JOIN postrider_timer AS t FORCE INDEX (PRIMARY)
	ON t.message_key = unhex(j.name_key) AND t.topic = unhex(j.name_topic) AND t.type = unhex(j.name_type)`

	whereTimer      = ` WHERE message_key = ?1 AND topic = ?2 AND type = ?3`
	deleteTimersSQL = `{sqlite}DELETE FROM postrider_timer WHERE arrival {in ?1}{mysql}DELETE t` + namedTimers + `{end}`
)

// timerRow is a timer without its payload and headers.
type timerRow struct {
	timers.Timer
	at    position
	bytes int // of the payload and the headers

	// On MySQL, locking a small timer also reads these. They are nil otherwise.
	payload, headers []byte
}

// position is a timer's place in the order of firing.
type position struct {
	due       int64 // in microseconds since 1970
	scheduled int64 // the arrival on SQLite, and the time of scheduling on MySQL
	name      timers.Name
}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.due, q.due), cmp.Compare(p.scheduled, q.scheduled),
		strings.Compare(p.name.Key, q.name.Key), strings.Compare(p.name.Topic, q.name.Topic), strings.Compare(p.name.Type, q.name.Type))
}

// firstPosition is before all timers.
var firstPosition = position{due: time.Time{}.UnixMicro()}

// scanTimer reads timerColumns.
func scanTimer(scan func(...any) error, t *timerRow) error {
	var id []byte
	var due, latest, expires, created, scheduled sql.NullInt64
	var headersSize int
	err := scan(&t.Key, &t.Topic, &t.Type, &id, &t.ContentType, &due, &latest, &expires, &created, &scheduled, &t.Size, &headersSize, &t.Error)
	copy(t.ID[:], id)
	t.NotBefore, t.Latest, t.Expires, t.CreatedAt = fromMicros(due), fromMicros(latest), fromMicros(expires), fromMicros(created)
	t.at, t.bytes = position{due.Int64, scheduled.Int64, t.Name()}, t.Size+headersSize
	return err
}

// scanTimerContent reads timerColumns, the payload and the headers.
func scanTimerContent(scan func(...any) error, t *timerRow) error {
	return scanTimer(func(into ...any) error { return scan(append(into, &t.payload, &t.headers)...) }, t)
}

// upToBytes returns the timers up to the one that reaches the limit.
func upToBytes(list []timerRow, limit int) []timerRow {
	for i := range list {
		if limit -= list[i].bytes; limit <= 0 {
			return list[:i+1]
		}
	}
	return list
}

// namesJSON returns the parameter of namedTimers. It is hexadecimal, so that any bytes fit.
func namesJSON(list []timerRow) string {
	names := make([][3]string, len(list))
	for i := range list {
		t := &list[i]
		names[i] = [3]string{hex.EncodeToString([]byte(t.Key)), hex.EncodeToString([]byte(t.Topic)), hex.EncodeToString([]byte(t.Type))}
	}
	text, _ := json.Marshal(names) // strings cannot fail
	return string(text)
}

// arrivals identifies timers on SQLite, until the transaction ends.
func arrivals(list []timerRow) numbers {
	all := make(numbers, len(list))
	for i := range list {
		all[i] = list[i].at.scheduled
	}
	return all
}

// deleteTimers deletes timers that tx has read and locked.
func deleteTimers(ctx context.Context, tx *transaction, list []timerRow) error {
	if len(list) == 0 {
		return nil
	}
	var which any = arrivals(list)
	if tx.mysql {
		which = namesJSON(list)
	}
	result, err := tx.ExecContext(ctx, deleteTimersSQL, which)
	if err != nil {
		return err
	}
	deleted, err := result.RowsAffected()
	if err == nil && deleted != int64(len(list)) {
		return fmt.Errorf("only %d of %d timers could be deleted, so all stay: look for triggers on postrider_timer", deleted, len(list))
	}
	return err
}

// timerError wraps an error of the database. A missing privilege becomes timers.ErrDenied.
func timerError(database Database, action string, err error) error {
	if database.Denied(err) {
		err = fmt.Errorf("%w: %w", timers.ErrDenied, err)
	}
	return database.Dialect().errorf("%s: %w", action, err)
}
