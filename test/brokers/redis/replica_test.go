package redis_test

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// pair is a primary and its replica.
func pair(t *testing.T) (primary, replica *rig) {
	t.Helper()
	primary = ownRig(t, redisserver.Options{Password: "pair"})
	replica = ownRig(t, redisserver.Options{Password: "pair"})
	replica.follow(primary, primary.server.Addr())
	return primary, replica
}

// follow makes r a replica, by an address of the primary, and waits until it has
// everything.
func (r *rig) follow(primary *rig, addr string) {
	r.t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		r.t.Fatal(err)
	}
	r.do("replicaof", host, port)
	brokertest.Until(r.t, "the replica follows", func() bool {
		info := primary.admin.Info(r.t.Context(), "replication").Val()
		return strings.Contains(info, "state=online") && strings.Contains(r.admin.Info(r.t.Context(), "replication").Val(), "master_link_status:up")
	})
}

// A message that replicas must have counts as sent once they have it.
func TestWaitForReplicas(t *testing.T) {
	t.Parallel()
	primary, replica := pair(t)
	stream := primary.name("stream")
	p := primary.publisher(redisbroker.PublisherConfig{Stream: stream, WaitReplicas: 1, WaitTimeout: 3 * time.Second})
	msgs := brokertest.Orders(t, 20)
	brokertest.Publish(t, p, msgs...)
	replica.once(stream, msgs...)

	if err := replica.server.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	short := primary.publisher(redisbroker.PublisherConfig{Stream: stream, WaitReplicas: 1, WaitTimeout: 100 * time.Millisecond})
	more := brokertest.Orders(t, 3)
	results := short.Publish(t.Context(), more)
	brokertest.Wants(t, results, brokertest.Unavailable)
	if text := results[0].Err.Error(); !strings.Contains(text, "only 0 of 1 replicas") {
		t.Error(text)
	}
	primary.once(stream, append(msgs, more...)...) // where they are nevertheless
	if err := replica.server.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, more...)
}

func TestEntriesAroundARefusedOneNeedAReplica(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, noStream := r.stream(), r.name("text")
	r.do("set", noStream, "text")
	p := r.publisher(redisbroker.PublisherConfig{Stream: "{topic}", WaitReplicas: 1, WaitTimeout: time.Millisecond})
	msgs := brokertest.Orders(t, 3)
	for refused := range msgs {
		for i := range msgs {
			msgs[i].Topic = stream
		}
		msgs[refused].Topic = noStream
		for i, result := range p.Publish(t.Context(), msgs) {
			want := "only 0 of 1 replicas"
			if i == refused {
				want = "WRONGTYPE"
			}
			if result.Err == nil || !strings.Contains(result.Err.Error(), want) {
				t.Errorf("entry %d is refused: entry %d has the error %v, want %q", refused, i, result.Err, want)
			}
		}
	}
}

func TestOneReplicaIsNotEnoughForTwo(t *testing.T) {
	t.Parallel()
	primary, _ := pair(t)
	p := primary.publisher(redisbroker.PublisherConfig{Stream: primary.name("stream"), WaitReplicas: 2, WaitTimeout: 100 * time.Millisecond})
	for _, publish := range []func(context.Context, []outbox.Message) []outbox.Result{p.Publish, wrap.RunOf(p)} {
		brokertest.Until(t, "one replica has answered in time", func() bool {
			results := publish(t.Context(), brokertest.Run(t, "key", 2))
			if results[0].Err == nil {
				t.Fatal("the message counts as sent")
			}
			brokertest.Wants(t, results[:1], brokertest.Unavailable)
			return strings.Contains(results[0].Err.Error(), "only 1 of 2 replicas")
		})
	}

	ownRig(t, redisserver.Options{Password: "pair"}).follow(primary, primary.server.Addr())
	brokertest.Until(t, "two replicas suffice", func() bool {
		return p.Publish(t.Context(), brokertest.Orders(t, 1))[0].Err == nil
	})
}

// A failover loses what the new primary did not have, as the documentation says; what
// replicas had to have is there. The old primary, a replica now, refuses, and the consumer
// goes on at whoever is the primary.
func TestFailover(t *testing.T) {
	t.Parallel()
	primary, replica := pair(t)
	way := brokertest.NewProxy(t, primary.server.Addr())
	replica.follow(primary, way.Listen)
	stream := primary.name("stream")
	safe, unsafe := brokertest.Orders(t, 10), brokertest.Orders(t, 10)
	brokertest.Publish(t, primary.publisher(redisbroker.PublisherConfig{Stream: stream, WaitReplicas: 1, WaitTimeout: 4 * time.Second}), safe...)
	way.Swallow()
	p := primary.to(stream)
	brokertest.Publish(t, p, unsafe...)
	replica.do("replicaof", "no", "one")
	replica.once(stream, safe...)
	primary.follow(replica, replica.server.Addr())
	brokertest.Wants(t, p.Publish(t.Context(), unsafe), brokertest.Unavailable)

	var log brokertest.Log
	var seen brokertest.Tally
	stop := brokertest.Consume(t, primary.consumer(redisbroker.ConsumerConfig{Stream: stream, Logger: log.Logger()}), seen.Handle)
	brokertest.Until(t, "the log says so", func() bool { return log.Has("READONLY") })
	primary.do("replicaof", "no", "one")
	brokertest.Publish(t, p, unsafe...)
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == 20 })
	if err := stop(); err != nil {
		t.Error(err)
	}
}
