package sqsbroker

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/inbox"
)

// fairQueue answers as SQS does for a standard queue whose messages have a group. No
// emulator tells the group of such a message.
type fairQueue struct {
	letters int // that are left
	groups  []string
	sources string // the answer to ListDeadLetterSourceQueues; empty: the permission is missing
	sentTo  []string
}

func (q *fairQueue) Do(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	status, answer := http.StatusOK, "{}"
	switch r.Header.Get("X-Amz-Target") {
	case "AmazonSQS.GetQueueUrl":
		var asked struct{ QueueName string }
		err = json.Unmarshal(body, &asked)
		answer = `{"QueueUrl":"https://sqs.example/1/` + asked.QueueName + `"}`
	case "AmazonSQS.ReceiveMessage":
		var messages []string
		for ; q.letters > 0; q.letters-- {
			messages = append(messages, fmt.Sprintf(`{"MessageId":"m%d","ReceiptHandle":"r%[1]d","Body":"%[1]d","MessageAttributes":{"postrider-key":{"DataType":"String","StringValue":"k"}},"Attributes":{"MessageGroupId":"tenant-1"}}`, q.letters))
		}
		answer = `{"Messages":[` + strings.Join(messages, ",") + `]}`
	case "AmazonSQS.SendMessage":
		var sent struct{ MessageGroupId, QueueUrl string }
		err = json.Unmarshal(body, &sent)
		q.groups, q.sentTo = append(q.groups, sent.MessageGroupId), append(q.sentTo, sent.QueueUrl)
	case "AmazonSQS.ListDeadLetterSourceQueues":
		if answer = q.sources; answer == "" {
			status, answer = http.StatusBadRequest, `{"__type":"AccessDeniedException"}`
		}
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"application/x-amz-json-1.0"}}, Request: r, Body: io.NopCloser(strings.NewReader(answer))}, err
}

// A group of a standard queue says nothing about order: one that stays holds up no other.
func TestRedriveOfAFairQueue(t *testing.T) {
	q := &fairQueue{letters: 6}
	client := sqs.New(sqs.Options{
		Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("k", "s", ""), HTTPClient: q,
		BaseEndpoint: aws.String("https://sqs.example"), DisableMessageChecksumValidation: true,
	})
	d, err := NewDeadLetters(DeadLettersConfig{Client: client, Queue: "dead"})
	if err != nil {
		t.Fatal(err)
	}
	done, err := d.Redrive(t.Context(), inbox.Redrive{To: "orders", Pick: func(l *inbox.DeadLetter) bool { return l.BrokerID <= "m3" }})
	if err != nil || done != (inbox.Redriven{Moved: 3, Left: 3}) {
		t.Errorf("%+v, %v", done, err)
	}
	if got := strings.Join(q.groups, " "); got != "tenant-1 tenant-1 tenant-1" {
		t.Errorf("the groups are %q", got)
	}
	q.letters, q.groups = 1, nil
	if _, err := d.Redrive(t.Context(), inbox.Redrive{To: "orders.fifo"}); err != nil || strings.Join(q.groups, " ") != "k" {
		t.Errorf("on a FIFO queue the groups are %q, want the key (%v)", q.groups, err)
	}
}

func TestALetterWithoutASourceGoesToTheOnlySourceQueue(t *testing.T) {
	const orders = "https://sqs.example/1/orders"
	for sources, want := range map[string]string{
		`{"queueUrls":["` + orders + `"]}`:                              orders,
		`{"queueUrls":["` + orders + `","https://sqs.example/1/mail"]}`: "",
		`{"queueUrls":[]}`: "",
		"":                 "",
	} {
		q := &fairQueue{letters: 1, sources: sources}
		client := sqs.New(sqs.Options{Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("k", "s", ""), HTTPClient: q})
		d, err := NewDeadLetters(DeadLettersConfig{Client: client, Queue: "dead"})
		if err != nil {
			t.Fatal(err)
		}
		if found, _, err := d.List(t.Context(), 5); err != nil || len(found) != 1 || found[0].Source != want {
			t.Errorf("%s: listed %+v, %v", sources, found, err)
		}
		q.letters = 1
		if done, err := d.Redrive(t.Context(), inbox.Redrive{}); err != nil || done.Moved+done.Failed != 1 || strings.Join(q.sentTo, " ") != want {
			t.Errorf("%s: %+v, sent to %v, %v", sources, done, q.sentTo, err)
		}
	}
}

// repeatingQueue delivers one letter twice, as after its visibility timeout. Each delivery has a new receipt handle.
type repeatingQueue struct {
	deliveries int
	released   []string // receipt handles
}

func (q *repeatingQueue) Do(r *http.Request) (*http.Response, error) {
	answer := "{}"
	switch r.Header.Get("X-Amz-Target") {
	case "AmazonSQS.GetQueueUrl":
		answer = `{"QueueUrl":"https://sqs.example/1/dead"}`
	case "AmazonSQS.ReceiveMessage":
		if q.deliveries < 2 {
			q.deliveries++
			answer = fmt.Sprintf(`{"Messages":[{"MessageId":"m","ReceiptHandle":"r%d","Body":"1"}]}`, q.deliveries)
		}
	case "AmazonSQS.ChangeMessageVisibilityBatch":
		var in sqs.ChangeMessageVisibilityBatchInput
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			return nil, err
		}
		for _, entry := range in.Entries {
			q.released = append(q.released, aws.ToString(entry.ReceiptHandle))
		}
	}
	return &http.Response{StatusCode: http.StatusOK, Request: r, Body: io.NopCloser(strings.NewReader(answer))}, nil
}

// SQS asks for the most recent handle: see the documentation of sqs.Client.DeleteMessage.
func TestScansReleaseALetterWithItsLatestHandle(t *testing.T) {
	var q repeatingQueue
	client := sqs.New(sqs.Options{Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("k", "s", ""), HTTPClient: &q})
	d, err := NewDeadLetters(DeadLettersConfig{Client: client, Queue: "dead"})
	if err != nil {
		t.Fatal(err)
	}
	found, _, err := d.List(t.Context(), 5)
	if err != nil || len(found) != 1 || strings.Join(q.released, " ") != "r2" {
		t.Errorf("List found %d letters and released %v (%v), want 1 and r2", len(found), q.released, err)
	}
	q = repeatingQueue{}
	done, err := d.Redrive(t.Context(), inbox.Redrive{Pick: func(*inbox.DeadLetter) bool { return false }})
	if err != nil || done.Left != 1 || strings.Join(q.released, " ") != "r2" {
		t.Errorf("Redrive left %d letters and released %v (%v), want 1 and r2", done.Left, q.released, err)
	}
}

// SQS counts in whole seconds, so a part of a second counts as a whole one everywhere.
func TestDeadLettersAreHiddenForWholeSeconds(t *testing.T) {
	for given, want := range map[time.Duration]time.Duration{
		0: defaultHidden, time.Second: time.Second, 1500 * time.Millisecond: 2 * time.Second, maxVisibility - 1: maxVisibility,
	} {
		d, err := NewDeadLetters(DeadLettersConfig{Client: sqs.New(sqs.Options{}), Queue: "dead", Hidden: given})
		if err != nil {
			t.Errorf("%v: %v", given, err)
		} else if d.hidden != want {
			t.Errorf("%v: hidden for %v, want %v", given, d.hidden, want)
		}
	}
}
