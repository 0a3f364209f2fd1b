package config

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/relay"
)

// Consumer is a consumer of a route whose inbox Postrider may read.
type Consumer struct {
	// Name is the name that the consumer gives to its inbox.
	Name string
	// Inbox is the URL of the inbox.
	Inbox Secret
	// InboxFile is the file that the URL came from. It is empty if there is none.
	InboxFile string
	// InboxSchema is the inbox's schema on PostgreSQL. Empty means DefaultSchema.
	InboxSchema string
	// InboxRetention is how long the inbox remembers a message. The default is that of the route.
	InboxRetention time.Duration
	// Topics are the patterns of the topics that the consumer subscribes to. The default is "**".
	Topics []string
	// Ignore are the event types that the consumer ignores, and therefore does not record.
	Ignore []string
	// Since is when the consumer started. It need not handle messages that were enqueued earlier.
	Since time.Time
}

const inboxForms = "postgres://user@host:5432/name, mysql://user@host:3306/name, sqlite:PATH, redis://host:6379/0 or dynamodb://TABLE"

// otherInbox matches the URLs of inboxes that are in no SQL database.
var otherInbox = regexp.MustCompile(`^(?i)(rediss?|dynamodb)://`)

// consumers reads the consumers of a route. Call it when the route's other settings are known.
func (l *loader) consumers(n *yaml.Node, setting string, rt *Route) {
	l.tree.sequence(n, setting, `a list such as [{name: billing, inbox: "${BILLING_URL}"}]`, func(n *yaml.Node, setting string) {
		rt.Consumers = append(rt.Consumers, l.consumer(n, setting, rt))
	})
	for _, c := range rt.Consumers { // a replay must be safe for the inbox that forgets first
		if c.InboxRetention != relay.Keep && (rt.InboxRetention == relay.Keep || c.InboxRetention < rt.InboxRetention) {
			rt.InboxRetention = c.InboxRetention
		}
	}
}

func (l *loader) consumer(n *yaml.Node, setting string, rt *Route) Consumer {
	f, c := l.tree, Consumer{InboxRetention: rt.InboxRetention}
	var named bool
	var inboxes int
	var kind string
	var schema value
	f.mapping(n, setting, []field{
		{key: "name", scalar: func(v value) {
			c.Name, named = l.str(v.needed(), "", "the name that the consumer gives to its inbox"), true
			if c.Name != "" && slices.ContainsFunc(rt.Consumers, func(other Consumer) bool { return other.Name == c.Name }) {
				l.bad(v, quote(v.shown)+" is the name of another consumer of this route", "name each consumer once")
			}
		}},
		{key: "inbox", scalar: func(v value) {
			inboxes++
			if text := l.str(v.needed(), "", inboxForms); text != "" {
				c.Inbox, kind = l.inbox(v, text)
			}
		}},
		{key: "inbox_file", scalar: func(v value) {
			inboxes++
			if c.InboxFile = l.str(v.needed(), "", "the path of a file that holds the URL"); c.InboxFile == "" {
				return
			}
			if text, ok := l.secretFile(v, c.InboxFile, "URL"); ok {
				c.Inbox, kind = l.inbox(v, clean.Trim(text))
			}
		}},
		{key: "inbox_schema", scalar: func(v value) { c.InboxSchema, schema = l.schema(v, Database{}), v }},
		{key: "inbox_retention", scalar: func(v value) {
			if c.InboxRetention = relay.Keep; !strings.EqualFold(v.text, keepForever) {
				c.InboxRetention = l.duration(v, relay.Keep, time.Minute, maxRetention)
			}
		}},
		{key: "topics", node: func(n *yaml.Node, setting string) {
			f.sequence(n, setting, `a list such as [orders, "billing.*"]`, func(n *yaml.Node, setting string) {
				v := f.scalar(n, setting)
				topic := l.topic(v)
				if topic != "" && topics.Outside(topic, rt.Topics) {
					l.bad(v, quote(v.shown)+" is not among the topics of the route", "correct it, or remove it")
				}
				c.Topics = append(c.Topics, topic)
			})
		}},
		{key: "ignore", node: func(n *yaml.Node, setting string) {
			f.sequence(n, setting, "a list such as [order.refunded]", func(n *yaml.Node, setting string) {
				c.Ignore = append(c.Ignore, l.eventType(f.scalar(n, setting)))
			})
		}},
		{key: "since", scalar: func(v value) { c.Since = l.moment(v) }},
	})
	if c.Topics == nil {
		c.Topics = []string{"**"}
	}
	if resolve(n).Kind != yaml.MappingNode {
		return c // mapping has reported it
	}
	if !named {
		l.problems.add(f.at(n), setting, "has no name", "write \"name: \" and the name that the consumer gives to its inbox")
	}
	if inboxes == 0 {
		l.problems.add(f.at(n), setting, "has no inbox", "write \"inbox: \" and one of "+inboxForms)
	} else if inboxes > 1 {
		l.problems.add(f.at(n), setting, "has both inbox and inbox_file", "keep one of the two")
	}
	if c.InboxSchema != "" && !c.Inbox.IsZero() && kind != Postgres {
		l.bad(schema, "is only for an inbox in PostgreSQL", "remove it")
	}
	if c.InboxRetention == time.Nanosecond { // this stands for 0s
		l.problems.add(f.at(n), setting, "has no inbox_retention, and that of its route is 0s", "write how long this inbox remembers a message, such as \"inbox_retention: 720h\", or keep")
	}
	return c
}

// eventType reads one type. An empty one stands for messages without a type.
func (l *loader) eventType(v value) string {
	if v.tag == "!!str" && v.exact == "" {
		return ""
	}
	eventType := l.str(v, "", "an event type")
	if strings.Contains(eventType, "*") {
		l.bad(v, "cannot be a pattern", "list each type that the consumer has no function for")
	}
	return eventType
}

// inbox checks the URL of an inbox. kind is that of a Database, or empty. After a mistake the URL is empty.
func (l *loader) inbox(v value, text string) (url Secret, kind string) {
	if otherInbox.MatchString(text) {
		return NewSecret(text), ""
	}
	d, what, mend := parseDatabase(text)
	if what != "" {
		l.bad(v, what, strings.NewReplacer(databaseForms, inboxForms, "--db-file", "inbox_file").Replace(mend))
		return Secret{}, ""
	}
	return NewSecret(text), d.Kind
}

// moment reads an absolute time.
func (l *loader) moment(v value) time.Time {
	const example = "2026-11-30 or 2026-11-30T16:00:00Z"
	if !l.usable(v, "a time", example, "!!str", "!!timestamp") {
		return time.Time{}
	}
	if t, ok := syntax.ParseTime(v.text); ok {
		return t.UTC()
	}
	l.bad(v, quote(v.shown)+" is not a time", "write "+example)
	return time.Time{}
}
