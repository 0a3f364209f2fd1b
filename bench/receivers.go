package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// receiversSection measures the whole way from PostgreSQL to webhooks that need time for an answer.
func (b *bench) receiversSection(ctx context.Context) error {
	rows := [][2]*receiver{{{n: max(b.n/4, 100)}, {n: max(b.n/4, 100), poisoned: true}}}
	for _, r := range rows[0] { // alone, because they keep the processors busy
		if err := b.drainTo(ctx, r); err != nil {
			return err
		}
	}
	var waiting errgroup.Group
	for _, ms := range b.answers {
		takes := time.Duration(ms) * time.Millisecond
		n := webhookCalls * max(int(10*b.span/takes), 7) // at least 100, so that one is poisoned
		rows = append(rows, [2]*receiver{{takes: takes, n: n}, {takes: takes, n: n, poisoned: true}})
		for _, r := range rows[len(rows)-1] {
			waiting.Go(func() error { return b.drainTo(ctx, r) })
		}
	}
	if err := waiting.Wait(); err != nil {
		return err
	}
	t := &table{title: "Slow receivers of webhooks",
		note: fmt.Sprintf("One run each, from the start of a relay with default settings until the last good message is answered. A receiver gets %d requests at a time. "+
			"In a second run it answers 502 to 1 %% of the messages, after the same time. Duplicates are those of both runs.", webhookCalls),
		header: []string{"an answer takes", "messages", "per second", "× what the places allow", "time with 1 % poisoned", "duplicates"}}
	for _, row := range rows {
		r, picky, allowed := row[0], row[1], "–"
		if r.takes > 0 {
			allowed = fmt.Sprintf("%.2f", perSecond(r.n, r.took)/perSecond(webhookCalls, r.takes))
		}
		t.add(r.takes.String(), fmt.Sprint(r.n), fmt.Sprintf("%.1f", perSecond(r.n, r.took)), allowed,
			fmt.Sprintf("%.2f", float64(picky.took)/float64(r.took)), fmt.Sprint(r.duplicates+picky.duplicates))
	}
	return b.write(t)
}

// receiver is a webhook that gets n messages.
type receiver struct {
	takes    time.Duration
	n        int
	poisoned bool // every hundredth message

	mu         sync.Mutex
	seen       map[string]bool
	duplicates int
	done       func() // called when all good messages are answered
	took       time.Duration
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	_, _ = io.Copy(io.Discard, request.Body) // only the headers count
	time.Sleep(r.takes)
	if r.poisoned && request.Header.Get("EventType") == "poison" {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	id := request.Header.Get("Webhook-Id")
	if r.seen[id] {
		r.duplicates++
	} else if r.seen[id] = true; len(r.seen) == r.good() {
		r.done()
	}
}

func (r *receiver) good() int {
	if r.poisoned {
		return r.n - (r.n+50)/100
	}
	return r.n
}

// drainTo enqueues the receiver's messages, each with its own key, and lets a relay send them.
func (b *bench) drainTo(ctx context.Context, r *receiver) (err error) {
	db, err := pgxpool.New(ctx, b.server.URL("postgres"))
	if err != nil {
		return err
	}
	defer db.Close()
	schema := pgstore.Schema(fmt.Sprintf("to_receiver_%d_%t", r.takes.Milliseconds(), r.poisoned))
	if _, err := pgstore.Migrate(ctx, db, pgstore.Options{Schema: schema}); err != nil {
		return err
	}
	if _, err := db.Exec(ctx, `SELECT count(`+schema.Table("enqueue")+`('orders', $1::bytea, 'key-' || n, CASE n % 100 WHEN 50 THEN 'poison' ELSE 'order.created' END))
		FROM generate_series(1, $2::int) AS n`, contender.NewMessage(0).Payload, r.n); err != nil {
		return err
	}
	running, stop := context.WithTimeout(ctx, 10*time.Minute)
	defer stop()
	begun := time.Now()
	r.seen, r.done = map[string]bool{}, func() { r.took = time.Since(begun); stop() }
	server := httptest.NewServer(r)
	defer server.Close()
	publisher, closePublisher, err := openWebhookFor(server.URL, r.takes+15*time.Second)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closePublisher()) }()
	rel, err := pgrelay.New(db, schema, relay.Config{Routes: []relay.Route{{Name: "hook", Topics: []string{"**"}, Publisher: publisher}}, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = rel.Run(running)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && len(r.seen) < r.good() {
		err = fmt.Errorf("a receiver that takes %v has got %d of %d messages", r.takes, len(r.seen), r.good())
	}
	return err
}
