package coverage

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// keysFixture has parked messages of the topics mail and sms that close their keys. It records its calls.
type keysFixture struct {
	overtaken []string
	failing   string // the name of a call
	calls     []string
}

func (k *keysFixture) call(name string) error {
	k.calls = append(k.calls, name)
	if name == k.failing {
		return errFixture
	}
	return nil
}

func (k *keysFixture) OvertakenTopics(context.Context) ([]string, error) {
	return k.overtaken, k.call("overtaken")
}

func (k *keysFixture) ClosingTopics(context.Context) ([]string, error) {
	return []string{"mail", "sms"}, k.call("closing")
}

func (k *keysFixture) Rejoin(context.Context) error                 { return k.call("rejoin") }
func (k *keysFixture) Recall(_ context.Context, topic string) error { return k.call("recall " + topic) }

// requestOf is the request of a relay whose topics are the only ordered ones.
func requestOf(topics ...string) *Request {
	return &Request{Subscriber: subscriberOf(topics...), Ordered: topics}
}

func TestKeysAreArrangedForANewLease(t *testing.T) {
	wide := &Cursor{Topics: []string{"mail", "sms"}}
	narrowed := newLostTopicFixture(t).cursor("old")
	holding := requestOf("mail")
	holding.KeepsKeys = true
	for name, test := range map[string]struct {
		cursor    *Cursor
		request   *Request
		overtaken []string
		want      string
	}{
		"no request":                 {wide, nil, []string{"sms"}, ""},
		"nothing has changed":        {wide, requestOf("mail", "sms"), nil, "overtaken"},
		"a topic is being removed":   {wide, requestOf("mail"), []string{"sms"}, "overtaken, closing, recall sms"},
		"a topic was removed":        {narrowed, requestOf("mail"), nil, "overtaken, closing, recall sms"},
		"a removed topic keeps keys": {wide, holding, nil, "overtaken"},
		"a removal is rolled back":   {wide, requestOf("mail", "sms"), []string{"push", "sms"}, "overtaken, rejoin"},
	} {
		keys := &keysFixture{overtaken: test.overtaken}
		rejoined, err := test.cursor.ArrangeKeys(t.Context(), test.request, keys)
		got := strings.Join(keys.calls, ", ")
		if err != nil || got != test.want || rejoined != strings.Contains(test.want, "rejoin") {
			t.Errorf("%s: %q, want %q; rejoined: %t, error: %v", name, got, test.want, rejoined, err)
		}
	}
}

func TestArrangingKeysFailsWithTheStore(t *testing.T) {
	c := &Cursor{Topics: []string{"mail", "sms"}}
	for _, failing := range []string{"overtaken", "rejoin", "closing", "recall sms"} {
		keys := &keysFixture{overtaken: []string{"mail"}, failing: failing}
		if _, err := c.ArrangeKeys(t.Context(), requestOf("mail"), keys); !errors.Is(err, errFixture) {
			t.Errorf("%s fails: %v", failing, err)
		}
	}
}
