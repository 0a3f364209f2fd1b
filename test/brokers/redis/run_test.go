package redis_test

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/redisserver"
)

func wantTaken(t *testing.T, p outbox.Publisher, run []outbox.Message, n int) {
	t.Helper()
	if results := wrap.RunOf(p)(t.Context(), run); len(results) != n || wrap.FirstError(results) >= 0 {
		t.Fatalf("results %v, want %d without an error", results, n)
	}
}

func TestARunEndsWhereRedisRefuses(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, run := r.stream(), brokertest.Run(t, "busy", 10)
	r.do("xadd", stream, "maxlen", 0, fmt.Sprint(uint64(math.MaxUint64), "-", uint64(math.MaxUint64-4)), "only", "four ids are left")
	wantTaken(t, r.to(stream), run, 4)
	r.once(stream, run[:4]...)
}

func TestARunEndsBeforeAMessageThatNoScriptTakes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, run := r.stream(), brokertest.Run(t, "busy", 10)
	run[3].Payload, run[7].Headers = make([]byte, 2<<20), map[string]string{}
	for i := range 5000 {
		run[7].Headers[fmt.Sprint(i)] = "x"
	}
	wantTaken(t, r.to(stream), run, 3)
	wantTaken(t, r.to(stream), run[4:], 3)
	r.once(stream, append(run[:3:3], run[4:7]...)...)
}

func TestRunsKeepTheOptions(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, run := r.stream(), brokertest.Run(t, "busy", 500)
	wantTaken(t, r.publisher(redisbroker.PublisherConfig{Stream: stream, MustExist: true}), run, 0)
	wantTaken(t, r.publisher(redisbroker.PublisherConfig{Stream: stream, MaxLen: 10}), run, len(run))
	if n := len(r.entries(stream)); n < 10 || n > 200 {
		t.Errorf("%d entries with a limit of 10", n)
	}
	results := wrap.RunOf(r.publisher(redisbroker.PublisherConfig{Stream: stream, WaitReplicas: 1, WaitTimeout: time.Millisecond}))(t.Context(), run)
	if len(results) != 1 {
		t.Fatalf("%d results without a replica", len(results))
	}
	brokertest.Wants(t, results, brokertest.Unavailable)
	if wrap.RunOf(struct{ *redisbroker.Publisher }{r.to(stream)}) != nil {
		t.Error("runs bypass a type that embeds the publisher")
	}
}

// XADD alone is enough for a relay. It then gets no error from a run, and seldom asks.
func TestRunsNeedEval(t *testing.T) {
	t.Parallel()
	r := ownRig(t, redisserver.Options{})
	stream, run := r.stream(), brokertest.Run(t, "busy", 10)
	r.do("acl", "setuser", "relay", "on", ">secret", "~"+stream, "+xadd")
	url := "redis://relay:secret@" + r.server.Addr() + "?stream=" + stream
	p := r.open(url)
	for range 3 {
		wantTaken(t, p, run, 0)
	}
	refusals, err := r.admin.ACLLog(context.Background(), 10).Result()
	var evals int64
	for _, refusal := range refusals {
		if refusal.Object == "eval" {
			evals += refusal.Count
		}
	}
	if err != nil || evals != 1 {
		t.Errorf("EVAL was refused %d times, want once: %v", evals, err)
	}
	r.do("acl", "setuser", "relay", "+eval", "resetkeys")
	p = r.open(url)
	wantTaken(t, p, run, 0) // a refused stream says nothing about scripts
	r.do("acl", "setuser", "relay", "~"+stream)
	wantTaken(t, p, run, len(run))
	r.once(stream, run...)
}
