package coverage

import (
	"strings"
	"testing"
	"time"
)

func TestWhichTopicsBlockKeys(t *testing.T) {
	configs := map[string][]string{"wide": {"mail", "sms"}, "narrow": {"mail"}}
	for name, test := range map[string]struct {
		started string // in this order
		live    Live
		want    string
	}{
		"removed":                     {"wide narrow", Live{"narrow": true}, "mail"},
		"its last relay still runs":   {"wide narrow", Live{"narrow": true, "wide": true}, "mail sms"},
		"its last relay has yielded":  {"wide narrow", Live{"narrow": true, "wide": false}, "mail sms"},
		"a relay has no heartbeat":    {"wide narrow", Live{"narrow": true, "silent": true}, "mail sms"},
		"a relay of other routes":     {"wide narrow", Live{"narrow": true, "other": false}, "mail"},
		"the roster cannot be read":   {"wide narrow", nil, "mail sms"},
		"added, and its relay is out": {"narrow wide", Live{"narrow": true}, "mail sms"},
		"an addition is rolled back":  {"narrow wide narrow", Live{"narrow": true}, "mail"},
		"a removal is rolled back":    {"wide narrow wide", Live{"narrow": true}, "mail sms"},
	} {
		c := &Cursor{Now: time.Now().UnixMicro()}
		subscriber := func(owner string) Subscriber {
			return Subscriber{Owner: owner, Topics: configs[owner], Lease: time.Minute}
		}
		for owner := range strings.FieldsSeq(test.started) {
			c.Subscribe(subscriber(owner), 0)
			c.Announce(subscriber(owner))
		}
		for owner := range configs { // heartbeats do not change which is the latest
			c.Subscribe(subscriber(owner), 0)
		}
		if got := strings.Join(c.Ordered(test.live), " "); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}
