package kafka_test

import (
	"testing"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// Only a message with a key and without a payload becomes a tombstone, also with fencing.
func TestTombstones(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic := r.topic(1, nil)
	p := open(t, "kafka://"+r.Seeds()[0]+"/"+topic+"?tombstones=true&transactional_id="+r.name)
	lease, end := p.Fence("orders", 0)
	defer end()
	msgs := orders(t, 5)
	msgs[4].Key, msgs[4].Payload, msgs[4].Headers = "k", nil, map[string]string{"ExtendedPayloadSize": "9"} // an event with dataref
	msgs[0].Key = "k"
	msgs[1].Payload = nil
	msgs[2].Key, msgs[2].Payload = "k", []byte{}
	msgs[3].Key, msgs[3].Payload = "k", nil
	brokertest.Publish(t, p, msgs[:3]...)
	brokertest.Publish(t, lease, msgs[3:]...)
	r.once(topic, msgs...)
	for i, record := range r.records(topic) {
		if (record.Value == nil) != (i == 2 || i == 3) {
			t.Errorf("record %d has the key %q and the value %#v", i, record.Key, record.Value)
		}
	}
	var seen brokertest.Tally
	r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, seen.Handle)
	brokertest.Until(t, "a consumer gets all", func() bool { return seen.Distinct() == len(msgs) })
	seen.Once(t, msgs...)
}
