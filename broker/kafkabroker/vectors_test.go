package kafkabroker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/internal/testkit/vectors/samples"
	"github.com/postrider/postrider/outbox"
)

// What the packages in clients/ must make of Kafka's records.
func TestVectors(t *testing.T) {
	var cases []vectors.Case
	orNull := func(b []byte) any {
		if b == nil {
			return nil
		}
		return vectors.Bytes(b)
	}
	add := func(name, refuse, idHeader string, r *kgo.Record) {
		r.Partition, r.Offset = 3, 42
		headers := [][2]any{}
		for _, h := range r.Headers {
			headers = append(headers, [2]any{h.Key, orNull(h.Value)})
		}
		c := vectors.Case{Name: name, Refuse: refuse, Delivery: map[string]any{
			"topic": r.Topic, "partition": r.Partition, "offset": r.Offset, "key": orNull(r.Key), "value": orNull(r.Value), "headers": headers,
		}}
		if idHeader != "" {
			c.Options = map[string]any{"idHeader": idHeader}
		}
		c.Gives(decode(r, idHeader))
		cases = append(cases, c)
	}
	encode := func(m outbox.Message, tombstones bool) *kgo.Record {
		r, err := (&encoder{left: 1, tombstones: tombstones}).record(&m, "shop")
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	for _, s := range samples.All(t, "kafka") {
		add(s.Name, s.Refuse, "", encode(s.Message, false))
	}
	m := vectors.Order()
	m.Payload = nil
	add("tombstone", "", "", encode(m, true))

	record := func(topic, key string, pairs ...string) *kgo.Record {
		r := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("{}")}
		for i := 0; i < len(pairs); i += 2 {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: pairs[i], Value: []byte(pairs[i+1])})
		}
		return r
	}
	id := m.ID.String()
	add("wrong postrider-id", "", "", record("shop", "1", "postrider-id", "4711"))
	add("wrong postrider-headers", "", "", record("shop", "1", "postrider-id", id, "postrider-headers", "[1]"))
	foreign := record("shop", "\xff\x00", "twice", "first", "twice", "last", "raw", "\xff\x00", "id", id)
	foreign.Headers = append(foreign.Headers, kgo.RecordHeader{Key: "null"})
	add("another program's record: the id follows from topic, partition and offset", "", "", foreign)
	add("Debezium's format", "", "", record("outbox.event.order", "4711", "id", id))
	add("Debezium's format, with an id that is no UUID", "", "", record("outbox.event.order", "4711", "id", "17"))
	add("idHeader with a UUID", "", "id", record("shop", "4711", "id", id))
	add("idHeader with a UUID in quotes", "", "id", record("shop", "4711", "id", `"`+id+`"`))
	add("idHeader with other text", "", "id", record("shop", "4711", "id", "17"))
	add("idHeader is missing", "", "id", record("shop", "4711"))
	vectors.Section(t, "kafka", cases)
}

func TestTheContractsPage(t *testing.T) {
	r, err := (&encoder{left: 1}).record(new(vectors.Order()), "shop")
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{"key": string(r.Key), "value": string(r.Value)}
	for _, h := range r.Headers {
		values[h.Key] = string(h.Value)
	}
	vectors.Page(t, "Kafka", values, foreignIDs)
}
