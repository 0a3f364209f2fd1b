// Package large tests payloads in S3: package largepayload on two emulators, AWS's own client, and
// the whole path of a message of 20 MiB.
package large

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/postrider/postrider/broker/sqsbroker"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// rig has a bucket.
type rig struct {
	*awsrig.Rig
	bucket string
	direct *s3.Client
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRig(t testing.TB) *rig {
	r := &rig{Rig: awsrig.New(t), bucket: awsrig.Name("")}
	r.direct = s3.NewFromConfig(r.Direct)
	_, err := r.direct.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &r.bucket})
	must(t, err)
	return r
}

func (r *rig) url() string { return "s3://" + r.bucket + "/payloads" }

// store takes payloads of more than 100 bytes, through the proxy.
func (r *rig) store(cfg largepayload.Config) *largepayload.Store {
	if cfg.Client, cfg.Above = s3.NewFromConfig(r.Through), 100; cfg.URL == "" {
		cfg.URL = r.url()
	}
	s, err := largepayload.New(cfg)
	must(r.T, err)
	return s
}

func (r *rig) sqs(queue string, encoding sqsbroker.Encoding) *sqsbroker.Publisher {
	p, err := sqsbroker.NewPublisher(sqsbroker.PublisherConfig{Client: r.SQS, Queue: queue, Encoding: encoding})
	must(r.T, err)
	return p
}

func (r *rig) keys() (keys []string) {
	out, err := r.direct.ListObjectsV2(r.T.Context(), &s3.ListObjectsV2Input{Bucket: &r.bucket})
	must(r.T, err)
	for _, object := range out.Contents {
		keys = append(keys, *object.Key)
	}
	return keys
}

func (r *rig) put(key, text string) {
	_, err := r.direct.PutObject(r.T.Context(), &s3.PutObjectInput{Bucket: &r.bucket, Key: &key, Body: strings.NewReader(text)})
	must(r.T, err)
}

// broker is a publisher that keeps what it gets, or fails.
type broker struct {
	got []outbox.Message
	err error
}

func (b *broker) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		if results[i].Err = b.err; b.err == nil {
			b.got = append(b.got, m)
		}
	}
	return results
}

func largeOrders(t testing.TB, n int) []outbox.Message {
	msgs := brokertest.Orders(t, n)
	for i := range msgs {
		msgs[i].Payload = fmt.Appendf(nil, `{"large":%d,"text":"%s"}`, i, strings.Repeat("é", 200))
	}
	return msgs
}

// pointers publishes the messages, and returns what the broker gets.
func pointers(t testing.TB, s *largepayload.Store, msgs ...outbox.Message) []outbox.Message {
	var b broker
	brokertest.Publish(t, s.Publisher(&b), msgs...)
	return b.got
}

func fetch(t testing.TB, s *largepayload.Store, m outbox.Message) (got outbox.Message, err error) {
	err = s.Fetch(func(_ context.Context, m outbox.Message) error { got = m; return nil })(t.Context(), m)
	return got, err
}

// fetching is a consumer with the middleware.
type fetching struct {
	inbox.Consumer
	store *largepayload.Store
}

func (f fetching) Consume(ctx context.Context, handle inbox.Handler) error {
	return f.Consumer.Consume(ctx, f.store.Fetch(handle))
}

func TestConforms(t *testing.T) {
	conformance.Publisher(t, func(t testing.TB) conformance.BrokerHarness {
		r := newRig(t)
		queue, s := r.Queue(".fifo", nil), r.store(largepayload.Config{})
		return conformance.BrokerHarness{
			Publisher: s.Publisher(r.sqs(queue, sqsbroker.Base64)),
			Consumer: func(testing.TB) inbox.Consumer {
				return fetching{r.Consumer(sqsbroker.ConsumerConfig{Queue: queue, VisibilityTimeout: 20 * time.Second}), s}
			},
			OrderPerKey: true,
			Left:        func(ctx context.Context) (int, error) { return r.Left(ctx, queue) },
			Hang:        func() func() { return r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.Hang()}) },
			Picky: func(word string) func() {
				return r.Proxy.Add(awsproxy.Rule{Containing: word, Fault: awsproxy.Status(502)})
			},
			Slow: func(late time.Duration) func() { return r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.Latency(late)}) },
		}
	})
}

func TestOnlyLargePayloadsGoToS3(t *testing.T) {
	r, msgs := newRig(t), brokertest.Orders(t, 2)
	s := r.store(largepayload.Config{})
	msgs[0].Payload, msgs[1].Payload, msgs[1].Headers = make([]byte, 100), make([]byte, 101), map[string]string{"a": "b"}
	sent, keys := pointers(t, s, msgs...), r.keys()
	if len(keys) != 1 || !reflect.DeepEqual(sent[0], msgs[0]) || len(msgs[1].Headers) != 1 {
		t.Fatalf("the objects are %v, and the messages %v", keys, sent)
	}
	if want := fmt.Sprintf(`["software.amazon.payloadoffloading.PayloadS3Pointer",{"s3BucketName":%q,"s3Key":%q}]`, r.bucket, keys[0]); string(sent[1].Payload) != want {
		t.Errorf("the body is %s", sent[1].Payload)
	}
	for i := range sent {
		if got, err := fetch(t, s, sent[i]); err != nil || !reflect.DeepEqual(got, msgs[i]) {
			t.Errorf("message %d came as %+v, %v", i, got, err)
		}
	}
}

// A message must not make consumers fetch the payload of another one.
func TestAPayloadThatLooksLikeAPointerStaysText(t *testing.T) {
	r := newRig(t)
	s := r.store(largepayload.Config{})
	forged := pointers(t, s, largeOrders(t, 1)...)
	brokertest.Wants(t, s.Publisher(&broker{}).Publish(t.Context(), forged), brokertest.Invalid, "ExtendedPayloadSize")
	forged[0].Headers = nil
	if got, err := fetch(t, s, forged[0]); err != nil || !bytes.Equal(got.Payload, forged[0].Payload) {
		t.Errorf("it came as %s, %v", got.Payload, err)
	}
}

func TestAFailedUploadHoldsOnlyItsKey(t *testing.T) {
	r, msgs := newRig(t), slices.Concat(largeOrders(t, 2), brokertest.Orders(t, 3))
	var b broker
	p := r.store(largepayload.Config{}).Publisher(&b)
	for _, c := range []struct {
		fault awsproxy.Fault
		want  brokertest.Class
	}{{awsproxy.Status(503), brokertest.Unreached}, {awsproxy.ResetConnection(), brokertest.Unreached}, {awsproxy.Status(403), brokertest.ShutOut}, {awsproxy.Status(400), brokertest.ShutOut}} {
		end := r.Proxy.Add(awsproxy.Rule{Containing: `"large":0`, Fault: c.fault})
		b.got = nil
		results := p.Publish(t.Context(), msgs)
		brokertest.Wants(t, []outbox.Result{results[0], results[2]}, c.want, r.url())
		if !outbox.IsAmbiguous(results[0].Err) {
			t.Errorf("the relay would take the broker for unavailable: %v", results[0].Err)
		}
		if len(b.got) != 3 || len(brokertest.Failed(results)) != 2 {
			t.Errorf("%d were sent: %v", len(b.got), results)
		}
		end()
	}
	missing := r.store(largepayload.Config{URL: "s3://missing"}).Publisher(&b)
	brokertest.Wants(t, missing.Publish(t.Context(), msgs[:1]), brokertest.ShutOut, "NoSuchBucket")
	brokertest.CheckFails(t, missing.(outbox.Checker), brokertest.Halted, "s3://missing")
}

func TestAttemptsShareAnUpload(t *testing.T) {
	r, msgs := newRig(t), largeOrders(t, 1)
	b := broker{err: outbox.Unavailable(errors.New("away"))}
	p := r.store(largepayload.Config{}).Publisher(&b)
	brokertest.Wants(t, p.Publish(t.Context(), msgs), brokertest.Unavailable)
	b.err = nil
	brokertest.Publish(t, p, msgs...)
	if n := r.Proxy.Requests(""); n != 1 {
		t.Errorf("%d uploads for two attempts", n)
	}
	brokertest.Publish(t, p, msgs...) // a replay: a consumer may have deleted the object
	if n := r.Proxy.Requests(""); n != 2 {
		t.Errorf("%d uploads after a replay", n)
	}
}

func TestTheBrokerIsStillChecked(t *testing.T) {
	r := newRig(t)
	p := r.store(largepayload.Config{}).Publisher(r.sqs("missing-{topic}", ""))
	if resolver, ok := wrap.As[outbox.Resolver](p); !ok || resolver.Destination(&outbox.Message{Topic: "a"}) != "missing-a" || !brokertest.Check(t, p.(outbox.Checker)).Partly {
		t.Error("the broker's optional interfaces are hidden")
	}
}

func TestFetchFails(t *testing.T) {
	r := newRig(t)
	s := r.store(largepayload.Config{})
	sent := pointers(t, s, largeOrders(t, 1)...)[0]
	key := r.keys()[0]
	fails := func(m outbox.Message, want brokertest.Class, text string) {
		t.Helper()
		_, err := fetch(t, s, m)
		brokertest.Wants(t, []outbox.Result{{Err: err}}, want, text)
	}
	with := func(old, new string) outbox.Message {
		m := sent
		m.Payload = bytes.Replace(m.Payload, []byte(old), []byte(new), 1)
		return m
	}
	end := r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.Status(503)})
	fails(sent, brokertest.Unavailable, r.url())
	end()
	end = r.Proxy.Add(awsproxy.Rule{Fault: awsproxy.Status(403)})
	fails(sent, brokertest.Halted, r.url())
	end()
	before := r.Proxy.Requests("")
	fails(with(r.bucket, "other"), brokertest.Permanent, "reads only")
	fails(with("payloads/", "payloads-of-others/"), brokertest.Permanent, "reads only")
	fails(with("payloads/", "payloads/../"), brokertest.Permanent, "reads only")
	fails(with("PayloadS3Pointer", "Other"), brokertest.Permanent, "not a pointer")
	fails(outbox.Message{Payload: sent.Payload, Headers: map[string]string{"ExtendedPayloadSize": "67108865"}}, brokertest.Permanent, "not between")
	if n := r.Proxy.Requests("") - before; n != 0 {
		t.Errorf("%d requests for objects that it must not read", n)
	}
	fails(with("until-", "gone-"), brokertest.Permanent, "is gone")
	r.put(key, "short")
	fails(sent, brokertest.Permanent, "has 5 bytes")
	r.put(key, strings.Repeat("x", len(largeOrders(t, 1)[0].Payload)))
	fails(sent, brokertest.Permanent, "SHA-256 differs")
}

// Without the middleware, a handler would take the pointer for the payload.
func TestAnInboxWaitsForTheMiddleware(t *testing.T) {
	s, effects := newRig(t).store(largepayload.Config{}), 0
	sent := pointers(t, s, largeOrders(t, 1)...)[0]
	handle := inbox.Once(memstore.Inbox{Store: memstore.New(memstore.Options{})}, "mail", func(context.Context, *memstore.Tx, outbox.Message) error {
		effects++
		return nil
	})
	brokertest.Wants(t, []outbox.Result{{Err: handle(t.Context(), sent)}}, brokertest.Halted, "Fetch")
	if err := s.Fetch(handle)(t.Context(), sent); err != nil || effects != 1 {
		t.Errorf("%d effects, %v", effects, err)
	}
}

func TestObjectsGoWhenTheirTimeIsOver(t *testing.T) {
	r, began := newRig(t), time.Now()
	var log brokertest.Log
	s := r.store(largepayload.Config{Keep: 48 * time.Hour, Logger: log.Logger()})
	pointers(t, s, largeOrders(t, 1)...)
	fresh := r.keys()[0]
	hour := regexp.MustCompile(`until-([^/]+)/`).FindStringSubmatch(fresh)[1]
	if until, err := time.Parse("2006-01-02T15", hour); err != nil || until.Before(began.Add(48*time.Hour)) || until.After(time.Now().Add(50*time.Hour)) {
		t.Errorf("an object for 48 hours has the key %s, %v", fresh, err)
	}
	pointers(t, r.store(largepayload.Config{Keep: -1}), largeOrders(t, 1)...)
	old := strings.Replace(fresh, hour, began.UTC().Add(-time.Minute).Format("2006-01-02T15"), 1)
	for _, foreign := range []string{"payloads/until-2020-01-01T00/notes.txt", "elsewhere/" + old} {
		r.put(foreign, "not ours")
	}
	stay := r.keys()
	r.put(old, "old")
	r.put(strings.Replace(fresh, hour, "2020-01-01T00", 1), "older")

	end := r.Proxy.Add(awsproxy.Rule{Skip: 1, Fault: awsproxy.Status(403)})
	if n, err := s.Clean(t.Context()); n != 0 || !outbox.IsAlarm(err) {
		t.Errorf("without the right, %d were deleted: %v", n, err)
	}
	end()
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { s.Run(ctx); close(done) }()
	brokertest.Until(t, "two are deleted", func() bool { return log.Has("objects=2") })
	stop()
	<-done
	if got := r.keys(); !slices.Equal(got, stay) || len(stay) != 4 {
		t.Errorf("the bucket has %v, want %v", got, stay)
	}
}

// Package config may not import largepayload, so it has the defaults once more.
func TestTheFileHasTheSameDefaults(t *testing.T) {
	const file = "routes: [{name: r, topics: [a], to: 'sqs://q', large_payloads: {to: 's3://shop'}}]"
	cfg, err := config.Load(config.Input{ReadFile: func(string) ([]byte, error) { return []byte(file), nil }})
	must(t, err)
	if got := cfg.Routes[0].LargePayloads; got.Above != largepayload.DefaultAbove || got.Keep != largepayload.DefaultKeep {
		t.Errorf("the file's defaults are %+v", got)
	}
}

func TestWrongSettings(t *testing.T) {
	for _, cfg := range []largepayload.Config{{Encryption: "rot13"}, {Encryption: "AES256", KMSKey: "alias/shop"}} {
		cfg.Client, cfg.URL = &s3.Client{}, "s3://shop"
		if _, err := largepayload.New(cfg); err == nil || !strings.Contains(err.Error(), "aws:kms") {
			t.Errorf("%s: %v", cfg.Encryption, err)
		}
	}
	for _, url := range []string{"", "bucket", "s3://", "s3://Bucket", "s3://shop/../other", "s3://shop//a", "s3://shop/{topic}", "s3://me:s3cret@shop", "https://shop.s3.amazonaws.com"} {
		if _, err := largepayload.New(largepayload.Config{Client: &s3.Client{}, URL: url}); err == nil || !strings.Contains(err.Error(), "s3://BUCKET") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", url, err)
		}
	}
}
