package sqlstore

import (
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage/errortext"
)

// queries are the statements that read or write the message table of one shard.
type queries struct {
	readNew, readRange, readParked string
	whereIs, park, fillCopy        string
}

const (
	messageColumns = `seq, id, topic, key, type, payload, content_type, headers, not_before, expires, {least}(created_at, {now}), {now}`

	// readNewSQL reads new messages. ?1 is the highest number read so far, ?2 how many rows to
	// read.
	readNewSQL = `SELECT ` + messageColumns + ` FROM {log} WHERE seq > ?1 ORDER BY seq LIMIT ?2`

	// readRangeSQL reads the messages from number ?1 to ?2. ?3 is how many rows to read.
	readRangeSQL = `SELECT ` + messageColumns + ` FROM {log} WHERE seq BETWEEN ?1 AND ?2 ORDER BY seq LIMIT ?3`

	// readParkedSQL reads parked messages. ?1 is a JSON array of arrival numbers. If a row has no
	// copy of its message, the message comes from the message table.
	readParkedSQL = `SELECT p.seq, coalesce(p.id, l.id), coalesce(p.topic, l.topic), p.key, coalesce(p.type, l.type),
	coalesce(p.payload, l.payload), coalesce(p.content_type, l.content_type), coalesce(p.headers, l.headers),
	coalesce(p.not_before, l.not_before), coalesce(p.expires, l.expires), {least}(coalesce(p.created_at, l.created_at), {now}), {now},
	p.attempts, p.id IS NULL AND l.seq IS NULL, p.state, p.closes, p.replay, coalesce({greatest}(p.due, p.changed_at), {now}), p.arrival,
	` + errortext.RowSQL + `
	FROM {numbers ?1} AS j {then} postrider_parked AS p {index by_arrival} ON p.arrival = j.value
	LEFT JOIN {log} AS l {index PRIMARY} ON p.id IS NULL AND l.seq = p.seq
	ORDER BY j.key`

	// parkFromLogSQL parks a message from the message table. The row gets a copy of it. The parameters
	// are those of parkAgainSQL.
	parkFromLogSQL = `INSERT INTO postrider_parked (route, shard, seq, key, state, closes, due, attempts, error, changed_at,
		id, topic, type, payload, content_type, headers, not_before, expires, created_at, error_class, history, ` + factColumns + `)
	SELECT ?1, ?2, seq, key, ?4, ?8, CASE WHEN ?4 IN ('retrying', 'pending') THEN {now} + ?5 WHEN ?4 = 'scheduled' THEN coalesce(not_before, 0) END, ?6, ?7, {now},
		id, topic, type, payload, content_type, headers, not_before, expires, created_at, ?9, CASE ?9 WHEN '' THEN '[]' ELSE json_array(` + attemptSQL + `) END,
		` + factValues + `
	FROM {log} WHERE seq = ?3`

	// whereIsSQL returns inParked, inLog or 0. ?1 route, ?2 shard, ?3 number.
	whereIsSQL      = `SELECT coalesce((SELECT 2 FROM postrider_parked` + oneParkedSQL + `), (SELECT 1 FROM {log} WHERE seq = ?3), 0)`
	inLog, inParked = 1, 2

	// fillCopySQL adds a copy of the message to a parked row that has only the number. ?1 route,
	// ?2 shard, ?3 number.
	fillCopySQL = `UPDATE postrider_parked AS p {sqlite}SET id = l.id, topic = l.topic, type = l.type, payload = l.payload,
		content_type = l.content_type, headers = l.headers, not_before = l.not_before, expires = l.expires, created_at = l.created_at FROM {log} AS l
	{mysql}STRAIGHT_JOIN {log} AS l SET p.id = l.id, p.topic = l.topic, p.type = l.type, p.payload = l.payload,
		p.content_type = l.content_type, p.headers = l.headers, p.not_before = l.not_before, p.expires = l.expires, p.created_at = l.created_at
	{end}WHERE route = ?1 AND shard = ?2 AND p.seq = ?3 AND p.id IS NULL AND l.seq = ?3`
)

func queriesOf(shard int) queries {
	return queries{
		readNew:    logSQL(readNewSQL, shard),
		readRange:  logSQL(readRangeSQL, shard),
		readParked: logSQL(readParkedSQL, shard),
		whereIs:    logSQL(whereIsSQL, shard),
		park:       logSQL(parkFromLogSQL, shard),
		fillCopy:   logSQL(fillCopySQL, shard),
	}
}

// logTable returns the name of the table with a shard's messages.
func logTable(shard int) string { return "postrider_log_" + strconv.Itoa(shard) }

// logSQL fills in {log} and {shard}.
func logSQL(statement string, shard int) string {
	return strings.ReplaceAll(strings.ReplaceAll(statement, "{log}", logTable(shard)), "{shard}", strconv.Itoa(shard))
}
