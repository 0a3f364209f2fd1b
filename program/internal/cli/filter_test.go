package cli

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
)

var (
	routeR = storage.Claim{Route: "r", Topics: []string{"t.*"}}
	past   = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	future = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
)

func sqliteOutbox(t *testing.T) idleOutbox {
	return newIdleOutbox(t, "sqlite:"+filepath.Join(t.TempDir(), "shop.db"), 1)
}

func TestRetryRespectsSchedulesAndExpiry(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill([]outbox.Message{
			{Topic: "t.a", Key: "reminder", Type: "scheduled", NotBefore: future},
			{Topic: "t.a", Key: "stale1", Type: "failed", Expires: past},
			{Topic: "t.a", Key: "stale2", Type: "failed", Expires: past},
			{Topic: "t.a", Key: "stale3", Type: "expired", Expires: past},
			{Topic: "t.a", Key: "stale4", Type: "sent", Expires: past},
			{Topic: "t.a", Key: "fresh", Type: "failed", Expires: future},
		}, routeR)
		sends := func(keys ...string) {
			t.Helper()
			out := must(t, "", "relay", "--once", "--db", db, "--route", "r", "--to", "stdout:", "--change-route", "--http", "off")
			for _, key := range keys {
				if !strings.Contains(out, key) || strings.Count(out, "\n") != len(keys) {
					t.Errorf("want %q, but the relay sent\n%s", keys, out)
				}
			}
		}
		o.run(0, "discard --route r --yes", "by state: 1 scheduled, 3 failed", "not yet due: 1")
		undo := "retry --route r --state discarded"
		counts := []string{"by state: 2 discarded", "scheduled for the original time: 1", "expired, and skipped: 2"}
		o.run(0, undo+" --dry-run", counts...)
		o.run(2, undo, counts...)
		o.run(0, undo+" --yes", counts...)
		o.run(0, "list --key reminder --wide", "scheduled (due 2100-01-01T00:00:00Z)")
		o.run(0, "list --key fresh --state retrying --json", `"expires"`)
		o.run(1, "replay --route r --yes", "all matching messages are skipped", "expired, and skipped: 1")
		sends("fresh")

		o.run(0, "discard --key reminder")
		o.run(0, undo+" --now", "not yet due, but sent now: 1")
		for _, line := range []string{"retry 0/2", undo + " --include-expired", "retry --route r --state expired", "replay --key stale4 --include-expired"} {
			o.run(0, line, "expired, but sent anyway: 1")
		}
		sends("reminder", "stale1", "stale2", "stale3", "stale4")
	})
}

func TestCommandsSelectAlike(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{
		{Topic: "t.other", Key: "x", Type: "sent"},
		{Topic: "t.a", Key: "x,y", Type: "sent", Payload: []byte(`"Anna"`)},
		{Topic: "t.b,c", Type: "sent", Headers: map[string]string{"tenant": "7"}},
	}, routeR)
	for filter, want := range map[string][]string{
		`--topic t.a,t.b\,c`: {"t.a", "t.b,c"}, "--topic t.a --topic t.b*": {"t.a", "t.b,c"},
		"--key x,y": {"t.a"}, "--key-prefix x,": {"t.a"}, "--payload anna": {"t.a"}, "--no-key": {"t.b,c"}, "--header tenant=7": {"t.b,c"},
	} {
		n := strconv.Itoa(len(want))
		o.run(0, "list "+filter, want...)
		o.run(0, "tail --since 1d --limit "+n+" "+filter, want...)
		o.run(0, "replay --dry-run "+filter, "would change "+n)
		o.run(0, "erase --dry-run "+filter, "would erase "+n)
		o.run(0, "verify --consumer c --grace 0 --inbox "+o.db+" "+filter, "Compared "+n)
	}
	o.run(2, "retry --yes", "no message ID or filter", "--state")
	o.run(2, "replay --route r --topic , --yes", "--topic: it is empty")
	o.run(2, "replay --route r --state , --yes", "--state: it is empty")
	o.run(2, "replay --route r --until 0001-01-01 --yes", "--until")
	o.run(0, "list --topic= --key=", "t.b,c")
	o.run(0, "relay --once --http off --to stdout: --route other --retention-sent 7d --timeout 1d")
	must(t, "", "list", "--db", o.db, "--since", "2020-03-04 16:00:00+00")
}

func TestReadOnlyCommandsUseTheLastOfARepeatedFilter(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "t.a", Key: "k", Type: "failed"}}, routeR)
	const warning = "warning: --since is given more than once"
	o.run(0, "list --since 2100-01-01 --since 2d", "t.a", warning)
	o.run(0, "tail --since 2100-01-01 --since 2d --limit 1", "t.a", warning)
	o.run(0, "verify --since 2100-01-01 --since 2d --consumer c --inbox "+o.db, "Compared 1", warning)
	o.run(0, "keys --route typo --route r", "warning: --route is given more than once")
	o.run(2, "discard --since 1h --since 2d --yes", "--since: it is given twice")
}

func TestRetryTakesAnEmptyKeyForNoKey(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "t.a", Key: "k", Type: "failed"}, {Topic: "t.keyless", Type: "failed"}}, routeR)
	o.run(2, "discard --key= --yes", "--no-key")
	o.run(0, "retry --key= --yes", "changed 1 message", "warning: --key is empty", "--no-key")
	o.run(0, "list --state retrying", "t.keyless")
}

func TestAPreviewListsTheTopicsOfAValueWithCommas(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "t.a", Type: "failed"}, {Topic: "t.b", Type: "failed"}, {Topic: "t.a,t.b", Type: "failed"}},
		storage.Claim{Route: "r", Topics: []string{"**"}})
	note := `selects the topics "t.a", "t.b". For one topic with that name, write --topic 't.a\,t.b'`
	o.run(0, "discard --topic t.a,t.b --dry-run", "would change 2", note)
	o.run(2, "discard --topic t.a,t.b", note) // before the prompt
	o.run(0, "erase --topic t.a,t.b --dry-run", note)
	if got := o.json(`discard --topic t.a\,t.b --dry-run`); got.Matched != 1 {
		t.Errorf("the advised flag selects %+v", got.Messages)
	}
	if got := o.json("discard --topic t.a,t.b --yes"); got.Changed != 2 {
		t.Errorf("discarded %+v", got.Messages)
	}
}

func TestEraseReportsAllThatItChanges(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		secret := []byte(`"anna@example.com"`)
		o.fill([]outbox.Message{
			{Topic: "t.a", Key: "c1", Type: "sent", Payload: secret},
			{Topic: "t.a", Key: "c1", Type: "scheduled", NotBefore: future, Payload: secret},
			{Topic: "t.a", Key: "c2", Type: "failed"},
			{Topic: "lost", Key: "c1", Payload: secret},
		}, routeR)
		o.run(0, "list --payload anna --json", "note: unrouted messages also match")
		counts := []string{"by state: 1 scheduled, 1 sent, 1 unrouted", "will not be sent: 2", "not yet due: 1", "--state sent"}
		o.run(0, "erase --key c1 --dry-run", counts...)
		o.run(2, "erase --payload anna", counts...)
		o.run(2, "erase --state sent --yes", "no message ID or filter")

		o.run(0, "retry --key-prefix c")
		o.run(0, "erase 0/3 --dry-run", "lose their filter and note: 1")
		o.run(0, "erase --key ctypo --dry-run", "no messages match", "lose their filter and note: 1")
		o.run(0, "erase --key ctypo --yes", "no messages match", "lose their filter and note: 1")

		o.run(0, "erase --payload anna --key-prefix c1 --state sent --yes", "erased 1 message")
		o.run(0, "show 0/2 --payload", "anna")
		o.run(0, "audit", "key prefix (erased), payload (erased)")
	})
}

func TestVerifyGuardsItsReplay(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: "t.a", Key: "k", Type: "sent"}, {Topic: "t.a", Type: "sent", Expires: past}}, routeR)
	replay := "verify --consumer biling --grace 0s --replay --yes --inbox " + o.db
	o.run(2, replay, "nothing was replayed", "--force")
	o.run(0, "audit", "no audit entries")
	o.run(1, replay+" --force --inbox-retention 30d", "changed 1 message", "out of order: 1", "expired, and skipped: 1")
	o.run(0, replay+" --force --include-expired", "changed 1 message", "expired, but sent anyway: 1")
}

func TestVerifyTimesOut(t *testing.T) {
	o, inbox := sqliteOutbox(t), pgtest.Database(t)
	o.fill([]outbox.Message{{Topic: "t.a", Type: "sent"}}, routeR)
	must(t, "", "migrate", "up", "--inbox-only", "--db", inbox)
	exec(t, connect(t, inbox), "BEGIN; LOCK TABLE postrider.inbox")
	o.run(3, "verify --consumer c --inbox-timeout 300ms --inbox "+inbox, "no response within 300ms")
}
