package nats_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/postrider/postrider/broker/natsbroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
	"github.com/postrider/postrider/test/internal/natsserver"
)

// open makes a publisher of a URL.
func (r *rig) open(url string) *natsbroker.Publisher {
	r.t.Helper()
	p, end, err := natsbroker.OpenPublisher(url)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = end() })
	return p
}

func write(t *testing.T, text string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestWrongCredentials(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	stream, addr, password := r.stream(nil), r.server.Addr(), r.server.Password()
	brokertest.Refused(t, r.open("nats://admin:s3cret@"+addr+"/"+stream), "s3cret", "Authorization Violation", addr)
	brokertest.Refused(t, r.open("nats://:s3cret@"+addr+"/"+stream), "s3cret", "Authorization Violation")
	brokertest.Refused(t, r.open("nats://"+addr+"/"+stream), "s3cret", "Authorization Violation")
	brokertest.Refused(t, r.open("nats://admin:"+password+"@no-such-host.invalid/"+stream), password, "no-such-host.invalid")

	// The password is read for each connection.
	file := write(t, "s3cret")
	p := r.open("nats://admin@" + addr + "/" + stream + "?password_file=" + file)
	brokertest.Refused(t, p, "s3cret", "Authorization Violation")
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	brokertest.Refused(t, p, "s3cret", "no password to log in with", file)
	if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	brokertest.Publish(t, p, brokertest.Orders(t, 2)...)
}

// Users who may do a part only.
func TestRights(t *testing.T) {
	t.Parallel()
	seed, public := userKey(t)
	users := fmt.Sprintf(`
{ user: relay, password: secret, permissions: { publish: ["orders.>", "$JS.API.STREAM.NAMES"], subscribe: "_INBOX.>" } }
{ user: deaf, password: secret, permissions: { publish: ">", subscribe: "nothing" } }
{ user: mail, password: secret, permissions: { subscribe: "_INBOX.>", publish: ["dead.ORDERS", "$JS.API.STREAM.INFO.ORDERS",
	"$JS.API.CONSUMER.INFO.ORDERS.mail", "$JS.API.CONSUMER.CREATE.ORDERS.mail", "$JS.API.CONSUMER.CREATE.ORDERS.mail.>",
	"$JS.API.CONSUMER.MSG.NEXT.ORDERS.mail", "$JS.ACK.ORDERS.mail.>", "$JS.ACK.*.*.ORDERS.mail.>"] } }
{ nkey: %s }`, public)
	r := ownRig(t, natsserver.Options{Users: users})
	r.create(streamConfig("ORDERS", "orders.>", "bills"))
	r.create(streamConfig("DEAD", "dead.>"))
	at := r.server.Addr()

	brokertest.Refused(t, r.open("nats://relay:secret@"+at+"/bills"), "secret", "Permissions Violation", "bills")
	for range 30 { // the server's reason and the end of the connection may be seen in either order
		brokertest.Refused(t, r.open("nats://deaf:secret@"+at+"/bills"), "secret", "Permissions Violation for Subscription") // though it arrives
	}
	msgs := brokertest.Orders(t, 20)
	for i := range msgs {
		msgs[i].Topic = "orders.new"
	}
	msgs[9].Topic, msgs[10].Topic = "bills", "orders"
	results := r.open("nats://relay:secret@"+at+"/{topic}").Publish(t.Context(), msgs)
	if got := brokertest.Failed(results); len(got) != 2 || got[0] != 9 || got[1] != 10 {
		t.Fatalf("%v failed", got)
	}
	brokertest.Wants(t, results[9:11], brokertest.Halted, "Permissions Violation")
	brokertest.Publish(t, r.open("nats://"+at+"/orders.new?nkey_file="+write(t, seed)), msgs[9:11]...)

	// The rights that the documentation names are enough.
	var log brokertest.Log
	defer func() {
		if t.Failed() {
			t.Log(log.String())
		}
	}()
	var seen brokertest.Tally
	c, _, err := natsbroker.OpenConsumer("nats://mail:secret@"+at+"/orders.*?stream=ORDERS&group=mail", natsbroker.ConsumerConfig{Logger: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	stop := brokertest.Consume(t, c, func(_ context.Context, m outbox.Message) error {
		if seen.Note(m); m.ID == msgs[3].ID {
			return outbox.Permanent(errors.New("never"))
		}
		return nil
	})
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == 20 && r.mustLeft("ORDERS") == 0 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	seen.Each(t, msgs, 1)
	r.once("DEAD", msgs[3])
	silent(t, "iolation", log.String())

	// One that is missing is told.
	for url, right := range map[string]string{
		"nats://mail:secret@" + at + "?stream=ORDERS&group=print": "Permissions Violation for Publish",
		"nats://deaf:secret@" + at + "?stream=ORDERS&group=mail":  "Permissions Violation for Subscription",
	} {
		log = brokertest.Log{}
		if c, _, err = natsbroker.OpenConsumer(url, natsbroker.ConsumerConfig{Logger: log.Logger()}); err != nil {
			t.Fatal(err)
		}
		stop = brokertest.Consume(t, c, seen.Handle)
		brokertest.Until(t, "the log says so", says(&log, right))
		if err := stop(); err != nil || !strings.Contains(log.String(), "alarm=true") {
			t.Errorf("%v %s", err, log.String())
		}
	}
}

// userKey makes a user's NKey.
func userKey(t *testing.T) (seed, public string) {
	t.Helper()
	key, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	text, err := key.Seed()
	if err == nil {
		public, err = key.PublicKey()
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(text), public
}

func TestToken(t *testing.T) {
	t.Parallel()
	r := ownRig(t, natsserver.Options{Settings: `authorization { token: "s3cr3t" }`, Login: []nats.Option{nats.Token("s3cr3t")}})
	stream, at := r.stream(nil), r.server.Addr()
	brokertest.Publish(t, r.open("nats://:s3cr3t@"+at+"/"+stream), brokertest.Orders(t, 2)...)
	brokertest.Publish(t, r.open("nats://"+at+"/"+stream+"?password_file="+write(t, "s3cr3t\n")), brokertest.Orders(t, 2)...)
	brokertest.Refused(t, r.open("nats://:0ther@"+at+"/"+stream), "0ther", "Authorization Violation")
}

// Users whom an operator has signed, with credentials in a file; one that expires is shut
// out, and let in again with a new file.
func TestCredentials(t *testing.T) {
	t.Parallel()
	operator, account, system := must(nkeys.CreateOperator())(t), must(nkeys.CreateAccount())(t), must(nkeys.CreateAccount())(t)
	operatorID, accountID, systemID := must(operator.PublicKey())(t), must(account.PublicKey())(t), must(system.PublicKey())(t)
	accountClaims := jwt.NewAccountClaims(accountID)
	accountClaims.Limits.JetStreamLimits = jwt.JetStreamLimits{DiskStorage: -1, MemoryStorage: -1, Streams: -1, Consumer: -1}
	creds := func(expires time.Duration) string {
		seed, public := userKey(t)
		claims := jwt.NewUserClaims(public)
		if expires > 0 {
			claims.Expires = time.Now().Add(expires).Unix()
		}
		return string(must(jwt.FormatUserConfig(must(claims.Encode(account))(t), []byte(seed)))(t))
	}
	admin := write(t, creds(0))
	settings := fmt.Sprintf("operator: %s\nsystem_account: %s\nresolver: MEMORY\nresolver_preload: { %s: %s, %[2]s: %[5]s }\n",
		must(jwt.NewOperatorClaims(operatorID).Encode(operator))(t), systemID,
		accountID, must(accountClaims.Encode(operator))(t), must(jwt.NewAccountClaims(systemID).Encode(operator))(t))
	r := ownRig(t, natsserver.Options{Settings: settings, Login: []nats.Option{nats.UserCredentials(admin)}})
	stream, at := r.stream(nil), r.server.Addr()
	file := write(t, creds(3*time.Second))
	p := r.open("nats://" + at + "/" + stream + "?creds_file=" + file)
	brokertest.Publish(t, p, brokertest.Orders(t, 2)...)
	brokertest.Until(t, "the user has expired", func() bool {
		result := p.Publish(t.Context(), brokertest.Orders(t, 1))[0]
		return result.Err != nil && outbox.IsAlarm(result.Err)
	})
	if err := os.WriteFile(file, []byte(creds(0)), 0o600); err != nil {
		t.Fatal(err)
	}
	taken(t, p, brokertest.Orders(t, 2))
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pki, err := certs.Write(dir)
	if err != nil {
		t.Fatal(err)
	}
	r := ownRig(t, natsserver.Options{CAFile: pki.CA, CertFile: pki.ServerCert, KeyFile: pki.ServerKey})
	stream, password := r.stream(nil), r.server.Password()
	at := func(query string) *natsbroker.Publisher {
		return r.open("tls://admin:" + password + "@" + r.server.Addr() + "/" + stream + query)
	}
	brokertest.Publish(t, at("?ca_file="+pki.CA), brokertest.Orders(t, 2)...)
	brokertest.Publish(t, at("?ca_file="+pki.CA+"&server_name="+certs.ServerName), brokertest.Orders(t, 2)...)
	brokertest.Refused(t, at("?ca_file="+pki.OtherCA), password, "certificate")
	brokertest.Refused(t, at(""), password, "certificate")
	brokertest.Refused(t, at("?ca_file="+pki.CA+"&server_name=other.example"), password, "other.example")
	brokertest.Refused(t, r.open("nats://admin:"+password+"@"+r.server.Addr()+"/"+stream), password, "certificate") // the server wants TLS

	var seen brokertest.Tally
	c, _, err := natsbroker.OpenConsumer(fmt.Sprintf("tls://admin:%s@%s?stream=%s&group=%s&ca_file=%s", password, r.server.Addr(), stream, group, pki.CA), natsbroker.ConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	brokertest.Consume(t, c, seen.Handle)
	brokertest.Until(t, "all are handled", func() bool { return seen.Distinct() == 4 })
}

// A client certificate that the server insists on.
func TestNoClientCertificate(t *testing.T) {
	t.Parallel()
	pki, err := certs.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := ownRig(t, natsserver.Options{
		CAFile: pki.CA, CertFile: pki.ServerCert, KeyFile: pki.ServerKey, VerifyClients: true,
		Login: []nats.Option{nats.ClientCert(pki.ClientCert, pki.ClientKey)},
	})
	stream := r.stream(nil)
	url := "tls://" + r.server.Addr() + "/" + stream + "?ca_file=" + pki.CA
	for range 20 { // what is seen first, the server's reason or the end of the connection, is chance
		brokertest.Refused(t, r.open(url), "secret", "certificate")
	}
	brokertest.Publish(t, r.open(url+"&cert_file="+pki.ClientCert+"&key_file="+pki.ClientKey), brokertest.Orders(t, 1)...)
}
