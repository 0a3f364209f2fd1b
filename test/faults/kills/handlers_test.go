package kills

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// These values of envBroker are for a process that runs a relay with three handlers.
const handlersOnPostgres, handlersOnMySQL = "handlers on PostgreSQL", "handlers on MySQL"

// handlerTopics has the topic of each handler. billing enqueues the messages of accounting.
var handlerTopics = map[string]string{"billing": "orders", "shipping": "orders", "accounting": "invoices"}

// handlers returns the settings of their relay. effect inserts an id, a key and a number.
func handlers[Tx any](store inbox.Store[Tx], inserter outbox.Inserter[Tx], effect func(context.Context, Tx, ...any) error) relay.Config {
	config := relay.Config{Lease: time.Second, Limits: relay.Limits{InFlightMessages: window * len(handlerTopics)}}
	for name, topic := range handlerTopics {
		handler := inbox.New(store, name, inbox.Options{}).Publisher(func(ctx context.Context, tx Tx, m outbox.Message) error {
			n, err := strconv.Atoi(string(m.Payload))
			if err == nil {
				err = effect(ctx, tx, m.ID, name+" "+m.Key, n)
			}
			if err != nil || name != "billing" {
				return err
			}
			return outbox.NewWriter(inserter).Enqueue(ctx, tx, outbox.Message{Topic: "invoices", Key: m.Key, Payload: m.Payload, Headers: m.Headers})
		})
		config.Routes = append(config.Routes, relay.Route{Name: name, Topics: []string{topic}, Publisher: handler, TenantHeader: "tenant"})
	}
	return config
}

func runHandlers(ctx context.Context) error {
	pool, err := pgxpool.New(ctx, os.Getenv(envDatabase))
	if err != nil {
		return err
	}
	defer pool.Close()
	config := handlers(counting{pgstore.Inbox{DB: pool}}, pgstore.Pgx{}, func(ctx context.Context, tx pgx.Tx, values ...any) error {
		_, err := tx.Exec(ctx, `INSERT INTO effect (id, message_key, n) VALUES ($1, $2, $3)`, values...)
		return err
	})
	r, err := pgrelay.New(pool, "", config)
	if err != nil {
		return err
	}
	return r.Run(ctx)
}

// Two processes run the same three handlers, and are killed at work. Each committed message has its
// effect once in each handler, and in the order of its key.
func TestKilledHandlers(t *testing.T) {
	killHandlers(t, onPostgres(t, handlersOnPostgres, pgstore.Options{Shards: 2}))
}

func killHandlers(t *testing.T, p *path) {
	// handled is how many messages have had all their effects, on average. The writers go on by it.
	handled := func() int {
		n := p.number(`SELECT count(*) FROM effect`) / len(handlerTopics)
		p.had.Store(int64(n))
		p.progress.Tell()
		return n
	}
	kills, seed := testsize.Pick(3, 50), testsize.Seed(t)
	random := testsize.Rand(seed, "kills")
	services := []*programs.Process{p.consumer(), p.consumer()}
	written := p.write(seed)
	for range kills {
		goal := handled() + 1 + random.IntN(testsize.Pick(50, 300))
		programs.Eventually(t, "have effects between two kills", nil, func() error {
			have := handled()
			return programs.Unless(have >= goal, "%d, want %d", have, goal)
		})
		victims := [][]int{{0}, {1}, {0, 1}}[random.IntN(3)]
		for _, i := range victims {
			services[i].Kill()
			services[i] = p.consumer()
		}
	}
	committed, _ := written()
	programs.Eventually(t, "be done with every message", nil, func() error {
		have := handled()
		return programs.Unless(have >= committed, "%d of %d; %d have failed", have, committed, p.failed())
	})
	for _, s := range services {
		s.Kill()
	}
	last := map[string]int{}
	for name := range handlerTopics {
		for key, n := range p.last {
			last[fmt.Sprint(name, " ", key)] = n
		}
	}
	p.last = last
	p.check()
	if failed := p.failed(); failed != 0 {
		t.Errorf("%d messages have failed", failed)
	}
	t.Logf("%d kills, %d messages, %d repetitions that the inboxes skipped", kills, committed, p.number(`SELECT count(*) FROM repetition`))
}
