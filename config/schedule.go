package config

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

const cronExample = `"0 3 * * *" for 03:00 each day`

// unquotedCron matches an expression that YAML would take for an alias (*) or a reserved character (@).
var unquotedCron = regexp.MustCompile(`\bcron:\s+([*@])`)

// schedules reads the list of schedules. It leaves out those that repeat an earlier one.
func (l *loader) schedules(list *yaml.Node, setting string) (all []relay.Schedule) {
	byTopic := schedules.OnePerTopic{}
	l.tree.sequence(list, setting, `a list such as [{topic: cleanup, cron: "0 3 * * *"}]`, func(n *yaml.Node, setting string) {
		s := l.schedule(n, setting)
		if s.Topic == "" || s.Cron == "" {
			return // schedule has reported it
		}
		isFirst, err := byTopic.Add(schedules.Definition{Topic: s.Topic, Type: s.Type, Cron: s.Cron, TimeZone: s.TimeZone}, "in line "+strconv.Itoa(n.Line))
		if err != nil { // it quotes values, which may come from secrets
			l.problems.add(l.tree.at(n), setting, "its topic has a different schedule "+byTopic[s.Topic].Origin, schedules.KeepOne)
		}
		if isFirst {
			all = append(all, s)
		}
	})
	return all
}

func (l *loader) schedule(n *yaml.Node, setting string) relay.Schedule {
	s := relay.Schedule{TimeZone: "UTC"}
	var hasTopic, hasCron bool
	l.tree.mapping(n, setting, []field{
		{key: "topic", scalar: func(v value) {
			s.Topic, hasTopic = l.runField(v.needed(), "a topic such as cleanup", outbox.MaxTopic), true
		}},
		{key: "cron", scalar: func(v value) { s.Cron, hasCron = l.cron(v), true }},
		{key: "time_zone", scalar: func(v value) { s.TimeZone = l.timeZone(v) }},
		{key: "type", scalar: func(v value) { s.Type = l.runField(v, "an event type", outbox.MaxType) }},
	})
	if resolve(n).Kind != yaml.MappingNode {
		return s // mapping has reported it
	}
	if !hasTopic {
		l.problems.add(l.tree.at(n), setting, "has no topic", `write "topic: " and the topic that gets its runs`)
	}
	if !hasCron {
		l.problems.add(l.tree.at(n), setting, "has no cron", `write "cron: " and an expression such as `+cronExample)
	}
	return s
}

// runField reads the topic or the type of a schedule's runs. most is its limit in bytes.
func (l *loader) runField(v value, example string, most int) string {
	v.literal = l.in.Generated
	text := l.str(v, "", example)
	if len(text) > most {
		l.bad(v, "has more than "+strconv.Itoa(most)+" bytes", "write a shorter one")
	} else if strings.Contains(text, "*") && !l.in.Generated {
		l.bad(v, "cannot be a pattern", "write "+example)
	}
	return text
}

// cron returns an expression with single spaces, or "" after a mistake.
func (l *loader) cron(v value) string {
	text := l.str(v.needed(), "", cronExample)
	if text == "" {
		return ""
	}
	expression, err := cron.ParseExpression(text)
	if err != nil {
		mend := "write five fields, such as " + cronExample
		if v.shown == v.text || errors.Is(err, cron.ErrAmbiguous) { // the reason may quote the value, and a wrong one may be a secret
			mend = Redact(cmp.Or(errors.Unwrap(err), err).Error())
		}
		l.bad(v, quote(v.shown)+" is not a usable cron expression", mend)
	}
	return expression.Text
}

func (l *loader) timeZone(v value) string {
	const example = "a name of the IANA database, such as Europe/Berlin or UTC"
	name := l.str(v, "UTC", example)
	zone, err := cron.LoadZone(name)
	if err == nil {
		return zone.String()
	}
	if notPlace, ok := errors.AsType[*cron.NotAPlaceError](err); ok {
		l.bad(v, quote(v.shown)+" is not a place", notPlace.Advice)
	} else {
		l.bad(v, quote(v.shown)+" is not a known time zone", "write "+example)
	}
	return name
}
