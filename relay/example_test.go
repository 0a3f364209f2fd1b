package relay_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
)

// channel is a publisher of our own. The packages under broker/ have those for real brokers.
type channel chan outbox.Message

func (c channel) Publish(_ context.Context, messages []outbox.Message) []outbox.Result {
	for _, m := range messages {
		c <- m
	}
	return make([]outbox.Result, len(messages)) // a result without an error means "sent"
}

// A relay between SQLite and a channel. For PostgreSQL, pgrelay.New takes the same Config without a Store.
func ExampleNew() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	dir, err := os.MkdirTemp("", "shop")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := sqlitestore.Open(ctx, filepath.Join(dir, "shop.db"), sqlitestore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	sent := make(channel, 1)
	r, err := relay.New(relay.Config{
		Store:  store,
		Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: sent}},
	})
	if err != nil {
		log.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- r.Run(ctx) }()

	tx, err := store.DB().BeginTx(ctx, nil)
	if err != nil {
		log.Fatal(err)
	}
	err = outbox.NewWriter(sqlitestore.SQL{}).Enqueue(ctx, tx, outbox.Message{Topic: "orders", Key: "4711", Payload: []byte("placed")})
	if err != nil {
		log.Fatal(err)
	}
	if err := tx.Commit(); err != nil {
		log.Fatal(err)
	}
	m := <-sent
	stop()
	fmt.Println(<-done, string(m.Payload), r.Stats().Routes[0].Sent)
	// Output: <nil> placed 1
}
