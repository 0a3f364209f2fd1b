package redis_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
)

// open makes a publisher of a URL.
func (r *rig) open(url string) *redisbroker.Publisher {
	r.t.Helper()
	p, end, err := redisbroker.OpenPublisher(url)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = end() })
	return p
}

func TestWrongCredentials(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, addr, password := r.stream(), r.server.Addr(), r.server.Password()
	brokertest.Refused(t, r.open("redis://:s3cret@"+addr+"?stream="+stream), "s3cret", "WRONGPASS")
	brokertest.Refused(t, r.open("redis://nobody:s3cret@"+addr+"?stream="+stream), "s3cret", "WRONGPASS")
	brokertest.Refused(t, r.open("redis://"+addr+"?stream="+stream), "", "password_file=")
	brokertest.Refused(t, r.open("redis://:"+password+"@"+addr+"/9999?stream="+stream), password, "DB index")
	brokertest.Refused(t, r.open("redis://:"+password+"@no-such-host.invalid?stream="+stream), password, "no-such-host.invalid")

	// The password is read for each connection.
	file := filepath.Join(t.TempDir(), "password")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("s3cret")
	p := r.open("redis://default@" + addr + "?stream=" + stream + "&password_file=" + file)
	brokertest.Refused(t, p, "s3cret", "WRONGPASS")
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	brokertest.Refused(t, p, "", "no password to log in with")
	write(password + "\n")
	brokertest.Publish(t, p, brokertest.Orders(t, 2)...)
}

// A user who may log in, and add to one stream but not to another.
func TestNoRights(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	open, closed, user := r.stream(), r.stream(), r.name("user")
	r.do("acl", "setuser", user, "on", ">secret", "~"+open, "+xadd")
	t.Cleanup(func() { _ = r.admin.Do(context.Background(), "acl", "deluser", user).Err() })
	at := "redis://" + user + ":secret@" + r.server.Addr()
	brokertest.Refused(t, r.open(at+"?stream="+closed), "secret", "NOPERM")
	brokertest.Refused(t, r.open(at+"/1?stream="+open), "secret", "NOPERM") // SELECT

	msgs := brokertest.Orders(t, 20)
	for i := range msgs {
		msgs[i].Topic = open
	}
	msgs[9].Topic = closed
	results := r.open(at+"?stream={topic}").Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); len(got) != 1 || got[0] != 9 {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[9:10], brokertest.Halted)
	r.once(open, append(msgs[:9:9], msgs[10:]...)...)

	var log brokertest.Log
	c, end, err := redisbroker.OpenConsumer(at, redisbroker.ConsumerConfig{Stream: open, Group: group, Logger: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	stop := brokertest.Consume(t, c, func(context.Context, outbox.Message) error { return nil })
	brokertest.Until(t, "the log says so", func() bool { return log.Has("NOPERM") })
	if err := errors.Join(stop(), end()); err != nil || !strings.Contains(log.String(), "alarm=true") || strings.Contains(log.String(), "secret") {
		t.Errorf("%v %s", err, log.String())
	}
}

// The rights that the documentation names are enough.
func TestRights(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, relay, mail := r.stream(), r.name("relay"), r.name("mail")
	r.do("acl", "setuser", relay, "on", ">secret", "~"+stream, "+xadd")
	r.do("acl", "setuser", mail, "on", ">secret", "~"+stream, "~"+stream+":dead", "+@stream", "+eval", "+evalsha", "+multi", "+exec")
	t.Cleanup(func() { _ = r.admin.Do(context.Background(), "acl", "deluser", relay, mail).Err() })
	msgs := brokertest.Orders(t, 10)
	brokertest.Publish(t, r.open("redis://"+relay+":secret@"+r.server.Addr()+"?stream="+stream), msgs...)
	var log brokertest.Log
	var seen brokertest.Tally
	c, end, err := redisbroker.OpenConsumer("redis://"+mail+":secret@"+r.server.Addr()+"?group="+group+"&stream="+stream, redisbroker.ConsumerConfig{Delete: true, Logger: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	stop := brokertest.Consume(t, c, func(_ context.Context, m outbox.Message) error {
		seen.Note(m)
		if m.ID == msgs[3].ID {
			return outbox.Permanent(errors.New("never"))
		}
		return nil
	})
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == 10 && len(r.entries(stream)) == 0 })
	if err := errors.Join(stop(), end()); err != nil {
		t.Error(err)
	}
	seen.Each(t, msgs, 1)
	r.once(stream+":dead", msgs[3])
	if text := log.String(); strings.Contains(text, "NOPERM") {
		t.Error(text)
	}
	if names := r.do("xinfo", "consumers", stream, group).([]any); len(names) != 0 {
		t.Errorf("the consumer has left its name: %v", names)
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream := r.stream()
	at := func(query string) *redisbroker.Publisher {
		return r.open("rediss://:" + r.server.Password() + "@" + r.server.TLSAddr() + "/0?stream=" + stream + query)
	}
	brokertest.Publish(t, at("&ca_file="+pki.CA), brokertest.Orders(t, 2)...)
	brokertest.Publish(t, at("&server_name="+certs.ServerName+"&ca_file="+pki.CA), brokertest.Orders(t, 2)...)
	brokertest.Publish(t, at("&ca_file="+pki.CA+"&cert_file="+pki.ClientCert+"&key_file="+pki.ClientKey), brokertest.Orders(t, 2)...)
	password := r.server.Password()
	brokertest.Refused(t, at("&ca_file="+pki.OtherCA), password, "certificate")
	brokertest.Refused(t, at(""), password, "certificate")
	brokertest.Refused(t, at("&server_name=other.example&ca_file="+pki.CA), password, "other.example")

	var seen brokertest.Tally
	c, end, err := redisbroker.OpenConsumer(fmt.Sprintf("rediss://:%s@%s/0?stream=%s&group=%s&ca_file=%s", password, r.server.TLSAddr(), stream, group, pki.CA), redisbroker.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	stop := brokertest.Consume(t, c, seen.Handle)
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == 6 })
	if err := errors.Join(stop(), end()); err != nil {
		t.Error(err)
	}
}

// A client certificate that the server insists on.
func TestNoClientCertificate(t *testing.T) {
	t.Parallel()
	own := ownRig(t, redisOptionsTLS(map[string]string{"tls-auth-clients": "yes"}))
	stream := own.name("stream")
	url := "rediss://:" + own.server.Password() + "@" + own.server.TLSAddr() + "/0?stream=" + stream + "&ca_file=" + pki.CA
	strange := own.open(url)
	brokertest.Until(t, "the server's reason is seen, and not the end of the connection first", func() bool {
		err := strange.Publish(t.Context(), brokertest.Orders(t, 1))[0].Err
		return outbox.IsAlarm(err) && strings.Contains(err.Error(), "certificate")
	})
	brokertest.Publish(t, own.open(url+"&cert_file="+pki.ClientCert+"&key_file="+pki.ClientKey), brokertest.Orders(t, 1)...)
}

// A client for one server, at a server of a cluster.
func TestClusterNeedsItsClient(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t)
	client := redis.NewClient(&redis.Options{Addr: nodes[0].server.Addr(), Password: nodes[0].server.Password(), MaxRetries: -1})
	t.Cleanup(func() { _ = client.Close() })
	results := nodes[0].publisher(redisbroker.PublisherConfig{Client: client, Stream: "{topic}"}).Publish(t.Context(), everywhere(t, 20))
	moved := brokertest.Failed(results)
	if len(moved) == 0 || len(moved) == 20 {
		t.Fatalf("%v have failed, want those of the other node", moved)
	}
	for _, i := range moved {
		brokertest.Wants(t, results[i:i+1], brokertest.Halted)
	}
}
