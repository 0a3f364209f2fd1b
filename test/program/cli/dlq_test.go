package cli_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/outbox"
)

// Dead letters are listed, stay where they are not picked, and are moved.
func TestDeadLettersOfSQS(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	dead := s.queue + "-dead"
	if _, err := s.sqs.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &dead}); err != nil {
		t.Fatal(err)
	}
	publisher, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: s.sqs, Queue: dead})
	if err != nil {
		t.Fatal(err)
	}
	msgs := make([]outbox.Message, 12)
	for i := range msgs {
		msgs[i] = outbox.Message{ID: uuid.New(), Topic: "orders", Key: fmt.Sprint(i), Type: fmt.Sprint("type", i%2), Payload: fmt.Appendf(nil, `{"n":%d}`, i)}
	}
	for _, r := range publisher.Publish(t.Context(), msgs) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	run := func(args ...string) *process { return s.world().run(t, append([]string{"dlq"}, args...)...) }

	list := run("list", "sqs://"+dead)
	list.wantExit(0)
	if out := list.stdout.String(); strings.Count(out, "\n") != 13 || !strings.Contains(out, msgs[0].ID.String()) {
		t.Errorf("list: %s", out)
	}
	list = run("list", "sqs://"+dead, "--most", "3", "--json")
	list.wantExit(0)
	var listed struct {
		Messages []struct{ ID, Topic, Type string }
		More     bool
	}
	if err := json.Unmarshal([]byte(list.stdout.String()), &listed); err != nil || len(listed.Messages) != 3 || !listed.More || listed.Messages[0].Topic != "orders" {
		t.Errorf("%v: %+v", err, listed)
	}

	run("redrive", "sqs://"+dead, "--to", "sqs://"+s.queue).wantExit(2, "there is no terminal to ask you", "--yes to move them")
	nowhere := run("redrive", "sqs://"+dead, "--yes")
	nowhere.wantExit(1)
	if out := nowhere.stdout.String(); strings.Count(out, "choose a destination (--to)") != 12 || !strings.Contains(out, "failed 12") {
		t.Errorf("without a source: %s", out)
	}
	run("redrive", "sqs://"+dead, "--to", "sqs://"+dead, "--yes").wantExit(1, "is the dead-letter queue")
	run("redrive", "sqs://"+dead, "--to", "amqp://somewhere", "--yes").wantExit(2, "--to", "the same broker")
	run("redrive", "sns://"+dead, "--yes").wantExit(2, "cannot move dead letters of sns", "dead letters can be in")
	run("redrive", "sqs://"+dead, "--rate=-1", "--yes").wantExit(2, "negative")
	dry := run("redrive", "sqs://"+dead, "--type", "type0", "--dry-run")
	dry.wantExit(0)
	if out := dry.stdout.String(); !strings.Contains(out, "0 messages would be moved") || !strings.Contains(out, "6 would fail") || !strings.Contains(out, "--to") {
		t.Errorf("dry run without a source: %s", out)
	}
	dry = run("redrive", "sqs://"+dead, "--to", s.queue, "--type", "type0", "--dry-run")
	dry.wantExit(0)
	if out := dry.stdout.String(); !strings.Contains(out, "6 messages would be moved") {
		t.Errorf("dry run: %s", out)
	}
	moved := run("redrive", "sqs://"+dead, "--to", "sqs://"+s.queue, "--type", "type0", "--yes", "--json")
	moved.wantExit(0)
	var report struct {
		Moved, Left, Failed int
		Errors              []any
	}
	if err := json.Unmarshal([]byte(moved.stdout.String()), &report); err != nil || report.Moved != 6 || report.Left != 6 || report.Failed != 0 || report.Errors == nil {
		t.Errorf("%v: %s", err, moved.stdout.String())
	}
	one := run("redrive", "sqs://"+dead, "--to", "sqs://"+s.queue, "--id", msgs[1].ID.String(), "--rate", "0", "--yes")
	one.wantExit(0)
	if out := one.stdout.String(); !strings.Contains(out, "moved 1 message, skipped 5, failed 0") {
		t.Errorf("one: %s", out)
	}
	if n := s.inQueue(); n != "7" {
		t.Errorf("%s messages are in the queue", n)
	}
	out, err := s.sqs.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: urlOf(t, s, dead), AttributeNames: []types.QueueAttributeName{"All"}})
	if err != nil {
		t.Fatal(err)
	}
	// The emulator takes a while to show again what was given back.
	if waiting, hidden := out.Attributes["ApproximateNumberOfMessages"], out.Attributes["ApproximateNumberOfMessagesNotVisible"]; waiting != "5" && hidden != "5" {
		t.Errorf("%s are left, and %s are hidden", waiting, hidden)
	}
}

func urlOf(t *testing.T, s *shop, queue string) *string {
	t.Helper()
	out, err := s.sqs.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &queue})
	if err != nil {
		t.Fatal(err)
	}
	return out.QueueUrl
}

// A client that writes its own lines to standard error would be among the lines of a log
// in JSON, and say everything twice.
func TestWhatRedisSaysIsSaidOnce(t *testing.T) {
	p := world{}.run(t, "dlq", "list", "redis://127.0.0.1:1/0?stream=orders:dead")
	p.wantExit(1, "connection refused")
	if text := p.stderr.String(); strings.Count(text, "connection refused") != 1 {
		t.Errorf("not once: %s", text)
	}
}
