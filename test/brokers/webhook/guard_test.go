package webhook

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/postrider/postrider/broker/webhookbroker"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func (s *server) port() int { return s.Listener.Addr().(*net.TCPAddr).Port }

// Each spelling means the test's own server. The other ranges are tested beside the code, without
// a connection.
func TestPrivateAddressesAreRefused(t *testing.T) {
	t.Parallel()
	s := serve(t, nil)
	for _, host := range []string{"127.0.0.1", "localhost", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[0:0:0:0:0:FFFF:7F00:0001]"} {
		url := fmt.Sprintf("http://%s:%d/hook#signed=false", host, s.port())
		before := len(s.got())
		brokertest.Wants(t, send(t, open(t, url), 2), brokertest.ShutOut, "is not a public address", "allow=")
		brokertest.Wants(t, send(t, open(t, url+"&allow=10.0.0.0/8,127.0.0.2"), 1), brokertest.ShutOut, "is not a public address")
		brokertest.CheckFails(t, open(t, url), brokertest.Halted, "is not a public address")
		if len(s.got()) != before {
			t.Errorf("%s was called", host)
		}
		brokertest.Publish(t, open(t, url+"&allow=127.0.0.1"), brokertest.Orders(t, 1)...)
	}
}

// A redirect is not followed: not to a private address, and not to an allowed one.
func TestRedirects(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"127.0.0.2:0", "127.0.0.1:0"} {
		private := newServer(t, address, nil)
		private.Start()
		for _, status := range []int{301, 302, 303, 307, 308} {
			s := serve(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, private.URL+"/admin", status) })
			brokertest.Wants(t, send(t, open(t, s.to("/hook")), 1), brokertest.Halted, "redirects are not followed", private.URL+"/admin")
		}
		if n := len(private.got()); n > 0 {
			t.Errorf("%s has got %d requests", address, n)
		}
	}
}

// The name server answers the check with an allowed address, and then with another.
func TestNameThatChanges(t *testing.T) {
	t.Parallel()
	allowed := serve(t, nil)
	private := newServer(t, fmt.Sprint("127.0.0.2:", allowed.port()), nil)
	private.Start()
	var asked atomic.Int32
	p, err := webhookbroker.NewPublisher(webhookbroker.PublisherConfig{
		URL: fmt.Sprintf("http://hooks.test:%d/hook", allowed.port()), Secrets: []string{newSecret()},
		Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
		Resolver: nameServer(t, func() [4]byte {
			return [4]byte{127, 0, 0, byte(min(asked.Add(1), 2))}
		}),
	})
	must(t, err)
	defer p.Close()
	brokertest.Check(t, p)
	brokertest.Wants(t, send(t, p, 1), brokertest.ShutOut, "127.0.0.2 is not a public address")

	// One request asks once, so it goes to the address that was checked.
	asked.Store(0)
	brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
	if len(private.got()) != 0 || len(allowed.got()) != 1 {
		t.Errorf("%d requests to the private address, %d to the allowed one", len(private.got()), len(allowed.got()))
	}
}

// nameServer starts a name server that has one IPv4 address for every name.
func nameServer(t *testing.T, address func() [4]byte) *net.Resolver {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		for packet := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(packet)
			var m dnsmessage.Message
			if err != nil || m.Unpack(packet[:n]) != nil {
				return
			}
			m.Response, m.Authoritative = true, true
			if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: address()}}}
			}
			if answer, err := m.Pack(); err == nil {
				_, _ = conn.WriteTo(answer, from) // the client would ask again
			}
		}
	}()
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", conn.LocalAddr().String())
	}}
}
