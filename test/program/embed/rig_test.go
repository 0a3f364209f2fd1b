// Package embed_test runs the relay inside the test's process, as a program outside the product's
// module does. The tests look for goroutines that are left over, so they do not run in parallel.
package embed_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.uber.org/goleak"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shop is a database with the outbox tables.
type shop struct {
	url  string
	pool *pgxpool.Pool
}

// clonedDatabase has the tables already, so newShop finds nothing to do.
func clonedDatabase(t *testing.T) string { return pgtemplate.Migrated(t, pgstore.Options{Shards: 1}) }

func newShop(t *testing.T, url string) shop {
	pool, err := pgxpool.New(t.Context(), url)
	must(t, err)
	t.Cleanup(pool.Close)
	_, err = pgstore.Migrate(t.Context(), pool, pgstore.Options{Shards: 1})
	must(t, err)
	return shop{url, pool}
}

func (s shop) enqueue(t *testing.T, payloads ...string) {
	must(t, pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error {
		for _, p := range payloads {
			if err := outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Key: p, Payload: []byte(p)}); err != nil {
				return err
			}
		}
		return nil
	}))
}

// newReceiver starts a webhook that notes each payload, and returns a route's destination for it.
func newReceiver(t *testing.T, answer func(payload string, r *http.Request) int) (to string, got *programs.Output) {
	got = new(programs.Output)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		payload, _ := io.ReadAll(r.Body)
		fmt.Fprintf(got, "%s\n", payload)
		w.WriteHeader(answer(string(payload), r))
	}))
	t.Cleanup(server.Close)
	return server.URL + "/#signed=false&allow=127.0.0.1", got
}

func accept(string, *http.Request) int { return http.StatusOK }

func has(t *testing.T, o *programs.Output, texts ...string) {
	t.Helper()
	for _, text := range texts {
		programs.Eventually(t, text, nil, func() error { return programs.Unless(strings.Contains(o.String(), text), "not in:\n%s", o) })
	}
}

// settings reads a settings file with one route, and with more lines.
func settings(to, more string) (*config.Config, error) {
	text := fmt.Sprintf("http: 127.0.0.1:0\nroutes: [{name: orders, topics: [orders], to: %q}]\ndashboard: {token: %s}\n%s", to, programs.Token, more)
	return config.Load(config.Input{Database: true, Routes: true, Fleet: true, ReadFile: func(string) ([]byte, error) { return []byte(text), nil }})
}

// embedded is one call of Run.
type embedded struct {
	t   *testing.T
	log *programs.Output
	url string
	// stop ends the context, and returns the result of Run.
	stop func() error
}

func start(t *testing.T, to, more string, o program.Options) embedded {
	t.Helper()
	c, err := settings(to, more)
	must(t, err)
	e := embedded{t: t, log: new(programs.Output)}
	o.Logger = slog.New(slog.NewTextHandler(e.log, nil))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		err := program.Run(ctx, c, o)
		fmt.Fprintln(e.log, "Run returns", err)
		ended <- err
	}()
	e.stop = func() error {
		cancel()
		select {
		case err := <-ended:
			return err
		case <-time.After(programs.Patience):
			return fmt.Errorf("the call of Run has not returned:\n%s", e.log)
		}
	}
	has(t, e.log, "postrider relay starts")
	e.url = "http://" + regexp.MustCompile(` http=(\S+)`).FindStringSubmatch(e.log.String())[1]
	return e
}

func (e embedded) get(path string) (string, error) {
	r, err := programs.Get(e.url + path)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	return r.Status + "\n" + string(body), err
}

func (e embedded) shows(path, text string) {
	e.t.Helper()
	programs.Eventually(e.t, path+" shows "+text, nil, func() error {
		page, err := e.get(path)
		return programs.Unless(strings.Contains(page, text), "%v\n%s\n%s", err, page, e.log)
	})
}

// watchGoroutines returns a check that no goroutine has stayed since this call.
func watchGoroutines(t *testing.T) (check func()) {
	before := goleak.IgnoreCurrent()
	return func() {
		t.Helper()
		programs.Within(t, 5*time.Second, "nothing is left running", nil, func() error { return goleak.Find(before) })
	}
}
