// Package rabbit_test runs broker/rabbitbroker against RabbitMQ servers.
package rabbit_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/rabbitserver"
)

// maxMessage is the server's max_message_size. It is lower than RabbitMQ's own, which
// no test should have to fill.
const maxMessage = 20 << 20

// pki are certificates for the server and its clients.
var pki certs.Files

// shared is the server of the package; tests have queues and exchanges of their own on
// it. Those that kill a server, or take its memory, have own. What differs between the
// versions of RabbitMQ is also tested on older.
var (
	shared = sync.OnceValues(func() (*rabbitserver.Server, error) { return startServer("") })
	older  = sync.OnceValues(func() (*rabbitserver.Server, error) { return startServer(rabbitserver.Debian) })
)

// own is the server of tests that do something to all of it. One after the other has it.
var (
	own   = sync.OnceValues(func() (*rabbitserver.Server, error) { return startServer("") })
	owner sync.Mutex
)

var (
	startedMu sync.Mutex
	started   []*rabbitserver.Server
)

// sideBySide is how many tests run at the same time: they wait more than they work.
const sideBySide = "16"

func startServer(version rabbitserver.Version) (*rabbitserver.Server, error) {
	s, err := rabbitserver.Start(context.Background(), rabbitserver.Options{
		Version: version, CAFile: pki.CA, CertFile: pki.ServerCert, KeyFile: pki.ServerKey,
		Settings: map[string]string{"max_message_size": strconv.Itoa(maxMessage)},
	})
	if err == nil {
		startedMu.Lock()
		started = append(started, s)
		startedMu.Unlock()
	}
	return s, err
}

func TestMain(m *testing.M) {
	os.Exit(func() (code int) {
		dir, err := os.MkdirTemp("", "postrider-rabbit-pki-")
		if err == nil {
			defer os.RemoveAll(dir)
			pki, err = certs.Write(dir)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer func() {
			_, _ = shared()
			for _, s := range started {
				if err := s.Close(); err != nil {
					fmt.Fprintln(os.Stderr, err)
				}
			}
			if err := brokertest.Leaks(); err != nil && code == 0 {
				fmt.Fprintln(os.Stderr, err)
				code = 1
			}
		}()
		flag.Parse()
		if err := flag.Set("test.parallel", sideBySide); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		go shared() // while tests use their own
		return m.Run()
	}())
}

// rig is a server, and a way to look at it.
type rig struct {
	t      testing.TB
	server *rabbitserver.Server
	mu     sync.Mutex
	conn   *amqp.Connection
}

func newRig(t testing.TB) *rig { return rigOn(t, shared) }

func ownRig(t testing.TB) *rig {
	owner.Lock()
	t.Cleanup(owner.Unlock)
	return rigOn(t, own)
}

// onBothVersions runs a test on RabbitMQ 4 and on 3.
func onBothVersions(t *testing.T, test func(t *testing.T, r *rig)) {
	t.Run("RabbitMQ 4", func(t *testing.T) {
		t.Parallel()
		r := newRig(t)
		if r.server.Version() != rabbitserver.Latest {
			t.Skipf("RabbitMQ %s is missing: install micromamba, which gets it from conda-forge", rabbitserver.Latest)
		}
		test(t, r)
	})
	t.Run("RabbitMQ 3", func(t *testing.T) {
		t.Parallel()
		if _, err := older(); errors.Is(err, rabbitserver.ErrMissing) {
			t.Skip(err)
		}
		test(t, rigOn(t, older))
	})
}

func rigOn(t testing.TB, start func() (*rabbitserver.Server, error)) *rig {
	t.Helper()
	s, err := start()
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, server: s}
	t.Cleanup(func() {
		if r.conn != nil {
			_ = r.conn.Close()
		}
	})
	return r
}

// must runs f on a channel of the administrator.
func (r *rig) must(f func(ch *amqp.Channel) error) {
	r.t.Helper()
	if err := r.admin(f); err != nil {
		r.t.Fatal(err)
	}
}

// put adds a message to a queue, and returns once it is there: what nobody waits for can
// be lost with its channel.
func put(ch *amqp.Channel, queue string, msg amqp.Publishing) error {
	if err := ch.Confirm(false); err != nil {
		return err
	}
	confirm, err := ch.PublishWithDeferredConfirm("", queue, true, false, msg)
	if err == nil && !confirm.Wait() {
		err = errors.New("it was refused")
	}
	return err
}

func (r *rig) admin(f func(ch *amqp.Channel) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conn == nil || r.conn.IsClosed() {
		conn, err := amqp.Dial(r.server.URL())
		if err != nil {
			return err
		}
		r.conn = conn
	}
	ch, err := r.conn.Channel()
	if err != nil {
		return err
	}
	defer ch.Close()
	return f(ch)
}

// name makes one that no other test has.
func (r *rig) name(kind string) string { return kind + "-" + uuid.NewString()[:13] }

// queue declares one.
func (r *rig) queue(args amqp.Table) string {
	r.t.Helper()
	name := r.name("queue")
	r.declare(name, args)
	return name
}

func (r *rig) declare(name string, args amqp.Table) {
	r.t.Helper()
	r.must(func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare(name, true, false, false, false, args)
		return err
	})
	r.t.Cleanup(func() {
		_ = r.admin(func(ch *amqp.Channel) error { _, err := ch.QueueDelete(name, false, false, false); return err })
	})
}

func (r *rig) deleteQueue(name string) {
	r.t.Helper()
	r.must(func(ch *amqp.Channel) error { _, err := ch.QueueDelete(name, false, false, false); return err })
}

func (r *rig) exchange(kind string) string {
	r.t.Helper()
	name := r.name("exchange")
	r.declareExchange(name, kind)
	return name
}

func (r *rig) declareExchange(name, kind string) {
	r.t.Helper()
	r.must(func(ch *amqp.Channel) error { return ch.ExchangeDeclare(name, kind, true, false, false, false, nil) })
	r.t.Cleanup(func() { _ = r.admin(func(ch *amqp.Channel) error { return ch.ExchangeDelete(name, false, false) }) })
}

func (r *rig) deleteExchange(name string) {
	r.t.Helper()
	r.must(func(ch *amqp.Channel) error { return ch.ExchangeDelete(name, false, false) })
}

func (r *rig) bind(queue, key, exchange string, args amqp.Table) {
	r.t.Helper()
	r.must(func(ch *amqp.Channel) error { return ch.QueueBind(queue, key, exchange, false, args) })
}

// left counts what waits in the queue and what is being handled. A quorum queue learns
// of acknowledgements by its log: a command that does nothing is in it behind them.
func (r *rig) left(ctx context.Context, queue string) (int, error) {
	answer, err := r.server.Eval(ctx, fmt.Sprintf(`
		case rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"%s">>)) of
			{error, not_found} -> -1;
			{ok, Q} -> case amqqueue:get_type(Q) of
				rabbit_quorum_queue ->
					{ok, _, _} = ra:process_command(amqqueue:get_pid(Q), rabbit_fifo:make_garbage_collection()),
					{ok, {_, N}, _} = ra:local_query(amqqueue:get_pid(Q), fun rabbit_fifo:query_messages_total/1),
					N;
				_ -> proplists:get_value(messages, rabbit_amqqueue:info(Q, [messages]))
			end
		end`, queue))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(answer))
}

func (r *rig) mustLeft(queue string) int {
	r.t.Helper()
	n, err := r.left(r.t.Context(), queue)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

func (r *rig) eval(expression string) string {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.t.Context()), 30*time.Second) // in a clean-up, too
	defer cancel()
	answer, err := r.server.Eval(ctx, expression)
	if err != nil {
		r.t.Fatal(err)
	}
	return answer
}

// waiting takes everything that waits in the queue.
func (r *rig) waiting(queue string) []amqp.Delivery {
	r.t.Helper()
	var all []amqp.Delivery
	r.must(func(ch *amqp.Channel) error {
		for {
			d, ok, err := ch.Get(queue, true)
			if err != nil || !ok {
				return err
			}
			all = append(all, d)
		}
	})
	return all
}

// ids are those of the messages that wait in the queue, which it takes.
func (r *rig) ids(queue string) (ids []string) {
	r.t.Helper()
	for _, d := range r.waiting(queue) {
		ids = append(ids, d.MessageId)
	}
	return ids
}

// once checks that each of the messages is in the queue once, and no other.
func (r *rig) once(queue string, want ...outbox.Message) {
	r.t.Helper()
	brokertest.ExactlyOnce(r.t, r.ids(queue), want...)
}

// shared is a queue for the tests that several brokers share. cfg has further settings.
func (r *rig) shared(queue string, cfg rabbitbroker.ConsumerConfig) *brokertest.Stream {
	return &brokertest.Stream{
		Name: queue, Addr: r.server.Addr(), Publisher: r.to(queue),
		Consumer: func(s brokertest.Settings) inbox.Consumer {
			cfg.Server, cfg.Queue, cfg.RetryInitial, cfg.Logger = r.at(cmp.Or(s.Addr, r.server.Addr())), queue, s.RetryInitial, s.Logger
			return r.consumer(cfg)
		},
		Left: func() (int, error) { return r.left(r.t.Context(), queue) },
	}
}

// at is the server's configuration for a client.
func (r *rig) at(addr string) rabbitbroker.Server {
	return rabbitbroker.Server{
		Addrs: []string{addr}, User: r.server.User(), Heartbeat: 2 * time.Second,
		Password: func() (string, error) { return r.server.Password(), nil },
	}
}

func (r *rig) publisher(cfg rabbitbroker.PublisherConfig) *rabbitbroker.Publisher {
	r.t.Helper()
	if cfg.Server.Addrs == nil {
		cfg.Server = r.at(r.server.Addr())
	}
	p, err := rabbitbroker.NewPublisher(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = p.Close() })
	return p
}

// to publishes to a queue.
func (r *rig) to(queue string) *rabbitbroker.Publisher {
	r.t.Helper()
	return r.publisher(rabbitbroker.PublisherConfig{RoutingKey: queue})
}

func (r *rig) consumer(cfg rabbitbroker.ConsumerConfig) *rabbitbroker.Consumer {
	r.t.Helper()
	if cfg.Server.Addrs == nil {
		cfg.Server = r.at(r.server.Addr())
	}
	if cfg.RetryInitial == 0 {
		cfg.RetryInitial = 50 * time.Millisecond
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(r.t.Output(), nil))
	}
	c, err := rabbitbroker.NewConsumer(cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// insist publishes until the messages are taken.
func (r *rig) insist(p outbox.Publisher, msgs []outbox.Message) {
	r.t.Helper()
	brokertest.Until(r.t, "it publishes", func() bool {
		ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Second)
		defer cancel()
		return len(brokertest.Failed(p.Publish(ctx, msgs))) == 0
	})
}
