package wire_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// carriers are brokers that carry everything, and one that is as choosy as can be.
var carriers = map[string]wire.Carrier{
	"everything": {},
	"letters":    {Name: letters, Text: letters},
}

func letters(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return (r < 'a' || r > 'z') && r != '-' && (r < '0' || r > '9') })
}

func TestMessagesArriveAsTheyWere(t *testing.T) {
	text := rapid.OneOf(rapid.String(), rapid.StringMatching(`[a-z-]{0,9}`), rapid.SampledFrom([]string{
		wire.ID, wire.Headers, wire.Key + "-base64", wire.Type, "traceparent", "\x00", "a\r\nb", " a ",
	}))
	for name, carrier := range carriers {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			m := outbox.Message{
				ID: uuid.New(), Topic: text.Draw(t, "topic"), Key: text.Draw(t, "key"), Type: text.Draw(t, "type"), ContentType: text.Draw(t, "content type"),
				Payload: rapid.SliceOf(rapid.Byte()).Draw(t, "payload"), Headers: rapid.MapOf(text, text).Draw(t, "headers"),
			}
			values, err := carrier.Encode(nil, &m)
			if err != nil {
				t.Fatal(err)
			}
			carried := map[string]string{}
			for _, v := range values {
				if _, twice := carried[v.Name]; twice {
					t.Fatalf("%s is there twice: %q", v.Name, values)
				}
				if carrier.Text != nil && v.Name != wire.Headers && !strings.HasSuffix(v.Name, "-base64") && !carrier.Text(v.Value) {
					t.Fatalf("%q does not arrive as it is", v)
				}
				carried[v.Name] = v.Value
			}
			got, err := wire.Decode(m.Payload, carried)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(m, got, cmpopts.EquateEmpty()); diff != "" {
				t.Fatalf("values %q (-want +got):\n%s", values, diff)
			}
		}))
	}
}

// Other programs need the attributes of an event, also if the headers go into one value.
func TestCloudEventsStayReadable(t *testing.T) {
	m := outbox.Message{Headers: map[string]string{"ce_id": "1", "ce-type": "a", "cloudEvents_source": "/b", wire.ID: "does not fit"}}
	values, err := wire.Carrier{}.Encode(nil, &m)
	for _, want := range []wire.Value{{Name: "ce_id", Value: "1"}, {Name: "ce-type", Value: "a"}, {Name: "cloudEvents_source", Value: "/b"}} {
		if !slices.Contains(values, want) {
			t.Errorf("%v is not in %v (%v)", want, values, err)
		}
	}
}

// Other programs get an attribute encoded, and keep the other headers. Our consumers get all unchanged.
func TestEncodedAttributes(t *testing.T) {
	m := outbox.Message{Headers: map[string]string{"ce-specversion": "1.0", "ce-id": uuid.Nil.String(), "ce-tenant": "süd", "region": "süd"}}
	values, err := wire.Carrier{Percent: true}.Encode(nil, &m)
	sent := map[string]string{}
	for _, v := range values {
		sent[v.Name] = v.Value
	}
	got, _ := wire.Decode(nil, sent)
	if err != nil || sent["ce-tenant"] != "s%C3%BCd" || sent["region"] != "süd" || !cmp.Equal(got.Headers, m.Headers) {
		t.Errorf("%v: sent %v, decoded %v", err, sent, got.Headers)
	}
}

func TestMessagesOfOthers(t *testing.T) {
	m, err := wire.Decode([]byte("x"), map[string]string{"a": "b", "raw": "\xff", "content-type": "text/plain"})
	want := outbox.Message{Payload: []byte("x"), ContentType: "text/plain", Headers: map[string]string{"a": "b", "raw": "/w=="}}
	if diff := cmp.Diff(want, m); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestUndecodable(t *testing.T) {
	for name, values := range map[string]map[string]string{
		wire.ID:              {wire.ID: "no id at all"},
		wire.Key + "-base64": {wire.Key + "-base64": "?"},
		wire.Headers:         {wire.Headers: "[]"},
	} {
		if _, err := wire.Decode(nil, values); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%q: %v", values, err)
		}
	}
}

func TestHeadersThatAreNotText(t *testing.T) {
	if _, err := carriers["letters"].Encode(nil, &outbox.Message{Headers: map[string]string{"a": "\xff"}}); err == nil {
		t.Error("it was taken")
	}
}

func TestALongHeaderMakesNoLongError(t *testing.T) {
	m := outbox.Message{Headers: map[string]string{"bad" + strings.Repeat("\xff", 2<<20): "x"}}
	if _, err := carriers["letters"].Encode(nil, &m); err == nil || len(err.Error()) > 1000 || !strings.Contains(err.Error(), `header "bad`) {
		t.Errorf("%.1000v", err)
	}
}
