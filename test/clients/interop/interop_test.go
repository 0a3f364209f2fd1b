// Package interop tests that a typed message of each language is read by the others. Each language has
// a peer, which enqueues two orders and a refund, and handles those of all peers in two ways: directly
// from the outbox, and from a Redis stream through the inbox.
package interop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/redisserver"
	"github.com/postrider/postrider/test/internal/sqlwait"
)

// A handler inserts a summary of each message that it has decoded. The key is the producer's language.
const createSeen = "CREATE TABLE seen (position serial, handler text, key text, summary text)"

// summaries are those of each producer's messages, in their order. An order has its note, its time in
// milliseconds, its weight, its lines with their tags, and its coupon.
var summaries = []string{
	`order: Größe "L" \ <&> 日本 📦 | 1790000000123 | 3.0 | a(new,süß) b() | SPRING`,
	`order:  | 1790000000000 | 0.5 |  | none`,
	`refund: 9007199254740991`,
}

var languages = []string{"go", "node", "python"}

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func TestEachLanguageHandlesTheMessagesOfTheOthers(t *testing.T) {
	testsize.Slow(t)
	url := pgtest.Database(t)
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	t.Cleanup(pool.Close)
	check(t, postrider.Migrate(t.Context(), pool))
	_, err = pool.Exec(t.Context(), createSeen)
	check(t, err)
	redis := redisserver.ForTest(t, redisserver.Options{})

	env := programs.Environment(t, "DATABASE_URL="+url, "POSTRIDER_DB="+url, "REDIS_URL="+redis.URL(),
		"BINARY="+programs.Path(programs.Postrider), "PYTHONDONTWRITEBYTECODE=")
	peers := []*programs.Process{startNode(t, env), startPython(t, env)}
	startGo(t, pool, redis.URL())
	awaitSummaries(t, pool, peers)

	// A replay puts each message into the stream again.
	const unsent = "SELECT FROM postrider.messages WHERE route = 'stream' AND state <> 'sent'"
	sqlwait.None(t, programs.Patience, url, "all messages are published", unsent)
	if code, stdout, stderr := programs.Run(t, env, programs.Postrider, "replay", "--route=stream", "--since=24h", "--yes"); code != 0 {
		t.Fatalf("replay: exit code %d\n%s%s", code, stdout, stderr)
	}
	entries := 2 * len(languages) * len(summaries)
	for _, peer := range peers {
		peer.Said(fmt.Sprintf("consumed %d", entries))
	}
	awaitAcknowledged(t, redis, entries)
	check(t, hasSummaries(t.Context(), pool))
	for _, peer := range peers {
		peer.Stop()
	}
}

func startNode(t *testing.T, env []string) *programs.Process {
	node, err := exec.LookPath("node")
	check(t, err)
	project := npm.Project(t, "../../../clients/node/test")
	check(t, os.CopyFS(project, os.DirFS("testdata")))
	return programs.Start(t, env, node, filepath.Join(project, "peer.mjs"))
}

func startPython(t *testing.T, env []string) *programs.Process {
	script, err := filepath.Abs("testdata/peer.py")
	check(t, err)
	return programs.Start(t, env, pyclient.Python(t), script)
}

// awaitSummaries gives up as soon as a peer has ended or a message has failed.
func awaitSummaries(t *testing.T, pool *pgxpool.Pool, peers []*programs.Process) {
	t.Helper()
	programs.Eventually(t, "each handler has seen all messages", nil, func() error {
		if slices.ContainsFunc(peers, (*programs.Process).Ended) {
			t.Fatal("a peer has ended")
		}
		rows, _ := pool.Query(t.Context(), "SELECT concat_ws(': ', route, key, error) FROM postrider.messages WHERE state = 'failed'")
		failures, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil || len(failures) > 0 {
			t.Fatalf("failed messages: %q, %v", failures, err)
		}
		return hasSummaries(t.Context(), pool)
	})
}

// hasSummaries returns an error unless each handler has seen each message once, in its key's order.
func hasSummaries(ctx context.Context, pool *pgxpool.Pool) error {
	var want []string
	for _, consumer := range languages {
		for _, way := range []string{"broker", "direct"} {
			for _, producer := range languages {
				for _, summary := range summaries {
					want = append(want, fmt.Sprintf("%s-%s from %s: %s", consumer, way, producer, summary))
				}
			}
		}
	}
	rows, _ := pool.Query(ctx, "SELECT handler || ' from ' || key || ': ' || summary FROM seen ORDER BY handler, key, position")
	got, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil || slices.Equal(want, got) {
		return err
	}
	return fmt.Errorf("(-want +got):\n%s", cmp.Diff(want, got))
}

// awaitAcknowledged waits until Go's consumer has finished that many entries of the stream.
func awaitAcknowledged(t *testing.T, server *redisserver.Server, entries int) {
	t.Helper()
	client := server.Client()
	defer client.Close()
	programs.Eventually(t, "Go has consumed the stream", nil, func() error {
		groups, err := client.XInfoGroups(t.Context(), "orders").Result()
		done := len(groups) == 1 && groups[0].EntriesRead >= int64(entries) && groups[0].Pending == 0
		return programs.Unless(done, "%+v, %v", groups, err)
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
