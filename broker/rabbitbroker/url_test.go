package rabbitbroker

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestURLIsRead(t *testing.T) {
	for _, c := range []struct {
		text, addrs, vhost, user, password string
	}{
		{"amqp://host", "host:5672", "", "guest", "guest"},
		{"amqps://host/%2F", "host:5671", "/", "guest", "guest"},
		{"amqp://u:p@a,b:2/v%2Fw", "a:5672 b:2", "v/w", "u", "p"},
	} {
		_, s, err := parse(c.text)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		password, err := s.Password()
		if got := strings.Join(s.Addrs, " "); got != c.addrs || s.VHost != c.vhost || s.User != c.user || password != c.password || err != nil {
			t.Errorf("%s: %s %q %q %q %v", c.text, got, s.VHost, s.User, password, err)
		}
	}
	for text, beat := range map[string]time.Duration{"5": 5 * time.Second, "1m": time.Minute} {
		if _, s, err := parse("amqp://h/?name=n&heartbeat=" + text); err != nil || s.Heartbeat != beat || s.Name != "n" {
			t.Errorf("%+v %v", s, err)
		}
	}
	p, end, err := OpenPublisher("amqp://h/?exchange={topic}.x&routing_key={type}.%23&unrouted=dropped")
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	if got := p.Destination(&outbox.Message{Topic: "orders"}); got != "orders.x" || !p.unrouted {
		t.Errorf("destination %q, unrouted %t", got, p.unrouted)
	}
}

// What is wrong with every broker's URL is tested where it is read.
func TestURLsThatAreWrong(t *testing.T) {
	for text, want := range map[string]string{
		"kafka://h?exchange=x":                          "amqp:// or amqps://",
		"amqp://u:hunter2@h":                            "exchange=",
		"amqp://u:hunter2@h?exchange=x&queue=y":         `"queue" is not known: there are exchange, routing_key, unrouted, auth`,
		"amqp://u:hunter2@h?exchange=x&heartbeat=often": "heartbeat=often",
		"amqp://u:hunter2@h?exchange=x&heartbeat=0":     "heartbeat=0",
		"amqp://u:hunter2@h?exchange=x&heartbeat=10ms":  "heartbeat",
		"amqp://u:hunter2@h?exchange=x&unrouted=maybe":  "unrouted=maybe",
		"amqp://u:hunter2@h?exchange=x&auth=kerberos":   "auth=kerberos",
		"amqps://u:hunter2@h?exchange=x&auth=external":  "auth=external",
		"amqps://h?exchange=x&auth=external":            "cert_file=",
		"amqp://u:hunter2@h?exchange=x&ca_file=ca.pem":  "needs amqps://",
		"amqp://:hunter2@h?exchange=x":                  "no user",
		"amqp://u:hunter2@h?exchange={table}":           "{table}",
	} {
		_, _, err := OpenPublisher(text)
		if err == nil {
			t.Errorf("%s: accepted", text)
			continue
		}
		if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: want %q and no password: %v", text, want, err)
		}
	}
	for text, want := range map[string]string{
		"amqp://h":            "a queue is required (in a URL: ?queue=NAME)",
		"amqp://h?exchange=x": `"exchange" is not known: there are queue`,
	} {
		if _, _, err := OpenConsumer(text, ConsumerConfig{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
	if _, _, err := OpenConsumer("amqp://h?queue=x", ConsumerConfig{Queue: "y"}); err == nil || !strings.Contains(err.Error(), `"y"`) {
		t.Error(err)
	}
	for _, server := range []Server{{TLS: &tls.Config{}}, {User: "mail"}} {
		if _, _, err := OpenConsumer("amqp://h?queue=x", ConsumerConfig{Server: server}); err == nil || !strings.Contains(err.Error(), "either a URL or a server") {
			t.Errorf("%+v: %v", server, err)
		}
	}
	if c, _, err := OpenConsumer("amqp://h?queue=x", ConsumerConfig{Handlers: 3}); err != nil || c.cfg.Queue != "x" || c.cfg.Handlers != 3 || !slices.Equal(c.cfg.Server.Addrs, []string{"h:5672"}) {
		t.Error(err)
	}
}
