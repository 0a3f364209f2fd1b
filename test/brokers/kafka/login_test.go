package kafka_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// open opens a URL's publisher.
func open(t testing.TB, text string) *kafkabroker.Publisher {
	t.Helper()
	p, closeClient, err := kafkabroker.OpenPublisher(text)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := closeClient(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// newLoginRig has the users of kafkaserver.Users, who log in at the address. They have no rights.
func newLoginRig(t testing.TB) (r *rig, address string) {
	t.Helper()
	if k := apache(t); k != nil && k.Ours() {
		return &rig{k.Access, nil, newName(), t}, k.Login
	}
	options := []kfake.Opt{kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "admin", "admin")}
	for user, password := range kafkaserver.Users {
		for _, mechanism := range mechanisms {
			options = append(options, kfake.User(mechanism, user, password))
		}
	}
	r = newFake(t, kafkaserver.Config{Options: options, Login: plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()})
	return r, r.Seeds()[0]
}

var mechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}

// allow gives a user rights to a topic, and to those whose names begin with it.
func (r *rig) allow(user, topic string, operations ...kmsg.ACLOperation) {
	r.t.Helper()
	for _, operation := range operations {
		if err := r.Allow(r.t.Context(), user, kmsg.ACLResourceTypeTopic, topic, operation); err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestLogin(t *testing.T) {
	t.Parallel()
	r, address := newLoginRig(t)
	topic := r.topic(1, nil)
	r.allow("shop", topic, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	secret := kafkaserver.Users["shop"]
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, mechanism := range mechanisms {
		at := "@" + address + "/" + topic + "?tls=false&sasl=" + strings.ToLower(mechanism)
		brokertest.Publish(t, open(t, "kafka://shop:"+url.PathEscape(secret)+at), orders(t, 1)...)
		brokertest.Publish(t, open(t, "kafka://shop"+at+"&password_file="+url.QueryEscape(file)), orders(t, 1)...)

		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		started := time.Now()
		for _, result := range open(t, "kafka://shop:wr0ngpassword"+at).Publish(ctx, orders(t, 3)) {
			classes(t, "wrong password", result.Err, outbox.ClassUnavailable, true)
			if strings.Contains(result.Err.Error(), "wr0ng") {
				t.Errorf("the error shows the password: %v", result.Err)
			}
		}
		if ctx.Err() != nil {
			t.Errorf("%s: it took %v to find out", mechanism, time.Since(started))
		}
	}
	if n := len(r.records(topic)); n != 2*len(mechanisms) {
		t.Errorf("%d messages are there, want %d", n, 2*len(mechanisms))
	}
}

// kfake just closes the connection; Kafka says what is wrong before it does.
func TestLoginThatKafkaRefuses(t *testing.T) {
	t.Parallel()
	k := onlyApache(t)
	for _, result := range open(t, "kafka://shop:x@"+k.Login+"/orders?tls=false&sasl=plain").Publish(t.Context(), orders(t, 3)) {
		classes(t, "refused", result.Err, outbox.ClassUnavailable, true)
		if !contains(result.Err, "Invalid username or password") {
			t.Errorf("it does not say what Kafka says: %v", result.Err)
		}
	}
}

// A consumer with a wrong password says so, with an alarm, and ends when it is told to.
func TestConsumerWithAWrongPassword(t *testing.T) {
	t.Parallel()
	r, address := newLoginRig(t)
	topic := r.topic(1, nil)
	var log brokertest.Log
	c, closeConsumer, err := kafkabroker.OpenConsumer("kafka://mail:wr0ngpassword@"+address+"/"+topic+"?tls=false&sasl=plain&group="+r.name, kafkabroker.ConsumerConfig{Logger: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.Consume(ctx, new(brokertest.Tally).Handle) }()
	brokertest.Until(t, "it is told", func() bool {
		return (log.Has("during the login") || log.Has("Invalid username or password")) && log.Has("alarm=true")
	})
	if log.Has("wr0ng") {
		t.Error("the log shows the password")
	}
	cancel()
	started := time.Now()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if took := time.Since(started); took > 15*time.Second {
		t.Errorf("it took %v to stop", took)
	}
	if err := closeConsumer(); err != nil {
		t.Error(err)
	}
}

// Rights that are missing are an operator's to give.
func TestMissingRights(t *testing.T) {
	t.Parallel()
	r, address := newLoginRig(t)
	topic := r.topic(1, nil)
	r.allow("reader", topic, kmsg.ACLOperationDescribe)
	for _, user := range []string{"reader:d", "nobody:n"} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		for _, result := range open(t, "kafka://"+user+"@"+address+"/"+topic+"?tls=false&sasl=plain").Publish(ctx, orders(t, 3)) {
			classes(t, user, result.Err, outbox.ClassUnavailable, true)
		}
		cancel()
	}
}

// The rights that the package's documentation names are enough.
func TestRights(t *testing.T) {
	t.Parallel()
	r, address := newLoginRig(t)
	topic := r.topic(1, nil)
	r.allow("relay", topic, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	r.allow("mail", topic, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
	r.allow("mail", topic+".dlq", kmsg.ACLOperationWrite)
	for _, right := range []struct {
		user string
		kmsg.ACLResourceType
		kmsg.ACLOperation
	}{
		{"relay", kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationWrite},
		{"mail", kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead},
	} {
		if err := r.Allow(t.Context(), right.user, right.ACLResourceType, r.name, right.ACLOperation); err != nil {
			t.Fatal(err)
		}
	}
	msgs := orders(t, 4)
	at := address + "/" + topic + "?tls=false&sasl=plain"
	brokertest.Publish(t, open(t, "kafka://relay:r@"+at), msgs[:2]...)
	lease, end := open(t, "kafka://relay:r@"+at+"&transactional_id="+r.name).Fence("orders", 0)
	defer end()
	brokertest.Publish(t, lease, msgs[2:]...)
	c, _, err := kafkabroker.OpenConsumer("kafka://mail:m@"+at+"&group="+r.name, kafkabroker.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	brokertest.Consume(t, c, func(_ context.Context, m outbox.Message) error {
		if m.ID == msgs[0].ID {
			return outbox.Permanent(errors.New("poison"))
		}
		return nil
	})
	brokertest.Until(t, "all are handled", func() bool {
		n, err := r.Unread(t.Context(), r.name, topic)
		return err == nil && n == 0
	})
	r.once(topic+".dlq", msgs[0])
}

func pair(t testing.TB, cert, key string) tls.Certificate {
	t.Helper()
	p, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// newTLSRig wants the client's certificate at the address.
func newTLSRig(t testing.TB) (r *rig, address string, files certs.Files) {
	t.Helper()
	if k := apache(t); k != nil && k.Ours() {
		return &rig{k.Access, nil, newName(), t}, k.Secure, k.Certs
	}
	files, err := certs.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile(files.CA)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	server, client := pair(t, files.ServerCert, files.ServerKey), pair(t, files.ClientCert, files.ClientKey)
	r = newFake(t, kafkaserver.Config{
		Options: []kfake.Opt{kfake.TLS(&tls.Config{Certificates: []tls.Certificate{server}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert})},
		TLS:     &tls.Config{RootCAs: pool, ServerName: "127.0.0.1", Certificates: []tls.Certificate{client}},
	})
	return r, r.Seeds()[0], files
}

func TestTLS(t *testing.T) {
	t.Parallel()
	r, address, pki := newTLSRig(t)
	topic := r.topic(1, nil)
	base := "kafka://" + address + "/" + topic
	good := "?ca_file=" + pki.CA + "&cert_file=" + pki.ClientCert + "&key_file=" + pki.ClientKey
	msgs := orders(t, 3)
	brokertest.Publish(t, open(t, base+good), msgs...)
	r.once(topic, msgs...)
	for name, c := range map[string]struct {
		query string
		alarm bool
	}{
		"wrong CA":        {strings.Replace(good, pki.CA, pki.OtherCA, 1), true},
		"wrong name":      {good + "&server_name=kafka.example", true},
		"no certificate":  {"?ca_file=" + pki.CA, true},
		"TLS is left out": {"", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			for _, result := range open(t, base+c.query).Publish(ctx, orders(t, 2)) {
				classes(t, name, result.Err, outbox.ClassUnavailable, c.alarm)
			}
		})
	}
	var seen brokertest.Tally
	consumer, _, err := kafkabroker.OpenConsumer(base+good+"&group="+r.name, kafkabroker.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- consumer.Consume(ctx, seen.Handle) }()
	r.nothingLeft(topic)
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	seen.Once(t, msgs...)
}
