package kafka_test

import (
	"bytes"
	"testing"

	"github.com/postrider/postrider/cloudevents"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// A record is as the Kafka binding of CloudEvents has it. An event without data is no tombstone.
func TestCloudEvents(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	p, err := cloudevents.Publisher(r.publisher(topic), cloudevents.Config{Source: "/shop"})
	if err != nil {
		t.Fatal(err)
	}
	msgs := orders(t, 2)
	msgs[1].Key, msgs[1].Payload = msgs[0].Key, nil
	brokertest.Publish(t, p, msgs...)
	r.once(topic, msgs...)
	for i, record := range r.records(topic) {
		m := msgs[i]
		for name, want := range map[string]string{
			"ce_specversion": "1.0", "ce_id": m.ID.String(), "ce_source": "/shop", "ce_type": m.Type,
			"content-type": "application/json", "ce_datacontenttype": "",
		} {
			if got := header(record, name); got != want {
				t.Errorf("%s is %q, want %q", name, got, want)
			}
		}
		if string(record.Key) != m.Key || record.Value == nil || !bytes.Equal(record.Value, m.Payload) {
			t.Errorf("the key is %q, the value %#v", record.Key, record.Value)
		}
	}
}
