package large

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	cehttp "github.com/cloudevents/sdk-go/v2/protocol/http"

	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/programs"
)

// An event names its data with dataref. By default its body stays the pointer, which Fetch reads.
func TestCloudEventsHaveDataRef(t *testing.T) {
	t.Parallel()
	type request struct {
		*http.Request
		body []byte
	}
	r, requests := newRig(t), make(chan request, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, got *http.Request) {
		if body, err := io.ReadAll(got.Body); err == nil {
			requests <- request{got.Clone(t.Context()), body}
		}
	}))
	defer receiver.Close()
	routes := map[string]string{
		"pointer": "", "binary": ", dataref: true", "structured": ", dataref: true, content_mode: structured", "small": ", content_mode: structured, json_data: true",
	}
	settings := "routes:\n"
	for name, more := range routes {
		if name != "small" {
			more += ", large_payloads: {to: '" + r.url() + "', above: 1KiB}"
		}
		settings += "- {name: " + name + ", topics: [orders], to: '" + receiver.URL + "/" + name + "#signed=false&allow=127.0.0.1', format: cloudevents" + more + "}\n"
	}
	file, url := filepath.Join(t.TempDir(), "postrider.yaml"), "sqlite:"+filepath.Join(t.TempDir(), "shop.db")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	env := programs.Environment(t, awsrig.Environment(r.Direct)...)
	if code, out, said := programs.Run(t, env, programs.Postrider, "migrate", "up", "--db", url); code != 0 {
		t.Fatal(out, said)
	}
	db, err := openShop(url)
	must(t, err)
	defer db.Close()
	tx, err := db.BeginTx(t.Context(), nil)
	must(t, err)
	payload := []byte(`["` + strings.Repeat("x", 2000) + `"]`)
	must(t, db.writer.Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", ContentType: "application/vnd.shop+json", Payload: payload}))
	must(t, tx.Commit())
	relay := programs.Start(t, env, programs.Postrider, "relay", "--config", file, "--db", url, "--http", "off")
	defer relay.Stop()

	for len(routes) > 0 {
		brokertest.Until(t, "each route sends it", func() bool { return len(requests) > 0 })
		got := <-requests
		name := got.URL.Path[1:]
		if delete(routes, name); name == "small" {
			var e struct{ Data json.RawMessage }
			if err := json.Unmarshal(got.body, &e); err != nil || !bytes.Equal(e.Data, payload) {
				t.Errorf("with json_data: %v: %.500s", err, got.body)
			}
			continue
		}
		got.Body = io.NopCloser(bytes.NewReader(got.body))
		e, err := cehttp.NewEventFromHTTPRequest(got.Request)
		must(t, err)
		ref, _ := e.Extensions()["dataref"].(string)
		key, ok := strings.CutPrefix(ref, "s3://"+r.bucket+"/")
		if !ok || (len(e.Data()) > 0) != (name == "pointer") || e.DataContentType() != "application/vnd.shop+json" {
			t.Fatalf("%s: %s", name, e)
		}
		object, err := r.direct.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &r.bucket, Key: &key})
		must(t, err)
		if data, err := io.ReadAll(object.Body); object.Body.Close() != nil || err != nil || !bytes.Equal(data, payload) {
			t.Errorf("%s: %v: the object has %.100s", name, err, data)
		}
		// No handler gets an event without its data.
		m, err := webhook.Decode(got.Header, got.body)
		must(t, err)
		var handled []byte
		err = r.store(largepayload.Config{}).Fetch(func(_ context.Context, m outbox.Message) error { handled = m.Payload; return nil })(t.Context(), m)
		if (err == nil) != (name == "pointer") || err == nil && !bytes.Equal(handled, payload) {
			t.Errorf("%s: Fetch: %v, %.100s", name, err, handled)
		}
	}
}
