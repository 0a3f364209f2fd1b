package webhook

import (
	"database/sql"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/programs"
)

// postrider runs the program, checks its exit code, and returns all that it has said.
func postrider(t *testing.T, want int, args ...string) string {
	t.Helper()
	code, out, said := programs.Run(t, programs.Environment(t), programs.Postrider, args...)
	if code != want {
		t.Fatalf("%q: exit code %d, want %d: %s%s", args, code, want, out, said)
	}
	return out + said
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in: %s", part, text)
		}
	}
	if strings.Contains(text, "SECRET") {
		t.Errorf("a secret is in: %s", text)
	}
}

// After 410 that URL gets no request, and its messages are kept as failed. Other URLs go on. An
// operator's retry opens it again, without a restart.
func TestGoneAndBack(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		url := pgtest.Database(t)
		goneAndBack(t, url, "pgx", url, pgstore.SQL{})
	})
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		file := filepath.Join(t.TempDir(), "shop.db")
		goneAndBack(t, "sqlite:"+file, "sqlite", file+"?_pragma=busy_timeout(60000)&_txlock=immediate", sqlitestore.SQL{})
	})
}

func goneAndBack(t *testing.T, url, driver, source string, inserter outbox.Inserter[*sql.Tx]) {
	postrider(t, 0, "migrate", "up", "--db", url)
	db, err := sql.Open(driver, source)
	must(t, err)
	defer db.Close()
	enqueue := func(topic, key string) {
		tx, err := db.BeginTx(t.Context(), nil)
		must(t, err)
		must(t, outbox.NewWriter(inserter).Enqueue(t.Context(), tx, outbox.Message{Topic: topic, Key: key, Payload: []byte("{}")}))
		must(t, tx.Commit())
	}
	var back atomic.Bool
	var refused, north, south atomic.Int32
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/south/"):
			south.Add(1)
		case back.Load():
			north.Add(1)
		default:
			refused.Add(1)
			w.WriteHeader(http.StatusGone)
		}
	})
	to := s.to("/{topic}/SECRET0123456789abcdefgh?code=SECRET-code")
	relay := programs.Start(t, programs.Environment(t), programs.Postrider, "relay", "--db", url, "--to", to, "--source", "poll", "--http", "off")
	for _, topic := range []string{"north", "north", "north", "south"} {
		enqueue(topic, topic)
	}
	brokertest.Until(t, "the other URL goes on", func() bool { return south.Load() == 1 })
	awaitFailed := func(want int) {
		programs.Eventually(t, "keep the messages as failed", nil, func() error {
			list := postrider(t, 0, "list", "--db", url, "--state", "failed", "--json")
			return programs.Unless(strings.Count(list, "410 Gone") == want, "%s", list)
		})
	}
	awaitFailed(1) // it blocks the two others of its key
	back.Store(true)
	enqueue("north", "other")
	awaitFailed(2)
	if refused.Load() != 1 || north.Load() != 0 {
		t.Errorf("the stopped URL has got %d and %d requests", refused.Load(), north.Load())
	}
	_, status, _ := programs.Run(t, programs.Environment(t), programs.Postrider, "status", "--db", url)
	contains(t, status, "410 Gone", "retry")
	_, doctor, _ := programs.Run(t, programs.Environment(t), programs.Postrider, "doctor", "--db", url, "--to", to)
	contains(t, doctor, s.URL+"/{topic}/[redacted]", "postrider webhook test")

	postrider(t, 0, "retry", "--db", url, "--error", "410 Gone", "--yes")
	brokertest.Until(t, "the failed messages arrive", func() bool { return north.Load() == 4 })
	enqueue("north", "north")
	brokertest.Until(t, "a new one arrives", func() bool { return north.Load() == 5 })
	relay.Stop()
	contains(t, relay.Output.String(), "410 Gone")
}

// The commands that doctor advises repeat the destination. They keep its parameters, and hide its secrets.
func TestAdviceHasNoSecret(t *testing.T) {
	t.Parallel()
	s, db := serve(t, nil), "sqlite:"+filepath.Join(t.TempDir(), "shop.db")
	postrider(t, 0, "migrate", "up", "--db", db)
	for to, want := range map[string]string{
		s.to("/SECRET0123456789abcdefgh?token=SECRET&SECRET"): s.to("/PASSWORD?token=PASSWORD&PASSWORD"),
		s.URL + "#secret_file=whsec_SECRET":                   "has a key in it",
		s.URL + "#whsec_SECRET":                               "has a key in it",
		s.to("/", "proxy=http://u:SECRET%40127.0.0.1:1"):      "proxy_login_file",
		s.URL + "#secret=SECRET":                              "is not known",
		strings.Replace(s.to("/"), "://", "://u:SECRET@", 1):  "://u:PASSWORD@",
	} {
		_, out, said := programs.Run(t, programs.Environment(t), programs.Postrider, "doctor", "--db", db, "--to", to)
		contains(t, out+said, want)
	}
}

func TestCommandSendsOneMessage(t *testing.T) {
	t.Parallel()
	var seen brokertest.Tally
	s := receive(t, httpinbox.Config{}, seen.Handle)
	said := postrider(t, 0, "webhook", "test", s.to("/{topic}"), "--topic", "orders", "--payload", `{"a":1}`)
	if m := seen.Order(); len(m) != 1 || m[0].Topic != "orders" || string(m[0].Payload) != `{"a":1}` || s.got()[0].uri != "/orders" {
		t.Fatalf("the receiver has got %+v", m)
	}
	contains(t, said, "accepted message "+seen.Order()[0].ID.String())

	contains(t, postrider(t, 1, "webhook", "test", s.URL+"#allow=127.0.0.1&secret_file="+newFile(t, newSecret())), "401", "the same key", "would report an error")
	contains(t, postrider(t, 1, "webhook", "test", s.URL+"#secret_file="+s.keyFile), "add allow=127.0.0.1")
	contains(t, postrider(t, 2, "webhook", "test", s.URL+"/?code=SECRET"), "openssl rand -base64 32", "#secret_file=FILE")
	if seen.Total() != 1 {
		t.Errorf("%d messages were handled", seen.Total())
	}
}
