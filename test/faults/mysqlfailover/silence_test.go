package mysqlfailover

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
)

// silentLease lets a connection be silent for one second.
const silentLease = 3 * time.Second

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// behindProxy returns a login through a proxy. It gives the first packet that contains text, in either
// direction, to disturb instead of forwarding it.
func (d database) behindProxy(text string, disturb func(to net.Conn, packet []byte)) *mysql.Config {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(d.t, err)
	var disturbed atomic.Bool
	d.t.Cleanup(func() {
		if _ = listener.Close(); !disturbed.Load() {
			d.t.Errorf("no packet contained %q", text)
		}
	})
	forward := func(to, from net.Conn) {
		defer to.Close()
		_, _ = io.Copy(writerFunc(func(p []byte) (int, error) {
			if !bytes.Contains(p, []byte(text)) || disturbed.Swap(true) {
				return to.Write(p)
			}
			disturb(to, p)
			return len(p), nil
		}), from)
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if server, err := net.Dial(d.login.Net, d.login.Addr); err == nil {
				go forward(server, client)
				go forward(client, server)
			}
		}
	}()
	login := d.login.Clone()
	login.Net, login.Addr = "tcp", listener.Addr().String()
	login.DialFunc = new(net.Dialer).DialContext
	return login
}

func TestSilentConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		for name, text := range map[string]string{"request": "SELECT min(due)", "answer": "large-payload"} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				d := migrated(t, mysqltest.Database(t, f), 1)
				d.exec(`INSERT INTO postrider_outbox (topic, payload) VALUES ('t', repeat('large-payload', 50000))`)
				d.write(keys)
				login := d.behindProxy(text, func(to net.Conn, packet []byte) {
					if name == "answer" {
						_, _ = to.Write(packet)
					}
					<-t.Context().Done()
				})
				if name == "request" {
					login.DialFunc = nil
				}
				var to destination
				start(t, relay.Config{Store: open(t, login), Owner: "first", Lease: silentLease, Routes: []relay.Route{to.route("main")}})
				d.arrived(&to)
			})
		}
	})
}

func TestSlowReadKeepsItsConnection(t *testing.T) {
	t.Parallel()
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		t.Parallel()
		const lease = 2 * silentLease
		d := migrated(t, mysqltest.Database(t, f), 1)
		d.exec(`INSERT INTO postrider_outbox (topic, payload) VALUES ('t', 'slow-payload')`)
		store := open(t, d.behindProxy("slow-payload", func(to net.Conn, packet []byte) {
			for i := range packet {
				time.Sleep(lease / 2 / time.Duration(len(packet)))
				_, _ = to.Write(packet[i : i+1])
			}
		}))
		held, err := store.Acquire(t.Context(), storage.Claim{Route: "main", Owner: "first", TTL: lease, Topics: []string{"**"}})
		must(t, err)
		_, err = held.Receive(t.Context(), 1)
		must(t, err)

		// An operator shares the relay's pool, and the server is silent while it works.
		d.exec(`CREATE TRIGGER slow BEFORE INSERT ON postrider_audit FOR EACH ROW SET @slept = sleep(3)`)
		_, err = admin.New(store.Admin()).Pause(t.Context(), "main", "anna", "")
		must(t, err)
	})
}

func TestSlowStatementOutlastsARefusedConnection(t *testing.T) {
	t.Parallel()
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		d := migrated(t, mysqltest.Database(t, f), 1)
		d.exec(`CREATE TRIGGER slow BEFORE INSERT ON postrider_audit FOR EACH ROW SET @slept = sleep(2)`)
		var isFull atomic.Bool
		login := d.behindProxy("INTO postrider_audit", func(to net.Conn, packet []byte) {
			isFull.Store(true)
			_, _ = to.Write(packet)
		})
		login.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			if isFull.Load() {
				return nil, errors.New("too many connections")
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		store := open(t, login)
		_, err := store.Acquire(t.Context(), storage.Claim{Route: "main", Owner: "first", TTL: silentLease, Topics: []string{"**"}})
		must(t, err)
		_, err = admin.New(store.Admin()).Pause(t.Context(), "main", "anna", "")
		must(t, err)
	})
}

// It is not parallel, because the registration affects all connections.
func TestRegisteredDialerIsNotBypassed(t *testing.T) {
	tunnel := errors.New("the tunnel is closed")
	for _, network := range []string{"tcp", "tunnel"} {
		mysql.RegisterDialContext(network, func(context.Context, string) (net.Conn, error) { return nil, tunnel })
		defer mysql.DeregisterDialContext(network)
		login := mysql.NewConfig()
		login.Net, login.Addr = network, "127.0.0.1:-1"
		if _, err := mysqlstore.Open(t.Context(), login); !errors.Is(err, tunnel) {
			t.Errorf("%s: got %v, want the error of the dialer", network, err)
		}
	}
}
