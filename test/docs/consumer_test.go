package docs

import (
	osexec "os/exec"
	"path/filepath"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/broker/redisbroker"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// The service that the guide shows takes one effect from a message that comes twice, forgets
// what was long ago, and ends well.
func TestTheConsumerInTheGuideRuns(t *testing.T) {
	url := pgtest.Database(t)
	pool := connect(t, url)
	if _, err := pgstore.MigrateInbox(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `CREATE TABLE invoices (order_id text, event json)`)
	exec(t, pool, `INSERT INTO postrider.inbox (consumer, id, handled_at) SELECT 'billing', gen_random_uuid(), now() - n * interval '1 day' FROM generate_series(29, 31) n`)
	redis := redisserver.ForTest(t, redisserver.Options{})
	stream := redis.URL() + "?stream=orders"
	publisher, end, err := redisbroker.OpenPublisher(stream)
	if err != nil {
		t.Fatal(err)
	}
	defer end()
	m := outbox.Message{ID: uuid.New(), Topic: "orders", Key: "4711", Type: "order.created", Payload: []byte(`{"total":12}`)}
	for _, result := range publisher.Publish(t.Context(), []outbox.Message{m, m}) {
		if result.Err != nil {
			t.Fatal(result.Err)
		}
	}

	binary := filepath.Join(t.TempDir(), "consume")
	build := osexec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "../../examples/consume")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	service := programs.Start(t, programs.Environment(t), binary, url, stream+"&group=billing")
	client := redis.Client()
	defer client.Close()
	programs.Eventually(t, "both copies are acknowledged", nil, func() error {
		groups, err := client.XInfoGroups(t.Context(), "orders").Result()
		return programs.Unless(len(groups) == 1 && groups[0].EntriesRead == 2 && groups[0].Pending == 0, "%+v, %v", groups, err)
	})
	programs.Eventually(t, "it remembers the message of 29 days ago and the new one", nil, func() error {
		var remembered int
		err := pool.QueryRow(t.Context(), `SELECT count(*) FROM postrider.inbox`).Scan(&remembered)
		return programs.Unless(remembered == 2, "it remembers %d, %v", remembered, err)
	})
	service.Stop()
	var orders string
	if err := pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(order_id || event::text, ' '), '') FROM invoices`).Scan(&orders); err != nil {
		t.Fatal(err)
	}
	if orders != `4711{"total":12}` {
		t.Errorf("invoices: %s", orders)
	}
}
