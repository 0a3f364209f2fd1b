package pooler

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/pgbouncer"
)

// No write-ahead log comes through a pooler: the relay polls and says what to do, or
// is refused if it insists. With a direct connection it streams past the pooler.
func TestStreamPastThePooler(t *testing.T) {
	t.Parallel()
	url := pgtest.Server(t).URL("postgres") // of its own: the making of a slot waits for everybody's transactions
	b := pgbouncer.New(t, url)
	p := newPost(t, b.URL(), connect(t, url), "postrider")
	r := p.relay()
	if said := r.Output.String(); !strings.Contains(said, `source=poll source_reason="auto: the database is behind a pooler: to stream, set direct_database to the server itself`) {
		t.Errorf("it says\n%s", said)
	}
	p.enqueue(20)
	p.arrive()
	r.Stop()

	insist := func(want string, args ...string) {
		t.Helper()
		code, _, stderr := p.try(append([]string{"relay", "--source", "wal", "--to", "sqs://{topic}", "--http", "off"}, args...)...)
		if code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("exit code %d, want 2 and %q: %s", code, want, stderr)
		}
	}
	insist("set direct_database to the server itself")
	insist("also goes through a pooler", "--direct-database", pgbouncer.New(t, url).URL())

	p.env = append(p.env, "POSTRIDER_DIRECT_DATABASE="+url)
	r = p.relay("--source", "wal")
	r.Said("streaming the write-ahead log")
	p.enqueue(20)
	p.arrive()
	r.Stop()
	p.once()
	p.nothingMore()
}
