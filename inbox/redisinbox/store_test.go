package redisinbox_test

import (
	"context"
	"fmt"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/redisinbox"
	"github.com/postrider/postrider/outbox"
)

func TestNewReportsAllProblems(t *testing.T) {
	_, err := redisinbox.New(redisinbox.Config{Keep: -time.Second})
	for _, text := range []string{"Client is nil", "Keep is -1s"} {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%q is not in: %v", text, err)
		}
	}
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1"}) // would fail
	defer client.Close()
	for keep, good := range map[time.Duration]bool{0: true, time.Hour: true, time.Hour - time.Second: false, 90: false} {
		if _, err := redisinbox.New(redisinbox.Config{Client: client, Keep: keep}); (err == nil) != good {
			t.Errorf("keep %v: %v", keep, err)
		}
	}
}

func TestNobodyToRecordFor(t *testing.T) {
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1"})
	defer client.Close()
	store, err := redisinbox.New(redisinbox.Config{Client: client})
	if err != nil {
		t.Fatal(err)
	}
	id, err := outbox.NewID()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := store.Record(t.Context(), &redisinbox.Tx{}, "", id); err == nil || !strings.Contains(err.Error(), "no name") {
		t.Errorf("%v", err)
	}
}

// A handler that adds to a counter exactly once for each message.
func Example() {
	client := redis.NewClient(&redis.Options{Addr: "localhost:6379"})
	store, err := redisinbox.New(redisinbox.Config{Client: client, Keep: 30 * 24 * time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	handler := inbox.Once(store, "counter", func(_ context.Context, tx *redisinbox.Tx, m outbox.Message) error {
		tx.Do("HINCRBY", "seen", m.Type, 1)
		return nil
	})
	// A Consumer calls the handler. Here the same message comes twice.
	ctx, m := context.Background(), outbox.Message{ID: uuid.New(), Type: "order.created"}
	for range 2 {
		if err := handler(ctx, m); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(client.HGet(ctx, "seen", m.Type).Val()) // one more than before
}
