package cli

import (
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

var routeOfClasses = storage.Claim{Route: "r", Topics: []string{`App\Events\*`, `App\Jobs\*`, "App*"}}

func (o idleOutbox) selects(line string, keys ...string) {
	o.Helper()
	var got []string
	for _, m := range o.json(line).Messages {
		got = append(got, m.Key)
	}
	slices.Sort(got)
	if !slices.Equal(got, keys) {
		o.Errorf("%s selects %q, want %q", line, got, keys)
	}
}

func TestABackslashBeforeAStarIsAPatternForEveryCommand(t *testing.T) {
	onAllDatabases(t, func(t *testing.T, db string) {
		o := newIdleOutbox(t, db, 1)
		o.fill([]outbox.Message{
			{Topic: `App\Events*`, Key: "star", Type: "sent"},
			{Topic: `App\Events\Paid`, Key: "paid", Type: "sent"},
			{Topic: `App\Events\Shipped`, Key: "shipped", Type: "sent"},
			{Topic: `App\EventsOld`, Key: "old", Type: "sent"},
		}, routeOfClasses)
		o.scheduleOn(`App\Events*`, "star", "", time.Hour)
		o.scheduleOn(`App\Events\Due`, "due", "", time.Hour)
		const topic = ` --topic App\Events\*`

		o.selects("list"+topic, "paid", "shipped")
		o.selects("list --state timer"+topic, "due")
		o.run(0, "verify --consumer c --grace 0 --inbox "+db+topic, "Compared 2")
		o.selects("replay --dry-run"+topic, "paid", "shipped")
		o.selects("discard --dry-run --state timer"+topic, "due")

		const star = ` --topic App\Events\x2a`
		o.selects("list"+star, "star")
		o.run(0, "tail --since 1d --limit 1"+star, `App\Events*`)
		o.selects("replay --dry-run"+star, "star")
		o.selects("discard --dry-run --state timer"+star, "star")
		o.run(2, "erase --yes"+star, "contains a star", "by ID or key")
		o.run(2, "verify --consumer c --inbox "+db+star, "contains a star")

		o.run(0, "erase --yes --keys-too"+topic)
		o.selects("list", "", "", "old", "star")
		o.selects("list --state timer", "star")
	})
}

func TestListsAndActionsReadAnEscapeAlike(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: `App\xdebug`, Key: "debug", Type: "failed"}}, routeOfClasses)
	for _, command := range []string{"list", "discard --dry-run"} {
		o.selects(command+` --topic App\x5cxdebug`, "debug")
	}
	o.selects(`list --topic App\xdebug`)
	o.run(1, `discard --dry-run --topic App\xdebug`, "no messages match")
}

func TestTailTakesABackslashBeforeAStarAsAPattern(t *testing.T) {
	o := sqliteOutbox(t)
	o.fill([]outbox.Message{{Topic: `App\Events\Paid`}, {Topic: `App\Events*`}})
	o.run(0, `tail --since 1d --limit 1 --topic App\Events\*`, `App\Events\Paid`)
}
