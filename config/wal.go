package config

import (
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/postgres/pgreplication"
)

// minRetained and maxRetained are the limits of the setting wal.max_retained. A server
// always keeps at least one segment of the write-ahead log (16 MiB).
const (
	minRetained = ByteSize(16 << 20)
	maxRetained = ByteSize(1 << 40)
)

// These are the values of Config.Source.
const (
	// SourceAuto streams the write-ahead log if that is possible, and polls otherwise.
	SourceAuto = "auto"
	// SourceWAL streams the write-ahead log. If that is not possible, the relay does not start.
	SourceWAL = "wal"
	// SourcePoll polls the message tables.
	SourcePoll = "poll"
)

func (l *loader) source(v value, d Database) string {
	source := l.choice(v, SourceAuto, SourceAuto, SourceWAL, SourcePoll)
	if source == SourceWAL && d.Kind == SQLite {
		l.bad(v, "SQLite cannot stream", "use auto or poll")
		return SourceAuto
	}
	if source == SourceWAL && d.Kind == MySQL {
		l.bad(v, "streaming works only with PostgreSQL: the relay does not read MySQL's binlog", "use auto or poll")
		return SourceAuto
	}
	return source
}

// wal reads the settings of the section wal. If the relay does not read the write-ahead
// log, they have no effect, and wal only warns. So an operator can switch the log off for a
// while without removing them.
func (l *loader) wal(c *Config) {
	for _, key := range scalars {
		if !strings.HasPrefix(key, "wal.") {
			continue
		}
		v, ok := l.pick(key)
		switch {
		case !ok:
			continue
		case c.Database.Kind == SQLite || c.Database.Kind == MySQL:
			l.bad(v, "works only with PostgreSQL", "remove it")
			continue
		case c.Source == SourcePoll:
			l.odd.add(v.at, v.setting, "has no effect while source is poll", "remove it, or the setting source")
		}
		switch key {
		case "wal.slot":
			c.WAL.Slot = l.slot(v)
		case "wal.publication":
			c.WAL.Publication = l.publication(v)
		case "wal.max_retained":
			c.WAL.MaxRetained = l.bytes(v, defaultMaxRetained, minRetained, maxRetained)
		}
	}
}

func (l *loader) slot(v value) string {
	name := l.str(v, "", "a name such as postrider_shop")
	if name != "" && !pgreplication.IsSlotName(name) {
		l.bad(v, quote(v.shown)+" is not a slot's name", "use 1 to 63 of the characters a-z, 0-9 and _")
		return ""
	}
	return name
}

func (l *loader) publication(v value) string {
	name := l.str(v, "", "a name such as "+DefaultSchema)
	switch {
	case len(name) > maxIdentifier:
		l.bad(v, fmt.Sprintf("is longer than %d bytes, which is PostgreSQL's limit", maxIdentifier), "choose a shorter name")
	case unprintable(name):
		l.bad(v, "has a quotation mark or a control character", "choose a plain name")
	default:
		return name
	}
	return ""
}
