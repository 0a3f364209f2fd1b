package docs

import (
	"bytes"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/internal/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// The service that the README shows, built as it stands there, takes one effect
// from a message that comes twice, forgets what was long ago, and ends well.
func TestTheConsumerInTheReadmeRuns(t *testing.T) {
	url := pgtest.Database(t)
	pool := connect(t, url)
	if _, err := pgstore.Migrate(t.Context(), pool, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `CREATE TABLE invoices (order_id text, event json)`)
	exec(t, pool, `INSERT INTO postrider.inbox (consumer, id, handled_at) SELECT 'billing', gen_random_uuid(), now() - n * interval '1 day' FROM generate_series(29, 31) n`)
	env := queues(t, "orders")
	client := sqs.NewFromConfig(awsemulator.Config(strings.TrimPrefix(env[0], "AWS_ENDPOINT_URL=")))
	publisher, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: client, Queue: "orders"})
	if err != nil {
		t.Fatal(err)
	}
	m := outbox.Message{ID: uuid.New(), Topic: "orders", Key: "4711", Type: "order.created", Payload: []byte(`{"orderId":"4711"}`)}
	for _, result := range publisher.Publish(t.Context(), []outbox.Message{m, m}) {
		if result.Err != nil {
			t.Fatal(result.Err)
		}
	}

	var said bytes.Buffer
	service := osexec.Command(buildConsumer(t))
	service.Env = append(append(os.Environ(), env...), "DATABASE_URL="+url)
	service.Stdout, service.Stderr = &said, &said
	if err := service.Start(); err != nil {
		t.Fatal(err)
	}
	queue, err := sqsbroker.QueueURL(t.Context(), client, "orders")
	for deadline := time.Now().Add(2 * time.Minute); err == nil; time.Sleep(50 * time.Millisecond) {
		var out *sqs.GetQueueAttributesOutput
		out, err = client.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{"All"}})
		if err == nil && out.Attributes["ApproximateNumberOfMessages"] == "0" && out.Attributes["ApproximateNumberOfMessagesNotVisible"] == "0" {
			break
		}
		if time.Now().After(deadline) {
			t.Errorf("the queue still has messages: %v", out.Attributes)
			break
		}
	}
	if err != nil {
		t.Error(err)
	}
	remembered := 0
	for deadline := time.Now().Add(time.Minute); remembered != 2 && time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if err := pool.QueryRow(t.Context(), `SELECT count(*) FROM postrider.inbox`).Scan(&remembered); err != nil {
			t.Fatal(err)
		}
	}
	if remembered != 2 {
		t.Errorf("it remembers %d messages, want that of 29 days ago and the new one", remembered)
	}
	if err := service.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	if err := service.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &said)
	}
	var orders string
	if err := pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(order_id || event::text, ' '), '') FROM invoices`).Scan(&orders); err != nil {
		t.Fatal(err)
	}
	if orders != `4711{"orderId":"4711"}` {
		t.Errorf("invoices: %s\n%s", orders, &said)
	}
}

// buildConsumer builds the README's program.
func buildConsumer(t *testing.T) (binary string) {
	t.Helper()
	binary = filepath.Join(t.TempDir(), "consumer")
	for _, source := range blocks(t, "go") {
		if !strings.HasPrefix(source, "package main\n") {
			continue
		}
		dir, err := os.MkdirTemp(".", "_readme_")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		// A FIFO queue would drop the message that comes twice by itself.
		source = strings.ReplaceAll(source, `Queue: "orders.fifo"`, `Queue: "orders"`)
		if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := osexec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "./"+dir).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return binary
	}
	t.Fatal("the README has no consumer")
	return ""
}
