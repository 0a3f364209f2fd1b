// Package longcalls is a webhook whose requests stay open until a test answers them. It fails the test if two calls
// of one key run at once.
//
// A message has a name such as "anna.2", which is its topic and its payload. Its key is the part before the dot.
package longcalls

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// Messages returns the messages with these names.
func Messages(names ...string) (msgs []outbox.Message) {
	for _, name := range names {
		msgs = append(msgs, outbox.Message{Topic: name, Key: keyOf(name), Payload: []byte(name)})
	}
	return msgs
}

func keyOf(name string) string {
	key, _, _ := strings.Cut(name, ".")
	return key
}

// Webhook accepts each message at once, unless the test holds it. Its methods belong to the test's goroutine.
type Webhook struct {
	// URL is for --to. Its timeout is longer than any test.
	URL string

	t    *testing.T
	news programs.News

	mu    sync.Mutex
	held  map[string]*answer // by name
	calls []*call            // in the order of their starts
}

type answer struct {
	given  chan struct{}
	status int // set before given is closed
}

type call struct {
	name             string
	conn             syscall.Conn
	ended, cancelled bool
}

type connKey struct{}

// New starts a webhook on loopback. The end of the test closes it.
func New(t *testing.T) *Webhook {
	t.Helper()
	w := &Webhook{t: t, held: map[string]*answer{}}
	key := filepath.Join(t.TempDir(), "hook.key")
	if err := os.WriteFile(key, []byte("whsec_"+base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(w.serve))
	server.Config.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, conn)
	}
	server.Start()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	w.URL = server.URL + "/hook#allow=127.0.0.1&timeout=10m&secret_file=" + key
	return w
}

// Route returns a relay's flag for a route to the webhook, on which a key continues after a refused message.
func (w *Webhook) Route(name string) string {
	w.t.Helper()
	path := filepath.Join(w.t.TempDir(), "postrider.yaml")
	settings := fmt.Appendf(nil, "routes: [{name: %s, topics: ['**'], on_failure: release, to: %q}]", name, w.URL)
	if err := os.WriteFile(path, settings, 0o600); err != nil {
		w.t.Fatal(err)
	}
	return "--config=" + path
}

func (w *Webhook) serve(response http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil || !strings.Contains(string(body), ".") { // such as a check of the destination
		return
	}
	w.mu.Lock()
	c := &call{name: string(body), conn: request.Context().Value(connKey{}).(syscall.Conn)}
	for _, earlier := range w.calls {
		if keyOf(earlier.name) == keyOf(c.name) && earlier.isOpen() {
			w.t.Errorf("%s started during the call of %s", c.name, earlier.name)
		}
	}
	w.calls = append(w.calls, c)
	held := w.held[c.name]
	w.mu.Unlock()
	w.news.Tell()

	cancelled := false
	if held != nil {
		select {
		case <-held.given:
			response.WriteHeader(held.status) // it is sent after the return
		case <-request.Context().Done():
			cancelled = true
		}
	}
	w.mu.Lock()
	c.ended, c.cancelled = true, cancelled
	w.mu.Unlock()
	w.news.Tell()
}

// isOpen reports whether the relay still waits for the answer. It asks the socket, because the request's context learns
// of a cancellation only later. On loopback, a close has arrived before anything that the relay sends after it.
func (c *call) isOpen() (open bool) {
	raw, err := c.conn.SyscallConn()
	if c.ended || err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // it fails if the server has closed the connection
		_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		open = errors.Is(err, syscall.EAGAIN)
	})
	return open
}

// Hold keeps all later calls of these messages open until Accept or Refuse.
func (w *Webhook) Hold(names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		w.held[name] = &answer{given: make(chan struct{})}
	}
}

// Accept lets the running and all later calls of held messages succeed.
func (w *Webhook) Accept(names ...string) { w.answer(http.StatusOK, names) }

// Refuse lets the running and all later calls of held messages fail permanently.
func (w *Webhook) Refuse(names ...string) { w.answer(http.StatusRequestEntityTooLarge, names) }

func (w *Webhook) answer(status int, names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		w.held[name].status = status
		close(w.held[name].given)
	}
}

// AwaitStart waits until each of these messages has had a call.
func (w *Webhook) AwaitStart(names ...string) {
	w.t.Helper()
	w.await("starts", names, func(*call) bool { return true })
}

// AwaitCancel waits until a relay has cancelled a call of each of these messages.
func (w *Webhook) AwaitCancel(names ...string) {
	w.t.Helper()
	w.await("is cancelled", names, func(c *call) bool { return c.cancelled })
}

func (w *Webhook) await(what string, names []string, matches func(*call) bool) {
	w.t.Helper()
	for _, name := range names {
		programs.Eventually(w.t, name+" "+what, &w.news, func() error {
			w.mu.Lock()
			defer w.mu.Unlock()
			found := slices.ContainsFunc(w.calls, func(c *call) bool { return c.name == name && matches(c) })
			return programs.Unless(found, "the calls are %s", w.list(func(*call) bool { return true }))
		})
	}
}

// list requires mu.
func (w *Webhook) list(selects func(*call) bool) string {
	var names []string
	for _, c := range w.calls {
		switch {
		case !selects(c):
		case c.cancelled:
			names = append(names, c.name+"(cancelled)")
		default:
			names = append(names, c.name)
		}
	}
	return strings.Join(names, " ")
}

// Expect checks all calls of some keys. Each text has those of one key in their order, such as "a.1(cancelled) a.2".
func (w *Webhook) Expect(keys ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, want := range keys {
		if got := w.list(func(c *call) bool { return keyOf(c.name) == keyOf(want) }); got != want {
			w.t.Errorf("the calls are %q, want %q", got, want)
		}
	}
}

// ExpectArrivals is Expect after a fault that may cancel or repeat calls. It ignores the cancelled ones, and the repeats.
func (w *Webhook) ExpectArrivals(keys ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, want := range keys {
		answered := w.list(func(c *call) bool { return keyOf(c.name) == keyOf(want) && !c.cancelled })
		var first []string
		for name := range strings.FieldsSeq(answered) {
			if !slices.Contains(first, name) {
				first = append(first, name)
			}
		}
		if strings.Join(first, " ") != want {
			w.t.Errorf("the answered calls are %q, want %q", answered, want)
		}
		w.t.Logf("the calls were %s", w.list(func(c *call) bool { return keyOf(c.name) == keyOf(want) }))
	}
}

// ExpectNone checks that these messages have had no call.
func (w *Webhook) ExpectNone(names ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if got := w.list(func(c *call) bool { return slices.Contains(names, c.name) }); got != "" {
		w.t.Errorf("unexpected calls: %s", got)
	}
}
