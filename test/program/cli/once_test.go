package cli_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestRelayOnce(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		once := func(code int, more ...string) *process {
			t.Helper()
			p := s.world().run(t, append([]string{"relay", "--once", "--db", db, "--to", "sqs://" + s.queue, "--lease", "2m", "--retention-sent", "0s"}, more...)...)
			p.wantExit(code)
			return p
		}
		s.enqueue(20)
		s.put(outbox.Message{Topic: "orders", Payload: []byte("later"), NotBefore: time.Now().Add(time.Hour)})
		p := once(0)
		if out := p.stdout.String(); !strings.HasPrefix(out, "sent 20, failed 0, deleted 2") || !strings.Contains(out, "\nthe next message is due at ") || strings.Contains(p.stderr.String(), " http=") {
			t.Errorf("%s%s", out, p.stderr.String())
		}
		s.receive(20)

		s.enqueue(1)
		s.fails(1, []string{"status", "--check"}, "no relay is running for it")
		s.run("status", "--check", "--once", "--max-age", "30m")
		s.fails(1, []string{"status", "--check", "--once", "--max-age", "1ms"}, "no relay is running for it")

		s.put(outbox.Message{Topic: "orders", Payload: []byte("SQS takes no \x00")})
		var result map[string]any
		if err := json.Unmarshal([]byte(once(1, "--json").stdout.String()), &result); err != nil {
			t.Fatal(err)
		}
		if result["sent"] != 1.0 || result["failed"] != 1.0 || result["more"] != false || result["shards_busy"] != 0.0 || result["next_due"] == nil {
			t.Errorf("%v", result)
		}
	})
}

func TestRelayOnceRefuses(t *testing.T) {
	t.Parallel()
	fleet := write(t, t.TempDir(), "p.yaml", "home_database: a\ndatabases: {a: 'postgres://shop@127.0.0.1:1/a'}\n")
	world{}.run(t, "relay", "--once", "--to", "stdout:", "--config", fleet).wantExit(2, "--db NAME")
	world{}.run(t, "relay", "--once", "--to", "stdout:", "--config", fleet, "--db", "a").wantExit(3)
	world{}.run(t, "relay", "--json").wantExit(2, "need --once")
	world{}.run(t, "relay", "--once", "--timeout", "0s").wantExit(2, "at least 1s")
}
