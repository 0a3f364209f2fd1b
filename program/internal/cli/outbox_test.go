package cli

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
)

// idleOutbox is an outbox without a running relay.
type idleOutbox struct {
	*testing.T
	db     string
	shards int
}

// onAllDatabases adds MariaDB to onEachDatabase, and in the whole matrix every flavor of MySQL.
func onAllDatabases(t *testing.T, test func(t *testing.T, db string)) {
	testsize.Slow(t)
	onEachDatabase(t, test)
	for _, f := range []mysqltest.Flavor{mysqltest.MariaDB, mysqltest.MySQL8, mysqltest.MySQL9}[:testsize.PickWide(1, 3)] {
		t.Run(string(f), func(t *testing.T) { test(t, mysqltest.URL(mysqltest.Database(t, f))) })
	}
}

func newIdleOutbox(t *testing.T, db string, shards int) idleOutbox {
	must(t, "", "migrate", "up", "--db", db, "--shards", strconv.Itoa(shards))
	return idleOutbox{t, db, shards}
}

func (o idleOutbox) check(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

// fill enqueues messages, and settles each on the routes in the state that its Type names. With several
// shards, messages for a route need a key.
func (o idleOutbox) fill(msgs []outbox.Message, routes ...storage.Claim) {
	ctx := o.Context()
	c, err := config.Load(config.Input{Database: true, Flags: map[string]string{"database": o.db, "source": "poll"}})
	o.check(err)
	db, err := databases.Open(ctx, c, database.Opening{})
	o.check(err)
	defer db.Close()
	o.check(db.Enqueue(ctx, func(use func([]outbox.Message) error) error { return use(msgs) }))
	store, err := db.Store(ctx, slog.New(slog.DiscardHandler))
	o.check(err)
	stop, err := db.Start(ctx)
	o.check(err)
	defer stop()
	for _, claim := range routes {
		for shard := range o.shards {
			claim.Shard, claim.Owner, claim.TTL = shard, "test", time.Hour
			lease, err := store.Acquire(ctx, claim)
			o.check(err)
			own := slices.DeleteFunc(slices.Clone(msgs), func(m outbox.Message) bool {
				return !topics.Match(claim.Topics, m.Topic) || stored.Shard(m.Key, o.shards) != shard
			})
			o.settle(lease, len(own), claim.Hold)
		}
	}
}

func (o idleOutbox) settle(lease storage.Lease, n int, hold bool) {
	var outcomes []storage.Outcome
	for closed := map[string]bool{}; len(outcomes) < n; {
		got, err := lease.Receive(o.Context(), n)
		o.check(err)
		for _, d := range got {
			outcome := storage.Outcome{Delivery: d, State: outbox.State(d.Message.Type), RetryAfter: time.Hour}
			if closed[d.Message.Key] && d.State == outbox.StatePending {
				outcome.State = outbox.StateBlocked
			}
			closed[d.Message.Key] = closed[d.Message.Key] || outcome.Closes(hold)
			outcomes = append(outcomes, outcome)
		}
	}
	o.check(lease.Settle(o.Context(), outcomes))
	o.check(lease.Close(o.Context()))
}

// run runs a command line, and checks its exit code and output.
func (o idleOutbox) run(code int, line string, want ...string) {
	o.Helper()
	got, stdout, stderr := postrider("", append(strings.Fields(line), "--db", o.db)...)
	if got != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(stdout+stderr, text) }) {
		o.Errorf("%s: exit %d, want %d and %q in\n%s%s", line, got, code, want, stdout, stderr)
	}
}

// jsonOutput has the fields of list, erase and the actions.
type jsonOutput struct {
	admin.Result
	Messages []admin.Touched
	Erased   int64
	Cleared  []int64 `json:"audit_entries_cleared"`
}

func (o idleOutbox) json(line string) (out jsonOutput) {
	o.Helper()
	_, stdout, stderr := postrider("", append(strings.Fields(line), "--json", "--db", o.db)...)
	isTopicNote := strings.HasPrefix(stderr, "note: --topic ") && strings.Count(stderr, "\n") == 1
	isOrderWarning := strings.Contains(stderr, "can overwrite newer data") && !strings.Contains(line, "--dry-run")
	if err := json.Unmarshal([]byte(stdout), &out); err != nil || (stderr != "" && !isTopicNote && !isOrderWarning) {
		o.Fatalf("%s: %v: %s", line, err, stderr)
	}
	return out
}
