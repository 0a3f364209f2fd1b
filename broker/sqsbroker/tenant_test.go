package sqsbroker

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// batchRecorder is an HTTP client that keeps the entries of a SendMessageBatch request.
type batchRecorder struct {
	Entries []types.SendMessageBatchRequestEntry
}

func (b *batchRecorder) Do(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Request: r, Body: io.NopCloser(strings.NewReader("{}"))}, json.NewDecoder(r.Body).Decode(b)
}

func TestTenantAsMessageGroup(t *testing.T) {
	hash := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	longest := strings.Repeat("x", 128)
	for _, c := range []struct{ queue, header, key, tenant, group string }{
		{"q", "", "k", "acme", ""},
		{"q", "tenant", "k", "acme", "acme"},
		{"q", "TENANT", "", "acme", "acme"},
		{"q", "tenant", "", longest, longest},
		{"q", "tenant", "", longest + "x", hash(longest + "x")},
		{"q", "tenant", "", "Müller AG", hash("Müller AG")},
		{"q", "tenant", "", "", hash("")},
		{"q", "missing", "", "acme", hash("")},
		{"q.fifo", "tenant", "k", "acme", "k"},
	} {
		var sent batchRecorder
		client := sqs.New(sqs.Options{Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("k", "s", ""), HTTPClient: &sent})
		p, err := NewPublisher(PublisherConfig{Client: client, Queue: "https://sqs.example/123456789012/" + c.queue, TenantHeader: c.header})
		if err != nil {
			t.Fatal(err)
		}
		results := p.Publish(t.Context(), []outbox.Message{{ID: uuid.New(), Topic: "t", Key: c.key, Payload: []byte("{}"), Headers: map[string]string{"tenant": c.tenant}}})
		if len(sent.Entries) != 1 {
			t.Fatalf("%+v: %v", c, results)
		}
		e := sent.Entries[0]
		if aws.ToString(e.MessageGroupId) != c.group || (e.MessageDeduplicationId != nil) != (c.queue == "q.fifo") {
			t.Errorf("%+v: group %q, deduplication id %v", c, aws.ToString(e.MessageGroupId), e.MessageDeduplicationId)
		}
		m, err := new(Consumer).decode(&types.Message{Body: e.MessageBody, MessageAttributes: e.MessageAttributes, Attributes: map[string]string{"MessageGroupId": c.group}})
		if err != nil || m.Key != c.key {
			t.Errorf("%+v: the consumer gets the key %q (%v)", c, m.Key, err)
		}
	}
}
