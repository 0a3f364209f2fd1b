package cli_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
)

// A message fails; an operator finds it, sees why, mends it, and sends it again.
// What waits behind it goes on.
func TestAFailedMessageIsFoundAndRetried(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, monitor := s.relayByTopic("on_failure: hold")
		lost := s.queue + "-absent"
		id := uuid.Must(uuid.NewV7())
		s.put(outbox.Message{ID: id, Topic: lost, Key: hostile, Type: "bell\a", Payload: []byte("{\"n\":1,\"text\":\"\x1b\"}"), Headers: map[string]string{"h\x1b": "v"}},
			outbox.Message{Topic: s.queue, Key: hostile, Payload: []byte("follower")})
		failed := s.awaitListed(1, "--state", "failed").Messages[0]
		s.awaitListed(1, "--state", "blocked")
		if failed.ID != id.String() || failed.Key != hostile || failed.Attempts != 1 || !strings.Contains(failed.Error, lost) {
			t.Errorf("failed: %+v", failed)
		}

		status := s.run("status")
		for _, want := range []string{"ERROR: route shop: 1 message failed", "postrider list --route shop --state failed", "postrider retry --route shop"} {
			if !strings.Contains(status, want) {
				t.Errorf("status lacks %q:\n%s", want, status)
			}
		}
		s.fails(1, []string{"status", "--check"}, "1 message failed")
		var parsed struct {
			Database string
			Problems []struct {
				Kind string
				Next []string
			}
			Routes []struct{ Name string }
		}
		if err := json.Unmarshal([]byte(s.run("status", "--json")), &parsed); err != nil || parsed.Problems[0].Kind != "failed" || parsed.Routes[0].Name != "shop" {
			t.Errorf("status --json: %v %+v", err, parsed)
		}
		await(t, monitor+"/metrics", 200, `postrider_parked_messages{route="shop",state="failed"} 1`)

		place := fmt.Sprintf("%d/%d", failed.Shard, failed.Seq)
		for _, name := range []string{id.String(), place} {
			show := s.run("show", name)
			for _, want := range []string{id.String(), place, lost, `k\x1b[2J\u202e\r\n`, `bell\a`, "failed (blocks its key)", `{"n":1,"text":"\x1b"}`, `h\x1b: v`} {
				if !strings.Contains(show, want) {
					t.Errorf("show lacks %q:\n%s", want, show)
				}
			}
			printable(t, show+status+s.run("list"))
		}
		printable(t, s.run("list", "--json")+s.run("retry", place, "--dry-run", "--json"))
		if raw := s.run("show", "--payload", place); raw != "{\"n\":1,\"text\":\"\x1b\"}" {
			t.Errorf("payload %q", raw)
		}
		var shown struct {
			Payload []byte
			Routes  []struct{ Route, State string }
		}
		if err := json.Unmarshal([]byte(s.run("show", "--json", place)), &shown); err != nil || string(shown.Payload) != "{\"n\":1,\"text\":\"\x1b\"}" || shown.Routes[0].State != "failed" {
			t.Errorf("show --json: %v %+v", err, shown)
		}

		if _, err := s.sqs.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &lost}); err != nil {
			t.Fatal(err)
		}
		s.fails(0, []string{"retry", id.String(), "--dry-run"}, "retry: would change 1 message", place)
		if got := s.run("retry", id.String(), "--note", "queue\x1b made", "--by", "anna@laptop"); !strings.Contains(got, "retry: changed 1 message (audit entry 1)") {
			t.Errorf("retry: %s", got)
		}
		if got := s.receive(1); got["Zm9sbG93ZXI="] != 1 {
			t.Errorf("received %v", got)
		}
		s.awaitListed(2, "--state", "sent")
		s.fails(1, []string{"retry", id.String()}, "skipped: its state is sent", "all matching messages are skipped")
		audit := s.run("audit")
		for _, want := range []string{"anna@laptop", "retry", id.String(), `queue\x1b made`} {
			if !strings.Contains(audit, want) {
				t.Errorf("audit lacks %q:\n%s", want, audit)
			}
		}
		printable(t, audit)
		if out := s.run("status", "--check"); !strings.Contains(out, "No problems.") {
			t.Errorf("status: %s", out)
		}
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
	})
}

func TestAHeldKeyIsReleased(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, _ := s.relayByTopic("on_failure: hold")
		s.put(outbox.Message{Topic: s.queue + "-absent", Key: "k"}, outbox.Message{Topic: s.queue, Key: "k", Payload: []byte("follower")})
		s.awaitListed(1, "--state", "failed")
		s.awaitListed(1, "--state", "blocked")
		s.run("release", "--route", "shop", "--key", "k")
		if got := s.receive(1); got["Zm9sbG93ZXI="] != 1 {
			t.Errorf("received %v", got)
		}
		s.awaitListed(1, "--state", "failed")
		s.run("discard", "--key", "k")
		s.awaitListed(1, "--state", "discarded")
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
	})
}

// A paused route sends nothing, through a restart too, until it is resumed.
func TestPauseAndResume(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, monitor := s.relay()
		s.enqueue(1)
		s.receive(1)
		s.fails(2, []string{"pause", "defualt"}, "no such route", `"default"`)
		s.run("pause", "default", "--note", "the queue moves")
		await(t, monitor+"/metrics", 200, `postrider_shards_held{route="default"} 0`)
		await(t, monitor+"/readyz", 200, "paused by an operator, resume it with: postrider resume default")
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
		p, monitor = s.relay()
		await(t, monitor+"/readyz", 200, "paused by an operator")
		s.enqueue(5)
		if out := s.run("status"); !strings.Contains(out, "NOTE: route default: paused") || !strings.Contains(out, "the queue moves") || !strings.Contains(out, "postrider resume default") {
			t.Errorf("status: %s", out)
		}
		// As often as an unpaused relay would have looked by now.
		time.Sleep(500 * time.Millisecond)
		if n := s.inQueue(); n != "0" {
			t.Errorf("%s messages came while it was paused", n)
		}
		if out := s.run("pause", "default"); !strings.Contains(out, "was already paused") {
			t.Errorf("pause: %s", out)
		}
		s.run("resume", "default")
		if got := s.receive(5); len(got) != 5 {
			t.Errorf("received %v", got)
		}
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
	})
}

func TestReplay(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, _ := s.relay()
		s.enqueue(5)
		s.receive(5)
		s.awaitListed(5, "--state", "sent")
		s.purge()
		s.fails(0, []string{"replay", "--topic", "orders", "--dry-run"}, "replay: would change 5 messages")
		s.fails(2, []string{"replay", "--topic", "orders"}, "this would replay 5 messages, but there is no terminal to ask you", "--dry-run", "--yes")
		if n := s.inQueue(); n != "0" {
			t.Errorf("%s messages were sent by looking", n)
		}
		var done struct {
			Matched, Changed int
			Messages         []struct{ Changed bool }
		}
		if err := json.Unmarshal([]byte(s.run("replay", "--topic", "orders", "--yes", "--json")), &done); err != nil || done.Changed != 5 || len(done.Messages) != 5 || !done.Messages[0].Changed {
			t.Errorf("replay --json: %v %+v", err, done)
		}
		if got := s.receive(5); len(got) != 5 {
			t.Errorf("received %v", got)
		}
		s.awaitListed(5, "--state", "sent")
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
	})
}

// What consumers may have forgotten is not replayed, unless forced. The relay that
// knew how long they remember need not be there any more.
func TestReplayOfWhatConsumersMayHaveForgotten(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, _ := s.relayByTopic("inbox_retention: 1s")
		s.put(outbox.Message{Topic: s.queue, Payload: []byte("a")}, outbox.Message{Topic: s.queue, Payload: []byte("b")})
		s.awaitListed(2, "--state", "sent")
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
		time.Sleep(time.Second)
		const why = "2 messages skipped, because consumers may have forgotten them and would handle them twice. Use --force "
		s.fails(1, []string{"replay", "--route", "shop", "--dry-run"}, why, "the route's consumers remember messages for 1s", "all matching messages are skipped")
		s.fails(1, []string{"replay", "--route", "shop"}, why, "all matching messages are skipped")
		s.fails(1, []string{"replay", "--route", "shop", "--yes", "--json"}, `"forgotten":2`)
		s.fails(0, []string{"replay", "--route", "shop", "--force", "--dry-run"}, "replay: would change 2 messages")
		s.fails(2, []string{"replay", "--route", "shop", "--force"}, "this would replay 2 messages")
		if out := s.run("replay", "--route", "shop", "--force", "--yes"); !strings.Contains(out, "replay: changed 2 messages") {
			t.Errorf("replay --force: %s", out)
		}
	})
}

// purge takes what is in the queue out of it.
func (s *shop) purge() {
	s.t.Helper()
	if _, err := s.sqs.PurgeQueue(s.t.Context(), &sqs.PurgeQueueInput{QueueUrl: s.url}); err != nil {
		s.t.Fatal(err)
	}
}

func TestRouteRemove(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, monitor := s.relay()
		await(t, monitor+"/metrics", 200, `postrider_shards_held{route="default"} 4`)
		if out := s.run("route", "list"); !strings.Contains(out, "default") || !strings.Contains(out, "(4/4)") {
			t.Errorf("route list: %s", out)
		}
		s.fails(1, []string{"route", "remove", "default", "--yes"}, "a relay serves the route", "--force")
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
		s.enqueue(3)
		if out := s.run("status"); !strings.Contains(out, "ERROR: route default: no relay is running for it\n  3 messages are waiting") || strings.Contains(out, "route remove") {
			t.Errorf("status: %s", out)
		}
		s.fails(2, []string{"route", "remove", "default"}, "will not send its unsent messages (about 3 pending", "use --yes to do it")
		if out := s.run("route", "remove", "default", "--yes"); !strings.Contains(out, "had about 3 pending messages") {
			t.Errorf("route remove: %s", out)
		}
		s.fails(2, []string{"route", "remove", "default", "--yes"}, "no such route")
		s.fails(0, []string{"audit", "--json"}, `"action": "remove"`)
	})
}

func TestOperatorsMistakes(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		for _, tc := range []struct {
			code  int
			args  string
			texts []string
		}{
			{0, "status", []string{"\n\nno relay has run yet: start a relay, or a worker with handlers\n    postrider relay --"}},
			{0, "list", []string{"no messages"}},
			{0, "audit", []string{"no audit entries"}},
			{0, "route list", []string{"no routes"}},
			{2, "list --route nothing", []string{"no such route", "route list"}},
			{2, "list --state faild", []string{`"faild" is not a state`}},
			{2, "list --since yesterday", []string{"--since", "90m"}},
			{2, "list --since 2026-11-30 --until 2026-11-29", []string{"the time range is empty"}},
			{2, "list --limit 0", []string{"1 to 10000"}},
			{2, "list --after here", []string{"--after"}},
			{2, "show 17", []string{"is not a message"}},
			{2, "show 1/0", []string{"not a message reference"}},
			{2, "show", []string{"show --help"}},
			{1, "show 9/1", []string{"no such message", "4 shards"}},
			{1, "show 1/1", []string{"no such message"}},
			{1, "show 019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90", []string{"no such message"}},
			{2, "retry", []string{"every message of every route"}},
			{2, "retry --yes", []string{"every message of every route"}},
			{2, "retry --topic x --state sent", []string{"retry does not work on sent messages"}},
			{2, "retry --topic x --state sent --yes", []string{"retry does not work on sent messages"}},
			{2, "retry --route nothing --yes", []string{"no such route"}},
			{2, "retry --route nothing --yes --json", []string{"no such route"}},
			{1, "retry --topic x", []string{"no messages match"}},
			{1, "replay 019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90", []string{"no such message"}},
			{2, "pause", []string{"pause --help"}},
			{2, "pause nothing", []string{"no such route"}},
			{2, "route", []string{"route --help"}},
			{2, "status --max-age 0s", []string{"--max-age"}},
		} {
			s.fails(tc.code, strings.Fields(tc.args), tc.texts...)
		}
		if out := s.run("list", "--json"); !strings.Contains(out, `"messages": []`) {
			t.Errorf("list --json: %s", out)
		}
	})
}

func TestOperatorWithoutTables(t *testing.T) {
	noFile := func(t testing.TB) string { return "sqlite:" + filepath.Join(t.TempDir(), "shop.db") }
	on(t, []database{{"postgres", pgtest.Database}, {"sqlite", noFile}}, func(t *testing.T, db string) {
		problem := "tables are missing"
		if strings.HasPrefix(db, "sqlite") {
			problem = "the file does not exist"
		}
		for _, args := range []string{"status", "list", "show 1/1", "retry --topic x", "pause x", "route list", "audit"} {
			world{}.run(t, append(strings.Fields(args), "--db", db)...).wantExit(2, problem, "postrider migrate up")
		}
	})
	down := "postgres://shop:" + canary + "@" + unreachable(t) + "/orders?sslmode=disable"
	for _, args := range []string{"status", "list", "retry --topic x", "pause x", "audit"} {
		p := world{}.run(t, append(strings.Fields(args), "--db", down)...)
		p.wantExit(3, "cannot connect")
		if strings.Contains(p.stderr.String()+p.stdout.String(), canary) {
			t.Error("shows the password")
		}
	}
}

// A role that may only read sees everything and changes nothing.
func TestOperatorWhoMayOnlyLook(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	u, err := url.Parse(s.db)
	if err != nil {
		t.Fatal(err)
	}
	role := strings.Trim(u.Path, "/") + "_look"
	execute(t, s.db, `CREATE ROLE `+role+` LOGIN PASSWORD 'look'; GRANT USAGE ON SCHEMA postrider TO `+role+`;
		GRANT SELECT ON ALL TABLES IN SCHEMA postrider TO `+role+`; GRANT SELECT ON ALL SEQUENCES IN SCHEMA postrider TO `+role+`;
		GRANT EXECUTE ON FUNCTION postrider.takes_topic, postrider.shard_of TO `+role)
	owner := s.db
	t.Cleanup(func() {
		conn, err := pgx.Connect(context.WithoutCancel(t.Context()), owner)
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close(context.WithoutCancel(t.Context()))
		if _, err := conn.Exec(context.WithoutCancel(t.Context()), `DROP OWNED BY `+role+`; DROP ROLE `+role); err != nil {
			t.Error(err)
		}
	})
	p, _ := s.relayByTopic("on_failure: release")
	s.put(outbox.Message{Topic: s.queue + "-absent", Key: "k"})
	s.awaitListed(1, "--state", "failed")
	u.User = url.UserPassword(role, "look")
	s.db = u.String()
	s.run("status")
	s.run("list")
	s.run("audit")
	s.run("retry", "--topic", s.queue+"-absent", "--dry-run")
	s.fails(1, []string{"retry", "--topic", s.queue + "-absent"}, "permission denied", "docs/operate/postgresql.md")
	s.fails(1, []string{"pause", "shop"}, "permission denied")
	s.db = owner
	s.awaitListed(1, "--state", "failed")
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}
