package redis_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/redisinbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/redisserver"
)

func redisOptionsTLS(settings map[string]string) redisserver.Options {
	return redisserver.Options{CAFile: pki.CA, CertFile: pki.ServerCert, KeyFile: pki.ServerKey, Settings: settings}
}

// newCluster makes one of two nodes, each with half of the slots.
func newCluster(t testing.TB) []*rig {
	t.Helper()
	var nodes []*rig
	for range 2 {
		nodes = append(nodes, ownRig(t, redisserver.Options{Cluster: true, Password: "cluster"}))
	}
	const last = 16383
	nodes[0].do("cluster", "addslotsrange", 0, last/2)
	nodes[1].do("cluster", "addslotsrange", last/2+1, last)
	nodes[0].do("cluster", "meet", "127.0.0.1", nodes[1].server.Port(), nodes[1].server.ClusterPort())
	brokertest.Until(t, "the cluster is complete", func() bool {
		return !slices.ContainsFunc(nodes, func(r *rig) bool {
			info, err := r.admin.ClusterInfo(t.Context()).Result()
			return err != nil || !strings.Contains(info, "cluster_state:ok") || !strings.Contains(info, "cluster_known_nodes:2")
		})
	})
	return nodes
}

func clusterClient(t testing.TB, nodes []*rig) *redis.ClusterClient {
	t.Helper()
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].server.Addr()}, Password: nodes[0].server.Password()})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// everywhere makes messages for as many streams, in slots of all nodes.
func everywhere(t testing.TB, n int) []outbox.Message {
	msgs := brokertest.Orders(t, n)
	for i := range msgs {
		msgs[i].Topic = fmt.Sprint("stream-", i)
	}
	return msgs
}

// Messages of one call go to the nodes that have their streams; a refused one harms no
// neighbour. A consumer has its stream on one node and its dead letters on another.
func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t)
	client := clusterClient(t, nodes)
	r := nodes[0]
	p := r.publisher(redisbroker.PublisherConfig{Client: client, Stream: "{topic}"})
	msgs := everywhere(t, 100)
	if err := client.Set(t.Context(), msgs[17].Topic, "no stream", 0).Err(); err != nil {
		t.Fatal(err)
	}
	results := p.Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); !slices.Equal(got, []int{17}) {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[17:18], brokertest.Permanent)
	for i, m := range msgs {
		if n, err := client.XLen(t.Context(), m.Topic).Result(); i != 17 && (n != 1 || err != nil) {
			t.Errorf("stream %s has %d entries (%v)", m.Topic, n, err)
		}
	}

	for i := range 10 {
		wantTaken(t, p, msgs[i:i+1], 1) // a run finds its node, too
	}

	var seen brokertest.Tally
	stop := brokertest.Consume(t, r.consumer(redisbroker.ConsumerConfig{Client: client, Stream: "orders", Group: group, MaxDeliveries: 2}), seen.Failing(msgs, "never"))
	for i := range msgs {
		msgs[i].Topic = "orders"
	}
	brokertest.Publish(t, p, msgs...)
	brokertest.Until(t, "all but three are handled, and those are dead", func() bool {
		dead, err := client.XLen(t.Context(), "orders:dead").Result()
		pending, pendingErr := client.XPending(t.Context(), "orders", group).Result()
		return err == nil && dead == 3 && pendingErr == nil && pending.Count == 0 && seen.Distinct() == len(msgs)
	})
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// In a cluster record and effect share a slot, or nothing is done.
func TestInboxInACluster(t *testing.T) {
	t.Parallel()
	client := clusterClient(t, newCluster(t))
	for prefix, good := range map[string]bool{"{shop}:inbox:": true, "{other}:inbox:": false} {
		store, err := redisinbox.New(redisinbox.Config{Client: client, Prefix: prefix})
		if err != nil {
			t.Fatal(err)
		}
		counter := "{shop}:" + uuid.NewString()
		handle := inbox.Once(store, "shop", incr(counter))
		m := brokertest.Orders(t, 1)[0]
		for range 3 {
			if err := handle(t.Context(), m); (err == nil) != good {
				t.Errorf("prefix %q: %v", prefix, err)
			}
		}
		n, _ := client.Get(t.Context(), counter).Int()
		if want := map[bool]int{true: 1, false: 0}[good]; n != want {
			t.Errorf("prefix %q: %d effects, want %d", prefix, n, want)
		}
	}
}
