package kafka_test

import (
	"context"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// One of three nodes is killed: another one leads its partitions, and everything goes on. A
// topic that wants all three replicas takes nothing until the node is back. Nothing is lost.
func TestKilledNode(t *testing.T) {
	t.Parallel()
	onlyApache(t)
	k, err := kafkaserver.StartKafka(t.Context(), kafkaserver.Options{Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
	r := &rig{k.Access, nil, newName(), t}
	two, three := r.topic(6, map[string]string{"min.insync.replicas": "2"}), r.topic(1, map[string]string{"min.insync.replicas": "3"})
	var seen brokertest.Tally
	stop := r.consume(kafkabroker.ConsumerConfig{Topics: []string{two}}, seen.Handle)
	p, strict := r.publisher(two), r.publisher(three)
	lease := r.lease(two, fenced)
	var all []outbox.Message
	publish := func() {
		t.Helper()
		for _, p := range []outbox.Publisher{p, lease} {
			msgs := orders(t, 60)
			brokertest.Publish(t, p, msgs...)
			all = append(all, msgs...)
		}
	}
	publish()
	kept, late := orders(t, 3), orders(t, 3)
	brokertest.Publish(t, strict, kept...)
	r.runsAround(func() {
		k.Kill(2)
		publish()
	})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	for _, result := range strict.Publish(ctx, late) {
		classes(t, "too few replicas", result.Err, outbox.ClassUnavailable, false)
	}
	if err := k.Run(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, strict, late...)
	publish()
	var ids []string
	for _, record := range r.records(three) {
		ids = append(ids, header(record, "postrider-id"))
	}
	brokertest.AtLeastOnce(t, ids, append(kept, late...)...) // nobody knew whether the late ones were stored
	r.once(two, all...)
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == len(all) })
	if err := stop(); err != nil {
		t.Error(err)
	}
}
