package rabbit_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/broker/rabbitbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
)

func refused(t *testing.T, p outbox.Publisher, secret string, texts ...string) {
	t.Helper()
	brokertest.Wants(t, brokertest.Refused(t, p, secret, texts...), brokertest.ShutOut)
}

func TestWrongCredentials(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(classic)
	at := func(change func(s *rabbitbroker.Server)) *rabbitbroker.Publisher {
		s := r.at(r.server.Addr())
		change(&s)
		return r.publisher(rabbitbroker.PublisherConfig{Server: s, RoutingKey: queue})
	}
	password := func(text string, err error) func() (string, error) {
		return func() (string, error) { return text, err }
	}
	refused(t, at(func(s *rabbitbroker.Server) { s.Password = password("s3cret-but-wrong", nil) }), "s3cret-but-wrong")
	refused(t, at(func(s *rabbitbroker.Server) { s.User = "nobody" }), r.server.Password())
	refused(t, at(func(s *rabbitbroker.Server) { s.Password = nil }), "")
	refused(t, at(func(s *rabbitbroker.Server) { s.Password = password("", errors.New("no such file")) }), "", "no such file")
	refused(t, at(func(s *rabbitbroker.Server) { s.VHost = "nowhere" }), r.server.Password(), "nowhere")
	refused(t, at(func(s *rabbitbroker.Server) { s.Addrs = []string{"no-such-host.invalid:5672"} }), r.server.Password(), "no-such-host.invalid")
}

// A user that may log in, and publish to one exchange but not to another.
func TestNoRights(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue, open, closed := r.queue(classic), r.exchange(amqp.ExchangeFanout), r.exchange(amqp.ExchangeFanout)
	r.bind(queue, "", open, nil)
	r.bind(queue, "", closed, nil)
	user := r.user(open, "")
	s := r.at(r.server.Addr())
	s.User, s.Password = user, func() (string, error) { return user, nil }
	results := r.publisher(rabbitbroker.PublisherConfig{Server: s, Exchange: closed}).Publish(t.Context(), brokertest.Orders(t, 5))
	brokertest.Wants(t, results, brokertest.Halted)

	msgs := brokertest.Orders(t, 20)
	for i := range msgs {
		msgs[i].Topic = open
	}
	msgs[9].Topic = closed
	results = r.publisher(rabbitbroker.PublisherConfig{Server: s, Exchange: "{topic}"}).Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); len(got) != 1 || got[0] != 9 {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[9:10], brokertest.Halted)
	brokertest.AtLeastOnce(t, r.ids(queue), append(msgs[:9:9], msgs[10:]...)...)

	var log brokertest.Log
	c := r.consumer(rabbitbroker.ConsumerConfig{Server: s, Queue: queue, Logger: log.Logger()})
	stop := brokertest.Consume(t, c, func(context.Context, outbox.Message) error { return nil })
	brokertest.Until(t, "the log says so", func() bool { return strings.Contains(log.String(), "ACCESS_REFUSED") })
	if err := stop(); err != nil || !strings.Contains(log.String(), "alarm=true") {
		t.Errorf("%v %s", err, log.String())
	}
}

// user makes one whose password is its name, with the rights to write to one exchange and to
// read from one queue.
func (r *rig) user(exchange, queue string) string {
	r.t.Helper()
	name := r.name("user")
	r.eval(fmt.Sprintf(`rabbit_auth_backend_internal:add_user(<<"%s">>, <<"%s">>, <<"test">>)`, name, name))
	r.eval(fmt.Sprintf(`rabbit_auth_backend_internal:set_permissions(<<"%s">>, <<"/">>, <<"^$">>, <<"^%s$">>, <<"^%s$">>, <<"test">>)`, name, exchange, queue))
	return name
}

func TestURLs(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	queue := r.queue(classic)
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(r.server.Password()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		fmt.Sprintf("amqp://%s:%s@%s/?routing_key=%s", r.server.User(), r.server.Password(), r.server.Addr(), queue),
		fmt.Sprintf("amqp://%s@%s,%s/%%2F?routing_key=%s&password_file=%s&heartbeat=5&name=test", r.server.User(), brokertest.ClosedAddr(t), r.server.Addr(), queue, url.QueryEscape(file)),
	} {
		p, end, err := rabbitbroker.OpenPublisher(text)
		if err != nil {
			t.Fatal(err)
		}
		msgs := brokertest.Orders(t, 3)
		brokertest.Publish(t, p, msgs...)
		if err := end(); err != nil {
			t.Error(err)
		}
		var seen brokertest.Tally
		c, end, err := rabbitbroker.OpenConsumer(strings.Replace(text, "routing_key=", "queue=", 1), rabbitbroker.ConsumerConfig{})
		if err != nil {
			t.Fatal(err)
		}
		stop := brokertest.Consume(t, c, seen.Handle)
		brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == len(msgs) })
		if err := errors.Join(stop(), end()); err != nil {
			t.Error(err)
		}
	}
	// The password is read for each connection.
	p, end, err := rabbitbroker.OpenPublisher(fmt.Sprintf("amqp://%s@%s?routing_key=%s&password_file=%s", r.server.User(), r.server.Addr(), queue, file))
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	if err := os.WriteFile(file, []byte("changed"), 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, p, "changed")
	if err := os.WriteFile(file, []byte(r.server.Password()), 0o600); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
}

func TestTLS(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	// The first handshake is slow, and would count towards the time limit of a connection: we read
	// the system's certificates, and the server compiles its code for TLS.
	var unknown x509.UnknownAuthorityError
	if _, err := tls.Dial("tcp", r.server.TLSAddr(), &tls.Config{ServerName: certs.ServerName}); !errors.As(err, &unknown) {
		t.Fatalf("a handshake without the server's authority: %v", err)
	}
	queue := r.queue(classic)
	open := func(addr, user, query string) *rabbitbroker.Publisher {
		t.Helper()
		p, end, err := rabbitbroker.OpenPublisher("amqps://" + user + addr + "/?routing_key=" + queue + "&" + query)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = end() })
		return p
	}
	addr, user, password := r.server.TLSAddr(), r.server.User()+":"+r.server.Password()+"@", r.server.Password()
	brokertest.Publish(t, open(addr, user, "ca_file="+pki.CA), brokertest.Orders(t, 2)...)
	brokertest.Publish(t, open(addr, user, "server_name="+certs.ServerName+"&ca_file="+pki.CA), brokertest.Orders(t, 2)...)
	brokertest.Publish(t, open(addr, user, "ca_file="+pki.CA+"&cert_file="+pki.ClientCert+"&key_file="+pki.ClientKey), brokertest.Orders(t, 2)...)
	refused(t, open(addr, user, "ca_file="+pki.OtherCA), password, "certificate")
	refused(t, open(addr, user, ""), password, "certificate")
	refused(t, open(addr, user, "server_name=other.example&ca_file="+pki.CA), password, "other.example")
	refused(t, open(r.server.Addr(), user, "ca_file="+pki.CA), password)

	external := "auth=external&ca_file=" + pki.CA + "&cert_file=" + pki.ClientCert + "&key_file=" + pki.ClientKey
	refused(t, open(addr, "", external), "")
	r.eval(fmt.Sprintf(`rabbit_auth_backend_internal:add_user(<<"%s">>, <<"unused">>, <<"test">>)`, certs.ClientName))
	r.eval(fmt.Sprintf(`rabbit_auth_backend_internal:set_permissions(<<"%s">>, <<"/">>, <<"">>, <<".*">>, <<".*">>, <<"test">>)`, certs.ClientName))
	brokertest.Publish(t, open(addr, "", external), brokertest.Orders(t, 2)...)
}
