package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/relay"
)

func loadConsumers(list, retention string) (*Config, error) {
	return Load(Input{Environ: []string{"URL=postgres://me:s3cret@h/billing"}, ReadFile: files(map[string]string{
		DefaultFile: "routes:\n- name: r\n  topics: [a, a.b]\n  to: sqs://q\n  consumers: " + list + "\n  inbox_retention: " + retention,
		"url.txt":   "rediss://:s3cret@h/0\n",
	})})
}

func TestConsumersOfARoute(t *testing.T) {
	c, err := loadConsumers(`[{name: billing, inbox: "${URL}", inbox_schema: events}, {name: mail, inbox_file: url.txt, inbox_retention: keep, topics: [a.*], ignore: [b, ""], since: 2026-11-30}]`, "720h")
	if err != nil {
		t.Fatal(err)
	}
	want := []Consumer{
		{Name: "billing", Inbox: NewSecret("postgres://me:s3cret@h/billing"), InboxSchema: "events", InboxRetention: 720 * time.Hour, Topics: []string{"**"}},
		{Name: "mail", Inbox: NewSecret("rediss://:s3cret@h/0"), InboxFile: "url.txt", InboxRetention: relay.Keep, Topics: []string{"a.*"}, Ignore: []string{"b", ""}, Since: time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC)},
	}
	if got := c.Routes[0].Consumers; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if printed := fmt.Sprintf("%v %+v %#v", c, c, c); strings.Contains(printed, "s3cret") {
		t.Errorf("the password is in %s", printed)
	}
}

func TestMistakesInConsumers(t *testing.T) {
	for list, want := range map[string]string{
		"billing":               "must be a list",
		"[billing]":             "must be a mapping",
		"[{inbox: 'sqlite:a'}]": "has no name",
		"[{name: a}]":           "has no inbox",
		"[{name: a, inbox: 'sqlite:a'}, {name: a, inbox: 'sqlite:b'}]": "another consumer",
		"[{name: a, inbox: 'sqlite:a', inbox_file: url.txt}]":          "keep one of the two",
		"[{name: a, inbox_file: none.txt}]":                            "name a file that can be read",
		"[{name: a, inbox: 'oracle://me:s3cret@h/d'}]":                 "dynamodb://TABLE",
		"[{name: a, inbox: 'postgres://me:s3cret/@h/d'}]":              "or inbox_file",
		"[{name: a, inbox: 'sqlite:a', inbox_schema: s}]":              "only for an inbox in PostgreSQL",
		"[{name: a, inbox: 'sqlite:a', topics: ['a.#']}]":              "another system's pattern",
		"[{name: a, inbox: 'sqlite:a', topics: [b.*]}]":                "not among the topics of the route",
		"[{name: a, inbox: 'sqlite:a', ignore: ['*']}]":                "list each type",
		"[{name: a, inbox: 'sqlite:a', since: 2h}]":                    "is not a time",
		"[{name: a, inbox: 'sqlite:a'}]":                               "has no inbox_retention",
	} {
		_, err := loadConsumers(list, "0s")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), ":5:") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: want %q in line 5: %v", list, want, err)
		}
	}
}

func TestTheInboxThatForgetsFirstLimitsItsRoute(t *testing.T) {
	for route, want := range map[string]time.Duration{"keep": time.Hour, "2h": time.Hour, "5m": 5 * time.Minute} {
		c, err := loadConsumers(`[{name: a, inbox: "${URL}", inbox_retention: 1h}, {name: b, inbox: "${URL}"}]`, route)
		if err != nil || c.Routes[0].InboxRetention != want {
			t.Errorf("%s: %+v, %v", route, c, err)
		}
	}
}
