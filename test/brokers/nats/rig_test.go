// Package nats_test runs broker/natsbroker against NATS servers.
package nats_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/natsserver"
)

// shared is the server of the package; tests have streams of their own on it. Those that
// do something to all of a server have one of their own.
var shared *natsserver.Server

func TestMain(m *testing.M) {
	os.Exit(func() (code int) {
		var err error
		defer func() {
			if err := errors.Join(err, natsserver.Clean()); err != nil {
				fmt.Fprintln(os.Stderr, err)
				code = max(code, 1)
			}
		}()
		if shared, err = natsserver.Start(context.Background(), natsserver.Options{}); err != nil {
			return 1
		}
		code = m.Run()
		err = shared.Close()
		return code
	}())
}

// rig is a server, and a way to look at it.
type rig struct {
	t      testing.TB
	server *natsserver.Server
	conn   *nats.Conn
	js     jetstream.JetStream
}

func newRig(t testing.TB) *rig { return rigOn(t, shared) }

// ownRig has a server of its own.
func ownRig(t testing.TB, o natsserver.Options) *rig {
	t.Helper()
	s, err := natsserver.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return rigOn(t, s)
}

func rigOn(t testing.TB, s *natsserver.Server) *rig {
	t.Helper()
	conn, err := s.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	return &rig{t, s, conn, js}
}

// name makes one that no other test has.
func (r *rig) name(kind string) string { return kind + "-" + uuid.NewString()[:13] }

// stream makes one that takes the subject of its own name, and those below, and one for
// its dead letters; it deletes them in the end. change may be nil.
func (r *rig) stream(change func(*jetstream.StreamConfig)) string {
	r.t.Helper()
	name := r.name("stream")
	cfg := streamConfig(name, name, name+".>")
	if change != nil {
		change(&cfg)
	}
	r.create(cfg)
	r.create(streamConfig(name+"-dead", "dead."+name))
	return name
}

func streamConfig(name string, subjects ...string) jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: name, Subjects: subjects}
}

func (r *rig) create(cfg jetstream.StreamConfig) {
	r.t.Helper()
	if _, err := r.js.CreateStream(r.t.Context(), cfg); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		if !r.conn.IsConnected() {
			return // the server ends with the test
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_ = r.js.DeleteStream(ctx, cfg.Name)
	})
}

func (r *rig) delete(stream string) {
	r.t.Helper()
	if err := r.js.DeleteStream(r.t.Context(), stream); err != nil {
		r.t.Fatal(err)
	}
}

// group is that of all consumers, unless a test says otherwise.
const group = "mail"

// at is the server by an address, for the user who may do everything.
func (r *rig) at(addr string) natsbroker.Server {
	return natsbroker.Server{URLs: "nats://admin:" + r.server.Password() + "@" + addr, Options: []nats.Option{nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})}}
}

func (r *rig) publisher(cfg natsbroker.PublisherConfig) *natsbroker.Publisher {
	r.t.Helper()
	if cfg.Server.URLs == "" {
		cfg.Server = r.at(r.server.Addr())
	}
	p, err := natsbroker.NewPublisher(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = p.Close() })
	return p
}

func (r *rig) to(subject string) *natsbroker.Publisher {
	r.t.Helper()
	return r.publisher(natsbroker.PublisherConfig{Subject: subject})
}

func (r *rig) consumer(cfg natsbroker.ConsumerConfig) *natsbroker.Consumer {
	r.t.Helper()
	if cfg.Server.URLs == "" {
		cfg.Server = r.at(r.server.Addr())
	}
	if cfg.Group == "" {
		cfg.Group = group
	}
	if cfg.RetryInitial == 0 {
		cfg.RetryInitial = 50 * time.Millisecond
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(r.t.Output(), nil))
	}
	if cfg.WaitTime == 0 {
		cfg.WaitTime = 200 * time.Millisecond
	}
	c, err := natsbroker.NewConsumer(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// left counts what waits in the stream for the group and what is being handled.
func (r *rig) left(ctx context.Context, stream string) (int, error) {
	s, err := r.js.Stream(ctx, stream)
	if err != nil {
		return 0, err
	}
	c, err := s.Consumer(ctx, group)
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		return int(s.CachedInfo().State.Msgs), nil
	}
	if err != nil {
		return 0, err
	}
	info := c.CachedInfo()
	if info.Delivered.Consumer == 0 { // a new one may not know yet what it has to deliver
		return int(s.CachedInfo().State.Msgs), nil
	}
	return int(info.NumPending) + info.NumAckPending, nil
}

func (r *rig) mustLeft(stream string) int {
	r.t.Helper()
	n, err := r.left(r.t.Context(), stream)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

// messages returns what is in a stream.
func (r *rig) messages(stream string) (all []*jetstream.RawStreamMsg) {
	r.t.Helper()
	s, err := r.js.Stream(r.t.Context(), stream)
	if err != nil {
		r.t.Fatal(err)
	}
	state := s.CachedInfo().State
	for n := max(state.FirstSeq, 1); n <= state.LastSeq; n++ {
		m, err := s.GetMsg(r.t.Context(), n)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			continue
		}
		if err != nil {
			r.t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}

// once checks that each of the messages is in the stream once, and no other.
func (r *rig) once(stream string, want ...outbox.Message) {
	r.t.Helper()
	var ids []string
	for _, m := range r.messages(stream) {
		ids = append(ids, m.Header.Get("postrider-id"))
	}
	brokertest.ExactlyOnce(r.t, ids, want...)
}

// held counts the messages that consumers of the group hold.
func (r *rig) held(stream string) int {
	c, err := r.js.Consumer(r.t.Context(), stream, group)
	if err != nil {
		return -1
	}
	return c.CachedInfo().NumAckPending
}

func (r *rig) proxy() *brokertest.Proxy {
	r.t.Helper()
	return brokertest.NewProxy(r.t, r.server.Addr())
}

// silent checks that a secret is in no text.
func silent(t *testing.T, secret string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(text, secret) {
			t.Errorf("%q is in: %s", secret, text)
		}
	}
}

// says is a condition for brokertest.Until.
func says(log *brokertest.Log, text string) func() bool {
	return func() bool { return log.Has(text) }
}
