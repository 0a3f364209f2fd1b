// Package redis_test runs broker/redisbroker and inbox/redisinbox against Redis servers.
package redis_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// pki are certificates for the servers and their clients.
var pki certs.Files

// shared is the server of the package; tests have streams of their own on it. Those that
// do something to all of a server have one of their own.
var shared *redisserver.Server

func TestMain(m *testing.M) {
	os.Exit(func() int {
		logging.Disable() // of go-redis, about connections that tests end
		dir, err := os.MkdirTemp("", "postrider-redis-pki-")
		if err == nil {
			defer os.RemoveAll(dir)
			pki, err = certs.Write(dir)
		}
		if err == nil {
			shared, err = redisserver.Start(context.Background(), redisserver.Options{CAFile: pki.CA, CertFile: pki.ServerCert, KeyFile: pki.ServerKey})
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer func() {
			if err := shared.Close(); err != nil {
				fmt.Fprintln(os.Stderr, err)
			}
		}()
		return m.Run()
	}())
}

// rig is a server, and a way to look at it.
type rig struct {
	t      testing.TB
	server *redisserver.Server
	admin  *redis.Client
}

func newRig(t testing.TB) *rig { return rigOn(t, shared) }

// ownRig has a server of its own.
func ownRig(t testing.TB, o redisserver.Options) *rig {
	t.Helper()
	s := redisserver.ForTest(t, o)
	return rigOn(t, s)
}

func rigOn(t testing.TB, s *redisserver.Server) *rig {
	t.Helper()
	r := &rig{t: t, server: s, admin: s.Client()}
	t.Cleanup(func() { _ = r.admin.Close() })
	return r
}

// name makes one that no other test has.
func (r *rig) name(kind string) string { return kind + "-" + uuid.NewString()[:13] }

// stream makes up one and deletes it in the end, with its dead letters.
func (r *rig) stream() string {
	name := r.name("stream")
	r.t.Cleanup(func() { _ = r.admin.Del(context.Background(), name, name+":dead").Err() })
	return name
}

// group is that of all consumers, unless a test says otherwise.
const group = "mail"

// client is one like that of OpenPublisher, for an address.
func (r *rig) client(addr string) *redis.Client { return r.clientAs(r.server.Password(), addr) }

func (r *rig) clientAs(password, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, Password: password, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true})
	r.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *rig) publisher(cfg redisbroker.PublisherConfig) *redisbroker.Publisher {
	r.t.Helper()
	if cfg.Client == nil {
		cfg.Client = r.client(r.server.Addr())
	}
	p, err := redisbroker.NewPublisher(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	return p
}

func (r *rig) to(stream string) *redisbroker.Publisher {
	r.t.Helper()
	return r.publisher(redisbroker.PublisherConfig{Stream: stream})
}

func (r *rig) consumer(cfg redisbroker.ConsumerConfig) *redisbroker.Consumer {
	r.t.Helper()
	if cfg.Client == nil {
		cfg.Client = r.client(r.server.Addr())
	}
	if cfg.Group == "" {
		cfg.Group = group
	}
	if cfg.RetryInitial == 0 {
		cfg.RetryInitial = 50 * time.Millisecond
	}
	if cfg.WaitTime == 0 {
		cfg.WaitTime = 200 * time.Millisecond
	}
	c, err := redisbroker.NewConsumer(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// left counts what waits in the stream for the group and what is being handled.
func (r *rig) left(ctx context.Context, stream string) (int, error) {
	n, err := r.admin.XLen(ctx, stream).Result()
	if err != nil || n == 0 {
		return int(n), err
	}
	groups, err := r.admin.XInfoGroups(ctx, stream).Result()
	if err != nil {
		return 0, err
	}
	for _, g := range groups {
		if g.Name != group {
			continue
		}
		if g.Lag >= 0 {
			return int(g.Pending + g.Lag), nil
		}
		unread, err := r.admin.XRange(ctx, stream, "("+g.LastDeliveredID, "+").Result()
		return int(g.Pending) + len(unread), err
	}
	return int(n), nil
}

func (r *rig) mustLeft(stream string) int {
	r.t.Helper()
	n, err := r.left(r.t.Context(), stream)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

func (r *rig) entries(stream string) []redis.XMessage {
	r.t.Helper()
	all, err := r.admin.XRange(r.t.Context(), stream, "-", "+").Result()
	if err != nil {
		r.t.Fatal(err)
	}
	return all
}

// ids are those of the messages in a stream.
func (r *rig) ids(stream string) (ids []string) {
	r.t.Helper()
	for _, e := range r.entries(stream) {
		ids = append(ids, fmt.Sprint(e.Values["postrider-id"]))
	}
	return ids
}

// once checks that each of the messages is in the stream once, and no other.
func (r *rig) once(stream string, want ...outbox.Message) {
	r.t.Helper()
	brokertest.ExactlyOnce(r.t, r.ids(stream), want...)
}

// held counts the messages that consumers of the group hold.
func (r *rig) held(stream string) int {
	pending, err := r.admin.XPending(r.t.Context(), stream, group).Result()
	if err != nil {
		return -1
	}
	return int(pending.Count)
}

// do runs a command that must succeed.
func (r *rig) do(args ...any) any {
	r.t.Helper()
	value, err := r.admin.Do(r.t.Context(), args...).Result()
	if err != nil {
		r.t.Fatalf("%v: %v", args, err)
	}
	return value
}
