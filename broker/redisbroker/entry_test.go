package redisbroker

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/postrider/postrider/outbox"
)

// fields makes of what is added what a consumer is given.
func fields(t interface{ Fatalf(string, ...any) }, values []any) map[string]any {
	all := map[string]any{}
	for i := 0; i < len(values); i += 2 {
		name := values[i].(string)
		if _, twice := all[name]; twice {
			t.Fatalf("field %q is there twice: %q", name, values)
		}
		switch v := values[i+1].(type) {
		case string:
			all[name] = v
		case []byte:
			all[name] = string(v)
		}
	}
	return all
}

func TestMessagesArriveAsTheyWere(t *testing.T) {
	text := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{FieldPayload, fieldError, fieldDeliveries, "postrider-id", "traceparent", ""}))
	rapid.Check(t, func(t *rapid.T) {
		m := outbox.Message{
			ID: uuid.New(), Topic: "x" + text.Draw(t, "topic"), Key: text.Draw(t, "key"), Type: text.Draw(t, "type"), ContentType: text.Draw(t, "content type"),
			Payload: rapid.SliceOf(rapid.Byte()).Draw(t, "payload"), Headers: rapid.MapOfN(text, text, 1, 5).Draw(t, "headers"),
		}
		values, err := encode(&m)
		if err != nil {
			t.Fatalf("%v", err)
		}
		entry := fields(t, values)
		// As a dead letter has that is added to the stream again.
		entry[fieldError], entry[fieldSource], entry[fieldDeliveries] = "alas", "orders", "5"
		got, err := decode("orders", "1-0", entry)
		if err != nil {
			t.Fatalf("%v", err)
		}
		if len(m.Payload) == 0 {
			m.Payload = []byte{}
		}
		if diff := cmp.Diff(m, got); diff != "" {
			t.Fatalf("fields %q (-want +got):\n%s", entry, diff)
		}
	})
}

func TestEntriesOfOthers(t *testing.T) {
	one, err := decode("orders", "1-0", map[string]any{"a": "b", "payload": "p"})
	if err != nil {
		t.Fatal(err)
	}
	want := outbox.Message{ID: one.ID, Topic: "orders", Payload: []byte("p"), Headers: map[string]string{"a": "b"}}
	if diff := cmp.Diff(want, one); diff != "" {
		t.Error(diff)
	}
	again, _ := decode("orders", "1-0", map[string]any{"a": "b"})
	other, _ := decode("orders", "1-1", map[string]any{"a": "b"})
	elsewhere, _ := decode("bills", "1-0", map[string]any{"a": "b"})
	if one.ID == uuid.Nil || again.ID != one.ID || other.ID == one.ID || elsewhere.ID == one.ID {
		t.Errorf("ids %v, %v, %v, %v", one.ID, again.ID, other.ID, elsewhere.ID)
	}
	if want := uuid.MustParse("6c58c26b-a596-5f81-94e3-0e637389880f"); one.ID != want {
		t.Errorf("the id of an entry has changed to %v", one.ID) // or messages are handled twice
	}
}

func TestUndecodable(t *testing.T) {
	if _, err := decode("orders", "1-0", map[string]any{"postrider-id": "no id at all"}); err == nil {
		t.Error("it was decoded")
	}
}
