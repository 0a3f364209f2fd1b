package httpinbox_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/internal/testkit/vectors/samples"
	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/outbox"
)

// What the packages in clients/ must make of webhooks.
func TestVectors(t *testing.T) { synctest.Test(t, testVectors) }

func testVectors(t *testing.T) {
	time.Sleep(time.Until(vectors.Order().CreatedAt))
	fake := func(prefix, text string) string { return prefix + base64.StdEncoding.EncodeToString([]byte(text)) }
	one, two := fake("whsec_", "fakefakefakefakefakefake"), fake("whsec_", "also a fake, only for tests!")
	private := fake("whsk_", strings.Repeat("fake", 8))
	sign := func(h http.Header, id string, ahead time.Duration, body []byte, secrets ...string) http.Header {
		keys, err := webhook.Source{Secrets: secrets, Signs: true}.Keys()
		if err == nil {
			err = keys.Sign(h, id, time.Now().Add(ahead), body)
		}
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	var cases []vectors.Case
	add := func(name, refuse string, h http.Header, body []byte, secrets ...string) {
		cases = append(cases, receive(t, vectors.Case{Name: name, Refuse: refuse, Secrets: secrets, Body: new(vectors.Bytes(body))}, h))
	}
	for _, s := range samples.All(t, "webhook") {
		h, err := webhook.Encode(&s.Message)
		if err != nil {
			t.Fatal(err)
		}
		add(s.Name, s.Refuse, sign(h, s.Message.ID.String(), 0, s.Message.Payload, one), s.Message.Payload, one)
	}

	id, body := vectors.Order().ID.String(), []byte("{}")
	signed := func(id string, ahead time.Duration, secrets ...string) http.Header {
		return sign(http.Header{}, id, ahead, body, secrets...)
	}
	with := func(name, value string) http.Header {
		h := signed(id, 0, one)
		if h.Set(name, value); value == "" {
			h.Del(name)
		}
		return h
	}
	add("the receiver has two secrets", "", signed(id, 0, two), body, one, two)
	add("the sender has two secrets", "", signed(id, 0, one, two), body, two)
	add("the sender also signs with Ed25519", "", signed(id, 0, private, one), body, one)
	add("a secret without prefix and padding", "", signed(id, 0, two), body, strings.TrimRight(strings.TrimPrefix(two, "whsec_"), "="))
	add("five minutes old", "", signed(id, -5*time.Minute, one), body, one)
	add("too old", "", signed(id, -5*time.Minute-time.Second, one), body, one)
	add("too far ahead", "", signed(id, 5*time.Minute+time.Second, one), body, one)
	add("another secret", "", signed(id, 0, two), body, one)
	add("another body", "", signed(id, 0, one), []byte("{ }"), one)
	add("another id", "", with(webhook.HeaderID, "msg_1"), body, one)
	add("no signature", "", with(webhook.HeaderSignature, ""), body, one)
	add("a short signature", "", with(webhook.HeaderSignature, "v1,AAAA v1, x"), body, one)
	add("a timestamp that is no number", "", with(webhook.HeaderTimestamp, "NaN"), body, one)
	add("a timestamp in the id", "", signed("a.1796126400", 0, one), body, one)
	add("wrong postrider-headers", "", with("postrider-headers", "{"), body, one)
	add("wrong base64", "", with("postrider-key-base64", "*"), body, one)
	add("another sender: only the trace becomes a header", "", sign(http.Header{
		"Content-Type": {"application/json"}, "Traceparent": {samples.Trace}, "Tracestate": {"a=b"}, "User-Agent": {"other"},
	}, "msg_1", 0, body, one), body, one)
	add("a UUID in capitals, without hyphens", "", signed(strings.ToUpper(strings.ReplaceAll(id, "-", "")), 0, one), body, one)
	add("a UUID as a URN", "", signed("urn:uuid:"+id, 0, one), body, one)
	add("a UUID in braces", "", signed("{"+id+"}", 0, one), body, one)
	add("a UUID between other characters is no UUID", "", signed("a"+id+"b", 0, one), body, one)
	add("challenge", "", http.Header{http.CanonicalHeaderKey(webhook.HeaderChallenge): {"abc"}}, nil, one, two)
	add("an Ed25519 key", "the packages take only shared secrets", signed(id, 0, private), body, private)
	add("a secret that is too short", "", signed(id, 0, one), body, fake("whsec_", "fake"))
	vectors.Section(t, "webhook", cases)
}

// receive completes a case with what a Receiver makes of its request.
func receive(t *testing.T, c vectors.Case, h http.Header) vectors.Case {
	c.Now, c.Headers = time.Now().Unix(), map[string]string{}
	for name := range h {
		c.Headers[strings.ToLower(name)] = h.Get(name)
	}
	receiver, err := httpinbox.New(httpinbox.Config{Secrets: c.Secrets})
	if err != nil {
		c.Refuse = err.Error()
		return c
	}
	go receiver.Consume(t.Context(), func(_ context.Context, m outbox.Message) error {
		c.Gives(m, nil)
		return nil
	})
	synctest.Wait()
	request, answer := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(*c.Body)), httptest.NewRecorder()
	request.Header = h
	receiver.ServeHTTP(answer, request)
	if response := answer.Header().Get(webhook.HeaderChallengeResponse); response != "" {
		c.ResponseHeaders = map[string]string{webhook.HeaderChallengeResponse: response}
	}
	if c.Refuse == "" {
		c.Status, c.Refuse = answer.Code, strings.TrimSpace(answer.Body.String())
	}
	return c
}

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	h, err := webhook.Encode(&m)
	if err == nil {
		err = webhook.Keys{}.Sign(h, m.ID.String(), m.CreatedAt, m.Payload)
	}
	if err != nil {
		t.Fatal(err)
	}
	values, spelling := map[string]string{"body": string(m.Payload)}, map[string]string{"Eventtype": "EventType", "Content-Type": "Content-Type"}
	for name := range h {
		values[cmp.Or(spelling[name], strings.ToLower(name))] = h.Get(name)
	}
	namespace := uuid.MustParse("5d0b7a0e-3c1f-4c57-9d3a-6f4b1e8a2c90")
	h.Set(webhook.HeaderID, "msg_1")
	if m, err := webhook.Decode(h, nil); err != nil || m.ID != uuid.NewSHA1(namespace, []byte("msg_1")) {
		t.Errorf("another sender's id became %s, %v", m.ID, err)
	}
	vectors.Page(t, "Webhooks", values, namespace)
}
