package python

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

const vectors = "../../../clients/vectors.json"

// drivers are the classes of testdata/drivers.py.
var drivers = []string{"Psycopg", "PsycopgAutocommit", "Psycopg2", "AsyncPsycopg", "Asyncpg", "SQLAlchemy", "Session",
	"ScopedSessionOnPsycopg2", "AsyncSQLAlchemy", "AsyncSessionOnAsyncpg", "Django", "DjangoOnPsycopg2"}

// The tests in Python pass. Then a relay sends exactly what they committed, byte for byte: each of
// the vectors, from each driver, with and without PgBouncer.
func TestThePackage(t *testing.T) {
	python, dir := pyclient.Python(t), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil { // Python writes its cache beside the files
		t.Fatal(err)
	}
	admin, urls := database(t)
	urls["pooled"] = pgbouncer.New(t, urls["writer"]).URL()
	const odd = `Odd "%s :p {ä}`
	must(pgstore.Migrate(t.Context(), admin, pgstore.Options{Schema: odd, Shards: 1}))
	must(pgstore.Migrate(t.Context(), admin, pgstore.Options{Schema: "large", Shards: 1}))
	must(0, postgres.AllowLargePayloads(t.Context(), admin, "large"))
	env := []string{"URLS=" + string(must(json.Marshal(urls))), "ODD_SCHEMA=" + odd, "VECTORS=" + must(filepath.Abs(vectors)), keepBytecode}
	run(t, dir, env, python, "-m", "unittest", "test_database", "test_libraries", "test_sessions", "test_order", "test_import", "test_overlap", "test_payloads", "test_topics", "test_round_trip", "test_plain", "test_many", "test_columns", "test_drain", "test_drain_commit", "test_drain_events", "test_limits", "test_timers", "test_decoders", "test_webhooks")
	run(t, dir, append(env, "PSYCOPG2=1"), python, "-m", "unittest", "test_database")

	want := committed()
	var stored int
	const count = `SELECT count(*) FROM (TABLE postrider.log_0 UNION ALL TABLE postrider.log_1 UNION ALL TABLE postrider.log_2 UNION ALL TABLE postrider.log_3) AS m`
	if err := admin.QueryRow(t.Context(), count).Scan(&stored); err != nil || stored != len(want) {
		t.Fatalf("the outbox has %d messages, but %d were committed (%v)", stored, len(want), err)
	}

	var mu sync.Mutex
	missing := maps.Clone(want)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			w.WriteHeader(http.StatusRequestTimeout)
			return
		}
		m, err := webhook.Decode(r.Header, body)
		name := m.Headers["case"]
		delete(m.Headers, "case")
		if right, ok := want[name]; err != nil || !ok || m.Topic != right.Topic || m.Key != right.Key || m.Type != right.Type ||
			m.ContentType != right.ContentType || !bytes.Equal(m.Payload, right.Payload) || !maps.Equal(m.Headers, right.Headers) {
			t.Errorf("%s: got %+v, %v\nwant %+v", name, m, err, right)
		}
		mu.Lock()
		defer mu.Unlock()
		delete(missing, name)
	}))
	t.Cleanup(receiver.Close)
	key := filepath.Join(dir, "hook.key")
	if err := os.WriteFile(key, []byte("whsec_ZmFrZWZha2VmYWtlZmFrZWZha2VmYWtl"), 0o600); err != nil {
		t.Fatal(err)
	}
	programs.Start(t, programs.Environment(t, "POSTRIDER_DB="+urls["relay"]), programs.Postrider, "relay", "--http", "127.0.0.1:0",
		"--route", "all", "--to", receiver.URL+"#allow=127.0.0.1&secret_file="+key)
	programs.Eventually(t, "the relay sends every message", nil, func() error {
		mu.Lock()
		defer mu.Unlock()
		return programs.Unless(len(missing) == 0, "%d are missing", len(missing))
	})
}

// committed returns the messages of test_committed_is_sent, by their header "case".
func committed() map[string]outbox.Message {
	var file struct {
		Enqueue []struct {
			Name, Refuse string
			Message      struct {
				Topic, Key, Type, ContentType string
				Headers                       map[string]string
				Payload                       payload
			}
		}
	}
	must(0, json.Unmarshal(must(os.ReadFile(vectors)), &file))
	all := map[string]outbox.Message{}
	for _, c := range file.Enqueue {
		for _, driver := range drivers {
			for _, role := range []string{"writer", "pooled"} {
				if m := c.Message; c.Refuse == "" {
					all[driver+" "+role+": "+c.Name] = outbox.Message{Topic: m.Topic, Key: m.Key, Type: m.Type, ContentType: m.ContentType, Headers: m.Headers, Payload: m.Payload}
				}
			}
		}
	}
	return all
}

// payload is a string, or an object with base64.
type payload []byte

func (p *payload) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, &text) == nil {
		*p = payload(text)
		return nil
	}
	return json.Unmarshal(data, &struct{ Base64 *[]byte }{(*[]byte)(p)})
}
