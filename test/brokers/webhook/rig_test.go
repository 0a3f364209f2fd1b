// Package webhook tests the publisher for webhooks and their receiver, with servers that the tests
// start on loopback.
package webhook

import (
	"crypto/rand"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/postrider/postrider/broker/webhookbroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSecret() string { return "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text())) }

// newFile writes lines into a new file.
func newFile(t testing.TB, lines ...string) string {
	name := filepath.Join(t.TempDir(), "file")
	write(t, name, lines...)
	return name
}

func write(t testing.TB, name string, lines ...string) {
	t.Helper()
	must(t, os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// request is one that a server has got.
type request struct {
	uri    string
	header http.Header
	body   []byte
}

// server notes its requests.
type server struct {
	*httptest.Server
	keyFile string

	mu       sync.Mutex
	requests []request
}

// serve starts a server on 127.0.0.1. If answer is nil, it accepts everything.
func serve(t testing.TB, answer http.HandlerFunc) *server {
	s := newServer(t, "127.0.0.1:0", answer)
	s.Start()
	return s
}

// newServer returns a server that listens, but is not started.
func newServer(t testing.TB, address string, answer http.HandlerFunc) *server {
	t.Helper()
	l, err := net.Listen("tcp", address)
	must(t, err)
	s := &server{keyFile: newFile(t, newSecret())}
	s.Server = &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a test may cut it
		s.mu.Lock()
		s.requests = append(s.requests, request{r.RequestURI, r.Header, body})
		s.mu.Unlock()
		if r.Body = io.NopCloser(strings.NewReader(string(body))); answer != nil {
			answer(w, r)
		}
	})}}
	t.Cleanup(s.Close)
	return s
}

func (s *server) got() []request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// to returns a destination with this path, and with more parameters.
func (s *server) to(path string, more ...string) string {
	return s.URL + path + "#" + strings.Join(append(more, "allow=127.0.0.1", "secret_file="+s.keyFile), "&")
}

func open(t testing.TB, url string) *webhookbroker.Publisher {
	t.Helper()
	p, end, err := webhookbroker.OpenPublisher(url)
	must(t, err)
	t.Cleanup(func() { must(t, end()) })
	return p
}

// send publishes n new messages.
func send(t testing.TB, p outbox.Publisher, n int) []outbox.Result {
	return p.Publish(t.Context(), brokertest.Orders(t, n))
}

// receive starts a server with a receiver that consumes. Without keys in cfg it takes the server's.
func receive(t testing.TB, cfg httpinbox.Config, handle inbox.Handler) *server {
	t.Helper()
	var receiver *httpinbox.Receiver
	s := newServer(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) { receiver.ServeHTTP(w, r) })
	if cfg.Secrets == nil && cfg.SecretFile == "" {
		cfg.SecretFile = s.keyFile
	}
	if cfg.Logger == nil {
		cfg.Logger = new(brokertest.Log).Logger()
	}
	receiver, err := httpinbox.New(cfg)
	must(t, err)
	consume(t, receiver, handle)
	s.Start()
	return s
}

// consume returns when Consume runs.
func consume(t testing.TB, receiver *httpinbox.Receiver, handle inbox.Handler) (stop func() error) {
	t.Helper()
	stop = brokertest.Consume(t, receiver, handle)
	brokertest.Until(t, "the receiver consumes", receiver.Ready)
	return stop
}
