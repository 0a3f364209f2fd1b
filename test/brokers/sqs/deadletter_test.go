package sqs_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

func (r *rig) deadLetters(queue string) *sqsbroker.DeadLetters {
	r.T.Helper()
	d, err := sqsbroker.NewDeadLetters(sqsbroker.DeadLettersConfig{Client: r.SQS, Queue: queue})
	if err != nil {
		r.T.Fatal(err)
	}
	return d
}

// arrived takes n messages out of a queue.
func (r *rig) arrived(queue string, n int) (all []outbox.Message) {
	r.T.Helper()
	letters := r.deadLetters(queue) // another way to look into a queue
	brokertest.Until(r.T, fmt.Sprintf("%d messages are in %s", n, queue), func() bool { return r.mustLeft(queue) == n })
	found, more, err := letters.List(r.T.Context(), n)
	if err != nil || more || len(found) != n {
		r.T.Fatalf("%d messages, more: %v, %v", len(found), more, err)
	}
	for i := range found {
		all = append(all, found[i].Message)
	}
	return all
}

func same(t *testing.T, want, got []outbox.Message) {
	t.Helper()
	byID := cmpopts.SortSlices(func(a, b outbox.Message) bool { return a.ID.String() < b.ID.String() })
	if diff := cmp.Diff(want, got, byID, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The emulator does not tell from which queue a dead letter came.
func TestDeadLettersConform(t *testing.T) {
	conformance.DeadLetters(t, func(t testing.TB) conformance.DeadLettersHarness {
		r := newRig(t)
		source, other, dead := r.Queue("", nil), r.Queue("", nil), r.Queue("", nil)
		return conformance.DeadLettersHarness{
			DeadLetters: r.deadLetters(dead), Dead: dead, Source: source, Other: other, NoSource: true,
			Bury: func(_ testing.TB, msgs []outbox.Message) { r.publishAll(dead, msgs) },
			Cut: func() func() {
				return r.Proxy.Add(awsproxy.Rule{Target: "DeleteMessage", Fault: awsproxy.ResetConnection()})
			},
			Take: func(t testing.TB, queue string) []outbox.Message {
				return brokertest.Drain(t, r.Consumer(sqsbroker.ConsumerConfig{Queue: queue}), func() int { return r.mustLeft(queue) })
			},
		}
	})
}

func TestListingWhatCannotBeDecoded(t *testing.T) {
	r := newRig(t)
	dead := r.Queue("", nil)
	if _, err := r.Queues.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: r.URL(dead), MessageBody: aws.String("{}"), MessageAttributes: noID}); err != nil {
		t.Fatal(err)
	}
	found, more, err := r.deadLetters(dead).List(t.Context(), 10)
	if err != nil || more || len(found) != 1 || found[0].Undecodable == nil || found[0].BrokerID == "" || found[0].Receives == 0 {
		t.Errorf("%+v, more: %v, %v", found, more, err)
	}
}

// A FIFO queue shows no more of a group while some of it is looked at.
func TestRedriveOfAFIFOQueue(t *testing.T) {
	r := newRig(t)
	queue, dead := r.Queue(".fifo", nil), r.Queue(".fifo", nil)
	msgs := brokertest.Orders(t, 25)
	for i := range msgs {
		msgs[i].Key, msgs[i].Type = fmt.Sprint("k", i%5), fmt.Sprint("t", i%5%2)
	}
	r.publishAll(dead, msgs)
	redrive := inbox.Redrive{To: queue, Pick: func(d *inbox.DeadLetter) bool { return d.Message.Type == "t0" }, Most: 10}
	d := r.deadLetters(dead)
	if done, err := d.Redrive(t.Context(), redrive); err != nil || done.Moved != 10 || done.Failed > 0 {
		t.Errorf("%+v, %v", done, err)
	}
	redrive.Most = 0 // again goes on
	if done, err := d.Redrive(t.Context(), redrive); err != nil || done.Moved != 5 {
		t.Errorf("%+v, %v", done, err)
	}
	if d, q := r.mustLeft(dead), r.mustLeft(queue); d != 10 || q != 15 {
		t.Errorf("%d are left of 10, and %d are moved of 15", d, q)
	}
}

// A message that cannot be sent stays, and ends nothing.
func TestRedriveThatFails(t *testing.T) {
	r := newRig(t)
	queue, dead := r.Queue("", nil), r.Queue("", nil)
	msgs := brokertest.Orders(t, 8)
	r.publishAll(dead, msgs)
	d := r.deadLetters(dead)
	bad := msgs[3].ID.String()
	mend := r.Proxy.Add(awsproxy.Rule{Target: "SendMessage", Containing: bad, Fault: awsproxy.ServiceError(400, "InvalidMessageContents", "InvalidMessageContents", "a test's")})
	done, err := d.Redrive(t.Context(), inbox.Redrive{To: queue})
	if err != nil || done.Moved != 7 || done.Failed != 1 {
		t.Errorf("one that is refused: %+v, %v", done, err)
	}
	mend()
	same(t, msgs[3:4], r.arrived(dead, 1))
}

// One that is sent and cannot be deleted is there twice, and is said so.
func TestRedriveThatCannotDelete(t *testing.T) {
	r := newRig(t)
	queue, dead := r.Queue("", nil), r.Queue("", nil)
	msgs := brokertest.Orders(t, 1)
	r.publishAll(dead, msgs)
	mend := r.Proxy.Add(awsproxy.Rule{Target: "DeleteMessage", Fault: awsproxy.AccessDenied()})
	defer mend()
	done, err := r.deadLetters(dead).Redrive(t.Context(), inbox.Redrive{To: queue})
	if err == nil || done.Failed != 1 || done.Moved > 0 {
		t.Errorf("%+v, %v", done, err)
	}
	same(t, msgs, r.arrived(queue, 1))
	same(t, msgs, r.arrived(dead, 1))
}

// A redrive that takes longer than its messages are hidden still sees all of them.
func TestLongRedrive(t *testing.T) {
	r := newRig(t)
	queue, dead := r.Queue("", nil), r.Queue("", nil)
	msgs := brokertest.Orders(t, 40)
	for i := range msgs {
		msgs[i].Type = fmt.Sprint("t", i/20) // those that stay come first
	}
	r.publishAll(dead, msgs)
	d, err := sqsbroker.NewDeadLetters(sqsbroker.DeadLettersConfig{Client: r.SQS, Queue: dead, Hidden: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	done, err := d.Redrive(t.Context(), inbox.Redrive{To: queue, Rate: 10, Pick: func(d *inbox.DeadLetter) bool { return d.Message.Type == "t1" }})
	if err != nil || done != (inbox.Redriven{Moved: 20, Left: 20}) {
		t.Errorf("%+v, %v", done, err)
	}
}
