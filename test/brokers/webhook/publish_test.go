package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/certs"
)

// The receiver puts what it gets into a queue, where the suite looks for it.
func TestPublisherConforms(t *testing.T) {
	conformance.Publisher(t, func(t testing.TB) conformance.BrokerHarness {
		broker := membroker.New()
		queue := &membroker.Publisher{Broker: broker, Queue: "queue"}
		var hanging sync.RWMutex
		var late atomic.Int64
		s := receive(t, httpinbox.Config{MaxBytes: 1 << 20}, func(ctx context.Context, m outbox.Message) error {
			time.Sleep(time.Duration(late.Load()))
			hanging.RLock()
			defer hanging.RUnlock()
			return queue.Publish(ctx, []outbox.Message{m})[0].Err
		})
		var refused atomic.Value
		gateway := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if refused.Load() == r.Header.Get("EventType") {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
			s.Config.Handler.ServeHTTP(w, r)
		})
		gateway.keyFile = s.keyFile
		return conformance.BrokerHarness{
			Publisher: open(t, gateway.to("/hook")), MaxBytes: 1 << 20, OrderPerKey: true,
			Consumer: func(testing.TB) inbox.Consumer {
				return &membroker.Consumer{Broker: broker, Queue: "queue", Concurrency: 1}
			},
			Left:  func(context.Context) (int, error) { return broker.Depth("queue"), nil },
			Hang:  func() func() { hanging.Lock(); return hanging.Unlock },
			Picky: func(word string) func() { refused.Store(word); return func() { refused.Store("nothing") } },
			Slow:  func(d time.Duration) func() { late.Store(int64(d)); return func() { late.Store(0) } },
		}
	})
}

// The signature is computed here by the specification's words, without the product's code.
func TestRequest(t *testing.T) {
	t.Parallel()
	s := serve(t, nil)
	keys := [][]byte{bytes.Repeat([]byte{1}, 24), bytes.Repeat([]byte{2}, 64)}
	write(t, s.keyFile, "whsec_"+base64.StdEncoding.EncodeToString(keys[0]), "whsec_"+base64.StdEncoding.EncodeToString(keys[1]))
	m := brokertest.Orders(t, 1)[0]
	m.Key, m.Headers = "a/b c?#ä", map[string]string{"Authorization": "theirs", "Host": "x\r\nX-Evil: 1", "city": "Köln 🐎", "traceparent": "00-1-2-01"}
	brokertest.Publish(t, open(t, s.to("/in/{topic}/{type}/{key}?tenant=a%20b")), m)

	r := s.got()[0]
	if want := "/in/orders/order.created/a%2Fb%20c%3F%23%C3%A4?tenant=a%20b"; r.uri != want || !bytes.Equal(r.body, m.Payload) {
		t.Errorf("%s with %s, want %s", r.uri, r.body, want)
	}
	var signatures []string
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		fmt.Fprintf(mac, "%s.%s.%s", m.ID, r.header.Get("webhook-timestamp"), m.Payload)
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	for name, want := range map[string]string{
		"webhook-id": m.ID.String(), "webhook-signature": strings.Join(signatures, " "), "Content-Type": "application/json",
		"postrider-topic": "orders", "EventType": "order.created", "postrider-key-base64": base64.StdEncoding.EncodeToString([]byte(m.Key)),
		"postrider-headers": `{"Authorization":"theirs","Host":"x\r\nX-Evil: 1","city":"K\u00f6ln \ud83d\udc0e","traceparent":"00-1-2-01"}`,
		"traceparent":       "00-1-2-01", "Authorization": "", "X-Evil": "",
	} {
		if got := r.header.Get(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestValuesStayInTheirPlaceOfThePath(t *testing.T) {
	t.Parallel()
	s := serve(t, nil)
	p := open(t, s.to("/in/{key}/x"))
	for _, key := range []string{"..", ".", "../admin", `a\..\b`, "..;x", ""} {
		m := brokertest.Orders(t, 1)
		m[0].Key = key
		brokertest.Wants(t, p.Publish(t.Context(), m), brokertest.Invalid, "path")
	}
	if got := s.got(); len(got) > 0 {
		t.Errorf("%s was called", got[0].uri)
	}
}

func TestAnswers(t *testing.T) {
	t.Parallel()
	for class, statuses := range map[brokertest.Class][]int{
		brokertest.Unavailable: {408, 429, 502, 503, 504},
		brokertest.Halted:      {300, 304, 401, 403, 404, 405, 407},
		brokertest.Permanent:   {413, 414, 431},
		brokertest.Rejected:    {400, 409, 415, 422, 500, 501, 599},
	} {
		for _, status := range statuses {
			s := serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "not\n\x1b[31mnow", status) })
			texts := []string{fmt.Sprint("answered ", status), `"not \x1b[31mnow"`}
			if status == http.StatusNotModified { // has no body
				texts = texts[:1]
			}
			brokertest.Wants(t, send(t, open(t, s.to("/hook")), 1), class, texts...)
			if status == http.StatusNotFound {
				brokertest.Wants(t, send(t, open(t, s.to("/{key}")), 1), brokertest.Rejected)
			}
		}
	}
	for _, status := range []int{200, 201, 202, 204, 299} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		brokertest.Publish(t, open(t, s.to("")), brokertest.Orders(t, 1)...)
	}
}

// An answer after the time-out is no success. The next attempt has the same id.
func TestLateAnswer(t *testing.T) {
	t.Parallel()
	var late atomic.Bool
	late.Store(true)
	s := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if late.Load() {
			<-r.Context().Done()
		}
	})
	m := brokertest.Orders(t, 1)
	p := open(t, s.to("/hook", "timeout=300ms"))
	var results []outbox.Result
	brokertest.Until(t, "a request arrives", func() bool { results = p.Publish(t.Context(), m); return !outbox.IsUnsent(results[0].Err) })
	brokertest.Wants(t, results, brokertest.TimedOut, "no answer")
	brokertest.Until(t, "the server has it", func() bool { return len(s.got()) > 0 })
	late.Store(false)
	brokertest.Publish(t, open(t, s.to("/hook")), m...)
	for _, r := range s.got() {
		if id := r.header.Get("webhook-id"); id != m[0].ID.String() {
			t.Errorf("an attempt has the id %s", id)
		}
	}
}

// The status decides. Postrider does not wait for the rest of a huge or endless answer.
func TestHugeAnswer(t *testing.T) {
	t.Parallel()
	for _, size := range []int{10 << 20, 10} {
		for _, status := range []int{http.StatusOK, http.StatusInternalServerError} {
			s := serve(t, func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(status)
				_, _ = w.Write(bytes.Repeat([]byte("x"), size)) // the client hangs up
				w.(http.Flusher).Flush()
				<-r.Context().Done() // the answer has no end
			})
			ctx, cancel := context.WithTimeout(t.Context(), brokertest.Patience)
			err := open(t, s.to("/hook", "timeout=1h")).Publish(ctx, brokertest.Orders(t, 1))[0].Err
			if (err == nil) != (status == http.StatusOK) || err != nil && len(err.Error()) > 400 || ctx.Err() != nil {
				t.Errorf("%d with %d bytes: %.500v (%v)", status, size, err, ctx.Err())
			}
			cancel()
		}
	}
}

// The status also decides if the connection ends before the body is complete.
func TestTruncatedAnswer(t *testing.T) {
	t.Parallel()
	answering := func(status int) string {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "1000")
			w.WriteHeader(status)
		}).to("/hook")
	}
	brokertest.Publish(t, open(t, answering(200)), brokertest.Orders(t, 1)...)
	brokertest.Wants(t, send(t, open(t, answering(413)), 1), brokertest.Permanent, "answered 413")
}

// After Retry-After, that one URL gets no request until the time is over.
func TestRetryAfter(t *testing.T) {
	t.Parallel()
	theirs := time.Now().Add(-48 * time.Hour).UTC() // the receiver's clock is wrong
	for _, after := range []string{"3600", "99999999999999999999", theirs.Add(time.Hour).Format(http.TimeFormat), "1"} {
		var asked atomic.Pointer[time.Time]
		s := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/order-0" && asked.CompareAndSwap(nil, new(time.Now())) {
				w.Header().Set("Date", theirs.Format(http.TimeFormat))
				w.Header().Set("Retry-After", after)
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		p := open(t, s.to("/{key}"))
		brokertest.Wants(t, send(t, p, 1), brokertest.Unavailable, "answered 500")
		if after == "1" {
			brokertest.Until(t, "the time is over", func() bool { return send(t, p, 1)[0].Err == nil })
			if waited := time.Since(*asked.Load()); waited < time.Second || len(s.got()) != 2 {
				t.Errorf("%d requests within %v", len(s.got()), waited)
			}
			continue
		}
		results := send(t, p, 2)
		brokertest.Wants(t, results[:1], brokertest.Unreached, "not sent before", "answered 500")
		if results[1].Err != nil || len(s.got()) != 2 {
			t.Errorf("Retry-After: %s: %d requests; the other URL: %v", after, len(s.got()), results[1].Err)
		}
	}
}

// A receiver that is overloaded does not get the rest of the batch.
func TestThrottlingEndsTheBatch(t *testing.T) {
	t.Parallel()
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) })
	results := send(t, open(t, s.to("/hook", "max_calls=1")), 50)
	brokertest.Wants(t, results[1:], brokertest.Unreached, "429")
	if n := len(s.got()); n != 1 {
		t.Errorf("%d requests", n)
	}
}

// The bound is for all calls of Publish together, and a full URL does not hold up another.
func TestMaxCalls(t *testing.T) {
	t.Parallel()
	var running, most atomic.Int32
	release := make(chan struct{})
	s := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/orders" {
			if n := running.Add(1); n > 3 {
				most.Store(n)
			}
			<-release
			running.Add(-1)
		}
	})
	p := open(t, s.to("/{topic}", "max_calls=3", "timeout=1h"))
	var calls sync.WaitGroup
	for range 4 {
		calls.Go(func() {
			if failed := brokertest.Failed(send(t, p, 10)); failed != nil {
				t.Errorf("%v have failed", failed)
			}
		})
	}
	brokertest.Until(t, "three requests run", func() bool { return running.Load() >= 3 })
	other := brokertest.Orders(t, 1)
	other[0].Topic = "billing"
	err := p.Publish(t.Context(), other)[0].Err
	close(release)
	calls.Wait()
	if err != nil || most.Load() > 0 {
		t.Errorf("%d requests ran at a time; the other URL: %v", most.Load(), err)
	}
}

func TestReceiverIsAway(t *testing.T) {
	t.Parallel()
	p := open(t, "http://"+brokertest.ClosedAddr(t)+"/hook#allow=127.0.0.1&signed=false")
	brokertest.Wants(t, send(t, p, 3), brokertest.Unreached, "connection refused")
	brokertest.CheckFails(t, p, brokertest.Unavailable, "connection refused")

	s := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	brokertest.Wants(t, send(t, open(t, s.to("/hook")), 1), brokertest.Unavailable) // it may have arrived
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	files, err := certs.Write(t.TempDir())
	must(t, err)
	pair, err := tls.LoadX509KeyPair(files.ServerCert, files.ServerKey)
	must(t, err)
	authority, err := os.ReadFile(files.CA)
	must(t, err)
	s := newServer(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
		if r.TLS.PeerCertificates[0].Subject.CommonName != certs.ClientName || r.ProtoMajor != 2 {
			http.Error(w, r.Proto, http.StatusTeapot)
		}
	})
	s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool()}
	s.TLS.ClientCAs.AppendCertsFromPEM(authority)
	s.EnableHTTP2, s.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	s.StartTLS()

	client := "cert_file=" + files.ClientCert + "&key_file=" + files.ClientKey
	p := open(t, s.to("/hook", "ca_file="+files.CA, client))
	if found := brokertest.Check(t, p); !strings.Contains(found.Unknown, "webhook test") || len(s.got()) > 0 {
		t.Errorf("the check says %+v, after %d requests", found, len(s.got()))
	}
	brokertest.Publish(t, p, brokertest.Orders(t, 40)...)

	distrustful := open(t, s.to("/hook", "ca_file="+files.OtherCA, client))
	brokertest.Wants(t, send(t, distrustful, 1), brokertest.ShutOut, "certificate")
	brokertest.CheckFails(t, distrustful, brokertest.Halted, "certificate")
	// In TLS 1.3 the server refuses a client after the handshake. The reason can get lost on the way.
	if err := send(t, open(t, s.to("/hook", "ca_file="+files.CA)), 1)[0].Err; err == nil || outbox.ClassOf(err) != outbox.ClassUnavailable {
		t.Errorf("without a certificate: %v", err)
	}
	if n := len(s.got()); n != 40 {
		t.Errorf("%d requests", n)
	}
}

// A changed password needs no restart. No error shows a secret, even if the receiver repeats it.
func TestLogin(t *testing.T) {
	t.Parallel()
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user+":"+password != "shop:right-one" && r.Header.Get("Authorization") != "Bearer right-one" {
			http.Error(w, r.RequestURI+" "+r.Header.Get("Authorization")+" "+password, http.StatusUnauthorized)
		}
	})
	for _, login := range []string{"", "shop@"} {
		file := newFile(t, "SECRET-password")
		p := open(t, strings.Replace(s.to("/{topic}/SECRET0123456789abcdefgh?code=SECRET-code", "password_file="+file), "://", "://"+login, 1))
		brokertest.Refused(t, p, "SECRET", "401", "/orders/[redacted]")
		if name := p.Destination(&outbox.Message{Topic: "orders"}); name != "/orders/[redacted]" {
			t.Errorf("the destination is %s", name)
		}
		write(t, file, "right-one")
		brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
		must(t, os.Remove(file))
		brokertest.Wants(t, send(t, p, 1), brokertest.ShutOut, "password_file")
	}
}
