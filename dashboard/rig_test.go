package dashboard

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// These tests need fake time or fake addresses. test/program/dashboard and test/program/browser use real servers.

func start(t *testing.T, c Config) *Dashboard {
	t.Helper()
	if c.Store == nil {
		c.Store = memstore.NewAdmin(memstore.New(memstore.Options{}))
	}
	if a := &c.Access; a.Identify == nil && !a.hasTokens() && a.UserHeader == "" {
		a.NoLogin = true
	}
	d, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	untilEnd(t, d.Run)
	return d
}

// storeWith returns a store with these messages, and with a route r that has read none of them.
func storeWith(t *testing.T, topic string, msgs ...outbox.Message) *memstore.Store {
	t.Helper()
	store := memstore.New(memstore.Options{Shards: 1})
	enqueueAll(t, store, msgs...)
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "r", Owner: "o", TTL: time.Hour, Topics: []string{topic}})
	if err == nil {
		err = lease.Close(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func enqueueAll(t *testing.T, store *memstore.Store, msgs ...outbox.Message) {
	t.Helper()
	tx := store.Begin()
	if err := errors.Join(outbox.NewWriter(store).Enqueue(t.Context(), tx, msgs...), tx.Commit()); err != nil {
		t.Fatal(err)
	}
}

func untilEnd(t *testing.T, run func(context.Context) error) {
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(running.Wait)
}

// request makes a request such as "POST /login name=anna" from this machine. headers are names and
// values. The names Peer and Host change the addresses.
func request(line string, headers ...string) *http.Request {
	parts := append(strings.SplitN(line, " ", 3), "")
	r := httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2]))
	r.RemoteAddr, r.Host = "127.0.0.1:5000", "localhost:8090"
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		switch pair[0] {
		case "Peer":
			r.RemoteAddr = pair[1] + ":5000"
		case "Host":
			r.Host = pair[1]
		default:
			r.Header.Add(pair[0], pair[1])
		}
	}
	return r
}

func ask(d *Dashboard, line string, headers ...string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, request(line, headers...))
	return w
}

func shows(t *testing.T, d *Dashboard, line string, texts ...string) {
	t.Helper()
	body := ask(d, line).Body.String()
	for _, text := range texts {
		if !strings.Contains(body, text) {
			t.Fatalf("%s lacks %q: %s", line, text, body)
		}
	}
}
