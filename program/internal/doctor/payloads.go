package doctor

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	recentPayloads = 1000     // how many of the newest messages are read, in all shards together
	payloadStart   = 16 << 10 // how many bytes of each payload are read
	payloadTimeout = 10 * time.Second

	// payloadsSQL works on all databases.
	payloadsSQL = `SELECT seq, topic, content_type, substr(payload, 1, %d) FROM %s ORDER BY seq DESC LIMIT %d`
)

// payloadFault is what is wrong with a payload whose content type says JSON.
type payloadFault struct{ text, mend string }

var (
	notJSON = payloadFault{"a JSON content type, but a payload that is not valid JSON",
		"In the application, encode the payload as JSON before you pass it to the database driver, or set the correct content type."}
	encodedTwice = payloadFault{"JSON that was encoded twice, which makes it a string",
		"In the application, pass JSON text as a text parameter. Drivers encode a json or jsonb parameter a second time."}
)

// badPayloads are the recent messages that have one fault.
type badPayloads struct {
	count   int
	topics  map[string]bool
	example string // SHARD/SEQ
}

// payloadFacts has an entry for each fault that was found.
type payloadFacts map[payloadFault]*badPayloads

// rows is what pgx.Rows and *sql.Rows have in common.
type rows interface {
	Next() bool
	Scan(...any) error
	Err() error
}

func askPostgresPayloads(ctx context.Context, db pgstore.DB, schema pgstore.Schema, shards int) (payloadFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, payloadTimeout)
	defer cancel()
	found := payloadFacts{}
	return found, pgtx.Run(ctx, db, pgtx.Read, pgtx.Patience, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL statement_timeout = '5s'`); err != nil {
			return err
		}
		for shard := range shards {
			r, err := tx.Query(ctx, fmt.Sprintf(payloadsSQL, payloadStart, schema.Log(shard), recentPayloads/shards))
			if err != nil {
				return err
			}
			if err := found.add(shard, r); err != nil { // pgx closes the rows at their end, or at an error
				return err
			}
		}
		return nil
	})
}

func askSQLPayloads(ctx context.Context, db *sql.DB, shards int) (payloadFacts, error) {
	ctx, cancel := context.WithTimeout(ctx, payloadTimeout)
	defer cancel() // it also closes the rows
	found := payloadFacts{}
	for shard := range shards {
		r, err := db.QueryContext(ctx, fmt.Sprintf(payloadsSQL, payloadStart, fmt.Sprint("postrider_log_", shard), max(recentPayloads/shards, 1)))
		if err != nil {
			return nil, err
		}
		if err := found.add(shard, r); err != nil {
			return nil, err
		}
	}
	return found, nil
}

func (found payloadFacts) add(shard int, r rows) error {
	for r.Next() {
		var seq int64
		var topic, contentType string
		var start []byte
		if err := r.Scan(&seq, &topic, &contentType, &start); err != nil {
			return err
		}
		fault, ok := faultOf(contentType, start)
		if !ok {
			continue
		}
		if found[fault] == nil {
			found[fault] = &badPayloads{topics: map[string]bool{}, example: fmt.Sprintf("%d/%d", shard, seq)}
		}
		found[fault].count++
		found[fault].topics[topic] = true
	}
	return r.Err()
}

var jsonType = regexp.MustCompile(`(?i)^[^;/]+/([^;]*\+)?json\s*(;|$)`)

// faultOf looks at the first payloadStart bytes of a payload. An empty payload has no fault: it is a
// message without a body.
func faultOf(contentType string, start []byte) (fault payloadFault, found bool) {
	if len(start) == 0 || !jsonType.MatchString(contentType) {
		return fault, false
	}
	if len(start) == payloadStart {
		if bytes.HasPrefix(start, []byte(`"{\"`)) || bytes.HasPrefix(start, []byte(`"[{\"`)) {
			return encodedTwice, true
		}
		err := json.NewDecoder(bytes.NewReader(start)).Decode(new(json.RawMessage))
		return notJSON, err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF)
	}
	if !json.Valid(start) || !utf8.Valid(start) {
		return notJSON, true
	}
	var text string
	if json.Unmarshal(start, &text) != nil {
		return fault, false
	}
	inner := bytes.TrimSpace([]byte(text))
	return encodedTwice, json.Valid(inner) && (inner[0] == '{' || inner[0] == '[')
}

// checkPayloads warns of recent payloads that a consumer cannot read as their content type says. It
// shows no part of a payload.
func checkPayloads(f *facts) (found []Result) {
	if f.payloads.err != nil {
		return cannotTell(fmt.Errorf("read recent payloads: %w", f.payloads.err))
	}
	for _, fault := range []payloadFault{notJSON, encodedTwice} {
		if bad := f.payloads.is[fault]; bad != nil {
			found = append(found, warning(fmt.Sprintf("found %s with %s (topics: %s). Payloads are sent unchanged, so consumers may fail to parse them.", phrase.Count(bad.count, "recent message"), fault.text, few(slices.Sorted(maps.Keys(bad.topics)))),
				f.run("show "+bad.example, "shows one of these messages"), phrase.Say(fault.mend))...)
		}
	}
	return found
}
