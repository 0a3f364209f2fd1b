package sqlstore

import (
	"database/sql/driver"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/google/uuid"
)

// Dialect translates this package's statements. They are in the SQL that both databases understand,
// with SQLite's parameters (? or ?1) and with the macros below. Where that is not enough, a statement
// says {sqlite}this{mysql}that{end}.
//
// In an UPDATE on MySQL, an assignment sees the results of those before it. So their order matters.
type Dialect struct {
	name       string // begins each error
	mysql      bool
	translated sync.Map // of *statement, by the text with macros
}

// The two dialects.
var (
	SQLite = &Dialect{name: "sqlitestore"}
	MySQL  = &Dialect{name: "mysqlstore", mysql: true}
)

// SQLiteNow is the time of the database's clock, in microseconds since 1970. It ticks in
// milliseconds, and does not change within a statement.
const SQLiteNow = `(CAST(round(unixepoch('subsec') * 1000) AS INTEGER) * 1000)`

// macros are written as {name} or {name argument}. @ stands for the argument.
var macros = map[string]struct{ sqlite, mysql string }{
	"now":      {SQLiteNow, `timestampdiff(MICROSECOND, TIMESTAMP '1970-01-01 00:00:00', utc_timestamp(6))`},
	"least":    {`min`, `least`},
	"greatest": {`max`, `greatest`},
	"utf8":     {`@`, `CONVERT(@ USING utf8mb4)`},
	"upsert":   {`ON CONFLICT (@) DO UPDATE SET`, `ON DUPLICATE KEY UPDATE`},
	// The times of a timer are DATETIME on MySQL. These convert them to and from microseconds since 1970.
	"micros": {`@`, `timestampdiff(MICROSECOND, TIMESTAMP '1970-01-01 00:00:00', @)`},
	"time":   {`@`, `(TIMESTAMP '1970-01-01 00:00:00' + INTERVAL @ MICROSECOND)`},
	// A join in the order in which it is written.
	"then": {`CROSS JOIN`, `STRAIGHT_JOIN`},
	// MySQL plans by statistics, which are wrong for a table that fills and empties quickly.
	"index": {``, `FORCE INDEX (@)`},
	// For a parameter of the type numbers.
	"in": {`IN (SELECT value FROM json_each(@))`, `IN (@)`},
	// Tables of the elements of a JSON array.
	"numbers": {`json_each(@)`, `JSON_TABLE(CONVERT(@ USING utf8mb4), '$[*]' COLUMNS (key FOR ORDINALITY, value BIGINT PATH '$'))`},
	"texts":   {`json_each(@)`, `JSON_TABLE(CONVERT(@ USING utf8mb4), '$[*]' COLUMNS (value VARBINARY(255) PATH '$'))`},
	// A longer value is cut off, and then still exceeds every key.
	"keys": {`json_each(@)`, `JSON_TABLE(CONVERT(@ USING utf8mb4), '$[*]' COLUMNS (value VARBINARY(1025) PATH '$'))`},
	// The followers of a key, and the other parked messages in its way, as the indexes need them. Without _binary,
	// MariaDB sorts all followers to update the first ones.
	"blocked": {`state = 'blocked'`, `state = _binary'blocked' AND closes = 1`},
	"closing": {`closes AND state <> 'blocked'`, `closes = 1 AND state IN ('pending', 'retrying', 'failed', 'discarded')`},
	// The index for "closing". Left to itself, SQLite may read all parked rows of the shard.
	"by_closing": {`INDEXED BY postrider_parked_closing`, `FORCE INDEX (by_key)`},
}

var (
	choicePattern    = regexp.MustCompile(`(?s)\{sqlite\}(.*?)\{mysql\}(.*?)\{end\}`)
	macroPattern     = regexp.MustCompile(`\{\w+( [^}]+)?\}`)
	keyPattern       = regexp.MustCompile(`([\s(])key\b`) // a reserved word of MySQL
	parameterPattern = regexp.MustCompile(`\?\d*`)
)

// statement is a translated statement.
type statement struct {
	parts     []string // the text between the parameters; for SQLite all of it
	arguments []int    // which argument follows each part but the last
}

func (d *Dialect) translate(text string) *statement {
	if known, ok := d.translated.Load(text); ok {
		return known.(*statement)
	}
	pick := func(sqlite, mysql string) string {
		if d.mysql {
			return mysql
		}
		return sqlite
	}
	plain := macroPattern.ReplaceAllStringFunc(choicePattern.ReplaceAllString(text, pick("$1", "$2")), func(call string) string {
		name, argument, _ := strings.Cut(strings.Trim(call, "{}"), " ")
		macro, ok := macros[name]
		if !ok {
			return call // the database reports it
		}
		return strings.ReplaceAll(pick(macro.sqlite, macro.mysql), "@", argument)
	})
	s := &statement{parts: []string{plain}}
	if d.mysql {
		s.parts = parameterPattern.Split(keyPattern.ReplaceAllString(plain, "$1`key`"), -1)
		for i, parameter := range parameterPattern.FindAllString(plain, -1) {
			if n, err := strconv.Atoi(parameter[1:]); err == nil {
				i = n - 1
			}
			s.arguments = append(s.arguments, i)
		}
	}
	d.translated.Store(text, s)
	return s
}

// bind returns a statement and its arguments as the driver needs them.
func (d *Dialect) bind(text string, args []any) (string, []any) {
	s := d.translate(text)
	if !d.mysql {
		return s.parts[0], args
	}
	var b strings.Builder
	bound := make([]any, 0, len(s.arguments))
	for i, n := range s.arguments {
		b.WriteString(s.parts[i])
		arg := args[n]
		switch v := arg.(type) {
		case numbers:
			b.WriteString(strings.Trim(jsonList(v), "[]"))
			continue
		case string:
			arg = []byte(v) // as the columns are; a collation would ignore case and trailing blanks
		}
		b.WriteByte('?')
		bound = append(bound, arg)
	}
	b.WriteString(s.parts[len(s.arguments)])
	return b.String(), bound
}

func (d *Dialect) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", d.name, fmt.Errorf(format, args...))
}

// numbers is the parameter of the macro "in".
type numbers []int64

// Value implements driver.Valuer.
func (n numbers) Value() (driver.Value, error) { return jsonList(n), nil }

// jsonList returns a list as JSON. An empty one is null, which also is a valid list for IN.
func jsonList[T int64 | string | uuid.UUID | renewal](list []T) string {
	if len(list) == 0 {
		return "null"
	}
	text, _ := json.Marshal(list) // these types cannot fail
	return string(text)
}
