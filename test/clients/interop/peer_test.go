package interop

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/broker/redisbroker"
)

type order struct {
	Note     string    `json:"note"`
	PlacedAt time.Time `json:"placed_at"`
	Weight   float64   `json:"weight"`
	Lines    []line    `json:"lines"`
	Coupon   *string   `json:"coupon"`
}

type line struct {
	SKU  string   `json:"sku"`
	Tags []string `json:"tags"`
}

type refund struct {
	Cents  int64   `json:"cents"`
	Reason *string `json:"reason"`
}

var (
	orders  = postrider.NewTopic[order]("orders")
	refunds = postrider.NewEvent[refund](orders, "order.refunded")
)

func (o order) String() string {
	var lines []string
	for _, l := range o.Lines {
		lines = append(lines, fmt.Sprintf("%s(%s)", l.SKU, strings.Join(l.Tags, ",")))
	}
	coupon := "none"
	if o.Coupon != nil {
		coupon = *o.Coupon
	}
	return fmt.Sprintf("order: %s | %d | %.1f | %s | %s", o.Note, o.PlacedAt.UnixMilli(), o.Weight, strings.Join(lines, " "), coupon)
}

func (r refund) String() string { return fmt.Sprint("refund: ", r.Cents) }

// startGo runs Go's peer until the test ends. It also publishes the topic to the stream.
func startGo(t *testing.T, pool *pgxpool.Pool, redisURL string) {
	check(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		enqueue(t, tx)
		return nil
	}))
	publisher, closePublisher, err := redisbroker.OpenPublisher(redisURL + "?stream=orders")
	check(t, err)
	consumer, closeConsumer, err := redisbroker.OpenConsumer(redisURL+"?stream=orders&group=go", redisbroker.ConsumerConfig{})
	check(t, err)

	result := make(chan error)
	go func() {
		result <- postrider.Work(t.Context(), pool, postrider.Options{},
			orders.Publish("stream", publisher),
			summarize(orders, "go-direct", postrider.HandlerOptions{MaxAttempts: 1, Start: "beginning"}),
			summarize(refunds, "go-direct"),
			summarize(orders, "go-broker").From(consumer),
			summarize(refunds, "go-broker"),
		)
	}()
	t.Cleanup(func() {
		for _, err := range []error{<-result, closeConsumer(), closePublisher()} {
			if err != nil {
				t.Error(err)
			}
		}
	})
}

// Go writes nanoseconds, and null for a nil slice or pointer.
func enqueue(t *testing.T, tx pgx.Tx) {
	full := order{
		Note:     `Größe "L" \ <&> 日本 📦`,
		PlacedAt: time.Unix(1790000000, 123456789).In(time.FixedZone("", -5*60*60)),
		Weight:   3,
		Lines:    []line{{SKU: "a", Tags: []string{"new", "süß"}}, {SKU: "b"}},
		Coupon:   new("SPRING"),
	}
	check(t, orders.Enqueue(t.Context(), tx, "go", full))
	check(t, orders.Enqueue(t.Context(), tx, "go", order{PlacedAt: time.Unix(1790000000, 0).UTC(), Weight: 0.5}))
	check(t, refunds.Enqueue(t.Context(), tx, "go", refund{Cents: 1<<53 - 1}))
}

func summarize[T fmt.Stringer](event *postrider.Topic[T], name string, options ...postrider.HandlerOptions) postrider.Handler {
	return event.Handle(name, func(ctx context.Context, tx pgx.Tx, m postrider.Received[T]) error {
		_, err := tx.Exec(ctx, "INSERT INTO seen (handler, key, summary) VALUES ($1, $2, $3)", name, m.Key, m.Data.String())
		return err
	}, options...)
}
