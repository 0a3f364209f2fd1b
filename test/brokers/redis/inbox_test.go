package redis_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/redisinbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/redisserver"
)

func incr(key string) func(context.Context, *redisinbox.Tx, outbox.Message) error {
	return func(_ context.Context, tx *redisinbox.Tx, _ outbox.Message) error {
		tx.Do("INCR", key)
		return nil
	}
}

func (r *rig) inbox(keep time.Duration) (store *redisinbox.Store, prefix string) {
	r.t.Helper()
	prefix = r.name("inbox") + ":"
	store, err := redisinbox.New(redisinbox.Config{Client: r.client(r.server.Addr()), Prefix: prefix, Keep: keep})
	if err != nil {
		r.t.Fatal(err)
	}
	return store, prefix
}

// number is what a counter has; 0 if there is none.
func (r *rig) number(ctx context.Context, key string) (int, error) {
	n, err := r.admin.Get(ctx, key).Int()
	if errors.Is(err, redis.Nil) {
		err = nil
	}
	return n, err
}

func TestInboxConforms(t *testing.T) {
	t.Parallel()
	conformance.Inbox(t, func(t testing.TB) conformance.InboxHarness[*redisinbox.Tx] {
		r := newRig(t)
		store, prefix := r.inbox(time.Hour)
		counter := func(consumer string, id uuid.UUID) string { return prefix + "seen:" + consumer + ":" + id.String() }
		return conformance.InboxHarness[*redisinbox.Tx]{
			Store: store,
			Effect: func(_ context.Context, tx *redisinbox.Tx, consumer string, id uuid.UUID) error {
				tx.Do("INCR", counter(consumer, id))
				return nil
			},
			Effects: func(ctx context.Context, consumer string, id uuid.UUID) (int, error) {
				return r.number(ctx, counter(consumer, id))
			},
		}
	})
}

// Records end by themselves, or never.
func TestInboxKeeps(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, keep := range []time.Duration{time.Hour, 0} {
		store, prefix := r.inbox(keep)
		m := brokertest.Orders(t, 1)[0]
		handle := inbox.Once(store, "shop", incr(prefix+"seen"))
		if err := handle(t.Context(), m); err != nil {
			t.Fatal(err)
		}
		key := prefix + m.ID.String() + ":shop"
		switch left := r.admin.PTTL(t.Context(), key).Val(); {
		case keep == 0 && left != -1, keep == time.Hour && (left <= 59*time.Minute || left > time.Hour):
			t.Errorf("keep %v: %v are left", keep, left)
		case keep > 0:
			r.admin.PExpire(t.Context(), key, time.Millisecond) // the hour passes
			brokertest.Until(t, "the record has ended", func() bool { return r.admin.Exists(t.Context(), key).Val() == 0 })
			if err := handle(t.Context(), m); err != nil {
				t.Error(err)
			}
			if n, _ := r.number(t.Context(), prefix+"seen"); n != 2 {
				t.Errorf("%d effects", n)
			}
		}
	}
}

// Two messages in one transaction, one of which another consumer records meanwhile: the
// other one's effect is not lost.
func TestInboxOneOfTwoRecordedMeanwhile(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	store, prefix := r.inbox(0)
	contested, own := uuid.New(), uuid.New()
	handle := func(between func(), ids ...uuid.UUID) error {
		return store.InTx(t.Context(), func(tx *redisinbox.Tx) error {
			for _, id := range append(ids, ids...) { // the second time counts as known
				first, err := store.Record(t.Context(), tx, "shop", id)
				if err != nil {
					return err
				}
				if first {
					tx.Do("INCR", prefix+id.String())
				}
			}
			between()
			return nil
		})
	}
	runs := 0
	err := handle(func() {
		if runs++; runs == 1 {
			if err := handle(func() {}, contested); err != nil {
				t.Error(err)
			}
		}
	}, contested, own)
	if err != nil || runs != 2 {
		t.Errorf("%d runs, %v", runs, err)
	}
	for _, id := range []uuid.UUID{contested, own} {
		if n, err := r.number(t.Context(), prefix+id.String()); n != 1 || err != nil {
			t.Errorf("%d effects, %v", n, err)
		}
	}
}

// Any arguments arrive; many of them, too. Too many are refused before anything is done.
func TestInboxArguments(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	store, prefix := r.inbox(0)
	want := map[string]string{"text": "a\x00é\r\n\xff", "empty": "", "whole": "-7", "float": "1.5", "bool": "1"}
	err := store.InTx(t.Context(), func(tx *redisinbox.Tx) error {
		tx.Do("HSET", prefix+"h", "text", []byte("a\x00é\r\n\xff"), "empty", "", "whole", -7, "float", 1.5, "bool", true)
		many := []any{prefix + "l"}
		for i := range redisinbox.MaxArgs - 2 {
			many = append(many, i)
		}
		tx.Do("RPUSH", many...)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := r.admin.HGetAll(t.Context(), prefix+"h").Result(); err != nil || !maps.Equal(got, want) {
		t.Errorf("the hash is %q, want %q: %v", got, want, err)
	}
	if n := r.admin.LLen(t.Context(), prefix+"l").Val(); n != redisinbox.MaxArgs-2 {
		t.Errorf("%d elements", n)
	}
	err = store.InTx(t.Context(), func(tx *redisinbox.Tx) error {
		tx.Do("INCR", prefix+"n")
		tx.Do("RPUSH", make([]any, redisinbox.MaxArgs)...)
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), "RPUSH has 7001 arguments") {
		t.Errorf("%v", err)
	}
	if n, _ := r.number(t.Context(), prefix+"n"); n != 0 {
		t.Error("something was done")
	}
}

// A command that Redis refuses: what came before it is done, and the message is not
// recorded, so that its effect is not lost.
func TestInboxRefusedCommand(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	store, prefix := r.inbox(0)
	r.do("set", prefix+"text", "no list")
	m := brokertest.Orders(t, 1)[0]
	handle := inbox.Once(store, "shop", func(_ context.Context, tx *redisinbox.Tx, _ outbox.Message) error {
		tx.Do("INCR", prefix+"before")
		tx.Do("LPUSH", prefix+"text", "x")
		tx.Do("INCR", prefix+"after")
		return nil
	})
	if err := handle(t.Context(), m); err == nil || !strings.Contains(err.Error(), "WRONGTYPE") {
		t.Errorf("%v", err)
	}
	r.do("del", prefix+"text")
	for range 2 {
		if err := handle(t.Context(), m); err != nil {
			t.Error(err)
		}
	}
	before, _ := r.number(t.Context(), prefix+"before")
	after, _ := r.number(t.Context(), prefix+"after")
	if before != 2 || after != 1 {
		t.Errorf("%d before, %d after", before, after)
	}
}

// The server is killed again and again while messages are handled, some of them twice at
// a time. In the end each has had its effect once: record and effect live and die
// together.
func TestInboxServerKilled(t *testing.T) {
	t.Parallel()
	r := ownRig(t, redisserver.Options{})
	rnd := testsize.Rand(testsize.Seed(t), "kills")
	store, prefix := r.inbox(0)
	const counters = "counters"
	handle := inbox.Once(store, "shop", func(_ context.Context, tx *redisinbox.Tx, m outbox.Message) error {
		tx.Do("HINCRBY", counters, m.ID.String(), 1)
		tx.Do("RPUSH", "log", m.ID.String())
		return nil
	})
	msgs := brokertest.Orders(t, testsize.Pick(400, 10000))
	var handled atomic.Int64
	done := make(chan struct{})
	var workers sync.WaitGroup
	for worker := range 4 {
		workers.Go(func() {
			for i := worker / 2; i < len(msgs); i += 2 { // two have each message
				for handle(t.Context(), msgs[i]) != nil && t.Context().Err() == nil {
					time.Sleep(5 * time.Millisecond)
				}
				handled.Add(1)
			}
		})
	}
	go func() { workers.Wait(); close(done) }()
	kills, next := 0, int64(rnd.IntN(50))
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-time.After(time.Millisecond):
			if handled.Load() < next {
				continue
			}
			next = handled.Load() + 10 + int64(rnd.IntN(60))
			r.server.Kill()
			if err := r.server.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
			kills++
		}
	}
	t.Logf("%d kills", kills)
	effects := r.admin.HGetAll(t.Context(), counters).Val()
	for i, m := range msgs {
		if effects[m.ID.String()] != "1" {
			t.Errorf("message %d had %s effects", i, effects[m.ID.String()])
		}
	}
	if n := r.admin.LLen(t.Context(), "log").Val(); n != int64(len(msgs)) {
		t.Errorf("%d effects of %d messages", n, len(msgs))
	}
	if n := len(r.admin.Keys(t.Context(), prefix+"*").Val()); n != len(msgs) {
		t.Errorf("%d records of %d messages", n, len(msgs))
	}
}

// While Redis has no memory for an effect, no message is at fault.
func TestInboxWithoutMemory(t *testing.T) {
	t.Parallel()
	r := ownRig(t, redisserver.Options{})
	store, prefix := r.inbox(0)
	handle := inbox.Once(store, "shop", incr(prefix+"n"))
	if err := r.admin.ConfigSet(t.Context(), "maxmemory", "1").Err(); err != nil {
		t.Fatal(err)
	}
	err := handle(t.Context(), outbox.Message{ID: uuid.New()})
	if err == nil || outbox.ClassOf(err) != outbox.ClassUnavailable {
		t.Errorf("%v, want an error of class unavailable", err)
	}
}
