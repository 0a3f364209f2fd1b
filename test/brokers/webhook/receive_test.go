package webhook

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// signed returns a request as another sender would make it, with the specification's library.
func signed(t *testing.T, secret, id string, at time.Time, body string) request {
	signer, err := standard.NewWebhook(secret)
	must(t, err)
	signature, err := signer.Sign(id, at, []byte(body))
	must(t, err)
	return request{"/", http.Header{"Webhook-Id": {id}, "Webhook-Timestamp": {fmt.Sprint(at.Unix())}, "Webhook-Signature": {signature}}, []byte(body)}
}

// with returns the request with another value of a header.
func (r request) with(name, value string) request {
	r.header = r.header.Clone()
	r.header.Set(name, value)
	return r
}

// answers makes the request, and checks the status and a part of the answer. It returns the headers.
func (s *server) answers(t *testing.T, r request, status int, text string) http.Header {
	t.Helper()
	out, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL+r.uri, bytes.NewReader(r.body))
	must(t, err)
	out.Header = r.header
	response, err := s.Client().Do(out)
	must(t, err)
	defer response.Body.Close()
	said, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !strings.Contains(string(said), text) {
		t.Errorf("the answer is %d %q (%v), want %d with %q", response.StatusCode, said, err, status, text)
	}
	return response.Header
}

// effects returns a handler with an inbox in PostgreSQL, and a count of its effects.
func effects(t *testing.T) (inbox.Handler, func() int) {
	pool, err := pgxpool.New(t.Context(), pgtemplate.Migrated(t, pgstore.Options{}))
	must(t, err)
	t.Cleanup(pool.Close)
	_, err = pool.Exec(t.Context(), `CREATE TABLE effect (id uuid)`)
	must(t, err)
	handle := inbox.Once(pgstore.Inbox{DB: pool}, "shop", func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effect VALUES ($1)`, m.ID)
		return err
	})
	return handle, func() (n int) {
		must(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM effect`).Scan(&n))
		return n
	}
}

func TestOldTimestamp(t *testing.T) {
	t.Parallel()
	secret := newSecret()
	var seen brokertest.Tally
	s := receive(t, httpinbox.Config{Secrets: []string{secret}}, seen.Handle)
	for _, age := range []time.Duration{301 * time.Second, -10 * time.Minute, 50 * 365 * 24 * time.Hour} {
		old := signed(t, secret, "msg_1", time.Now().Add(-age), "{}")
		s.answers(t, old, http.StatusUnauthorized, "check both clocks")
		s.answers(t, old.with("webhook-timestamp", fmt.Sprint(time.Now().Unix())), http.StatusUnauthorized, "no signature matches")
	}
	s.answers(t, signed(t, secret, "msg_1", time.Now().Add(-time.Minute), "{}"), http.StatusNoContent, "")
	if seen.Total() != 1 {
		t.Errorf("%d were handled", seen.Total())
	}
}

// A recorded request has no second effect, and its signature fits nothing else.
func TestReplayedSignature(t *testing.T) {
	t.Parallel()
	handle, count := effects(t)
	secret := newSecret()
	s := receive(t, httpinbox.Config{Secrets: []string{secret}}, handle)
	write(t, s.keyFile, secret)
	brokertest.Publish(t, open(t, s.to("/")), brokertest.Orders(t, 1)...)
	foreign := signed(t, secret, "msg_2KWPBgLlAfxdpx2AI54pPJ85f4W", time.Now(), `{"a":1}`)
	for _, recorded := range []request{s.got()[0], foreign} {
		s.answers(t, recorded, http.StatusNoContent, "")
		s.answers(t, recorded, http.StatusNoContent, "")
		s.answers(t, recorded.with("webhook-id", "msg_3"), http.StatusUnauthorized, "no signature matches")
		s.answers(t, recorded.with("webhook-signature", ""), http.StatusUnauthorized, "webhook-signature is missing")
		s.answers(t, recorded.with("webhook-timestamp", "today"), http.StatusUnauthorized, "not a number")
		s.answers(t, recorded.with("postrider-headers", "{"), http.StatusBadRequest, "postrider-headers")
		recorded.body = []byte(`{"a":2}`)
		s.answers(t, recorded, http.StatusUnauthorized, "no signature matches")
	}
	if n := count(); n != 2 {
		t.Errorf("%d effects of two messages", n)
	}
}

// Each side changes its file while it runs. No message is refused as long as they share a key.
func TestRotatedKey(t *testing.T) {
	t.Parallel()
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	old, next := newSecret(), newSecret()
	ours, theirs := "whsk_"+base64.StdEncoding.EncodeToString(private), "whpk_"+base64.StdEncoding.EncodeToString(public)
	file := newFile(t, old)
	s := receive(t, httpinbox.Config{SecretFile: file}, new(brokertest.Tally).Handle)
	p := open(t, s.to("/"))
	for _, step := range []struct {
		sender, receiver []string
		accepted         bool
	}{
		{[]string{old}, []string{old}, true},
		{[]string{next, old}, []string{old}, true},
		{[]string{next, old}, []string{next}, true},
		{[]string{old}, []string{next}, false},
		{[]string{next}, []string{theirs, next}, true},
		{[]string{next}, []string{theirs}, false},
		{[]string{next, ours}, []string{theirs}, true},
		{[]string{"whsk_" + base64.StdEncoding.EncodeToString(make([]byte, 32))}, []string{theirs}, false},
	} {
		write(t, s.keyFile, step.sender...)
		write(t, file, step.receiver...)
		if step.accepted {
			brokertest.Publish(t, p, brokertest.Orders(t, 2)...)
		} else {
			brokertest.Refused(t, p, step.sender[0][6:20], "the same key")
		}
	}
	write(t, file, "")
	brokertest.Wants(t, send(t, p, 1), brokertest.Unavailable, "cannot read its keys")
}

// The handler's error decides what the relay does. Its text stays in the receiver's log.
func TestErrorsOfTheHandler(t *testing.T) {
	t.Parallel()
	inner := errors.New("INNER")
	for _, c := range []struct {
		handle inbox.Handler
		want   brokertest.Class
	}{
		{func(context.Context, outbox.Message) error { return inner }, brokertest.Rejected},
		{func(context.Context, outbox.Message) error { panic(inner) }, brokertest.Rejected},
		{func(context.Context, outbox.Message) error { return outbox.TimedOut(inner) }, brokertest.Rejected},
		{func(context.Context, outbox.Message) error { return outbox.Unavailable(inner) }, brokertest.Unavailable},
		{func(context.Context, outbox.Message) error { return outbox.Permanent(inner) }, brokertest.Permanent},
	} {
		var log brokertest.Log
		results := send(t, open(t, receive(t, httpinbox.Config{Logger: log.Logger()}, c.handle).to("/")), 1)
		brokertest.Wants(t, results, c.want, "the receiver's log")
		if strings.Contains(fmt.Sprint(results), "INNER") || !log.Has("INNER") {
			t.Errorf("the answer: %v; the log: %s", results, &log)
		}
	}
}

// A database without the inbox's table takes no message. That spends no attempt.
func TestInboxIsAway(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	must(t, err)
	t.Cleanup(pool.Close)
	s := receive(t, httpinbox.Config{}, inbox.Once(pgstore.Inbox{DB: pool}, "shop", func(context.Context, pgx.Tx, outbox.Message) error { return nil }))
	brokertest.Wants(t, send(t, open(t, s.to("/")), 1), brokertest.Unavailable, "503")
}

// A stop waits for the running handler, and refuses further requests.
func TestStop(t *testing.T) {
	t.Parallel()
	secret := newSecret()
	receiver, err := httpinbox.New(httpinbox.Config{Secrets: []string{secret}})
	must(t, err)
	s := serve(t, receiver.ServeHTTP)
	write(t, s.keyFile, secret)
	p := open(t, s.to("/", "timeout=1h"))
	brokertest.Wants(t, send(t, p, 1), brokertest.Unavailable, "does not run")

	began, release := make(chan struct{}), make(chan struct{})
	var finished atomic.Bool
	stop := consume(t, receiver, func(ctx context.Context, _ outbox.Message) error {
		close(began)
		<-release
		finished.Store(true)
		return ctx.Err()
	})
	if err := receiver.Consume(t.Context(), nil); err == nil {
		t.Error("a second Consume was accepted")
	}
	first, stopped := make(chan error), make(chan bool)
	go func() { first <- send(t, p, 1)[0].Err }()
	<-began
	go func() { stopped <- stop() == nil && finished.Load() }()
	brokertest.Until(t, "it stops", func() bool { return !receiver.Ready() })
	brokertest.Wants(t, send(t, p, 1), brokertest.Unavailable, "does not run")
	close(release)
	if err, waited := <-first, <-stopped; err != nil || !waited {
		t.Errorf("the running request: %v; the stop has waited: %v", err, waited)
	}
}
