package cli

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

// servedOutbox is an outbox whose relay is played by the test.
type servedOutbox struct {
	idleOutbox
	store *sqlitestore.Store
	lease storage.Lease
	got   []storage.Delivery
}

// newServedOutbox enqueues the messages, and receives them on the route shop.
func newServedOutbox(t *testing.T, to string, msgs ...outbox.Message) *servedOutbox {
	path := filepath.Join(t.TempDir(), "shop.db")
	o := &servedOutbox{idleOutbox: newIdleOutbox(t, "sqlite:"+path, 1)}
	o.fill(msgs)
	var err error
	o.store, err = sqlitestore.Open(t.Context(), path, sqlitestore.Options{})
	o.check(err)
	t.Cleanup(func() { o.check(o.store.Close()) })
	o.lease, err = o.store.Acquire(t.Context(), storage.Claim{Route: "shop", Owner: "o", TTL: time.Hour, Topics: []string{"orders"}, To: to, Hold: true})
	o.check(err)
	_, err = o.store.Look(t.Context(), storage.Member{Owner: "o", Routes: []string{"shop"}}, time.Hour)
	o.check(err)
	for _, m := range msgs {
		for m.Topic == "orders" && len(o.got) == 0 {
			o.got, err = o.lease.Receive(t.Context(), len(msgs))
			o.check(err)
		}
	}
	return o
}

// park gives the first message an outcome, and blocks the others.
func (o *servedOutbox) park(first storage.Outcome) {
	first.Delivery = o.got[0]
	outcomes := []storage.Outcome{first}
	for _, d := range o.got[1:] {
		outcomes = append(outcomes, storage.Outcome{Delivery: d, State: outbox.StateBlocked})
	}
	o.check(o.lease.Settle(o.Context(), outcomes))
}

func (o *servedOutbox) reportOutage() {
	now := time.Now()
	outage := storage.Trouble{Route: "shop", Class: "unavailable", Error: "no route to host", Since: now.Add(-time.Hour), Count: 9}
	o.check(o.store.Report(o.Context(), "o", storage.Report{At: now, Troubles: []storage.Trouble{outage}}))
}

// prints runs a command, and checks its output with one expression that must match and one that must not.
func (o *servedOutbox) prints(command, want, unwanted string) string {
	o.Helper()
	out := must(o.T, "", append(strings.Fields(command), "--db", o.db)...)
	if !regexp.MustCompile(want).MatchString(out) || regexp.MustCompile(unwanted).MatchString(out) {
		o.Errorf("%s must print %#q, and not %#q:\n%s", command, want, unwanted, out)
	}
	return out
}

var threeOfAKey = []outbox.Message{{Topic: "orders", Key: "k"}, {Topic: "orders", Key: "k"}, {Topic: "orders", Key: "k"}}

const intervention = `postrider (retry|release|discard)|to retry, release or discard`

func TestKeysWithoutAFunctionAreNotSaidToContinue(t *testing.T) {
	o := newServedOutbox(t, "handler:shop", threeOfAKey...)
	snoozed := outbox.Snooze(time.Minute, contract.ErrNoFunction)
	o.park(storage.Outcome{State: outbox.StateRetrying, RetryAfter: time.Minute, Error: snoozed.Error(), Facts: waits.Facts{Wait: waits.Wait{Reason: waits.NoFunction}}})
	o.prints("keys", "waits until you deploy a function", "continue automatically|"+intervention)
}

func TestInAnOutageTheAdviceIsToWait(t *testing.T) {
	o := newServedOutbox(t, "sqs://q", threeOfAKey...)
	o.park(storage.Outcome{State: outbox.StatePending, RetryAfter: time.Hour})
	o.prints("keys", "only waiting for their turn", intervention)
	o.reportOutage()
	o.prints("keys", "waiting for an outage to end", intervention)
	o.prints("status", `(?s)has been unavailable for at least 1h.*3 messages are waiting.*BACKLOG.*\nshop +orders +3 `, intervention)
}

func TestStatusCountsTheBlockedMessagesThatNeedAnOperator(t *testing.T) {
	var msgs []outbox.Message
	for key := range statusLines + 1 {
		msgs = append(msgs, slices.Repeat([]outbox.Message{{Topic: "orders", Key: fmt.Sprint(key)}}, 3)...)
	}
	o := newServedOutbox(t, "sqs://q", msgs...)
	var outcomes []storage.Outcome
	for i, d := range o.got {
		outcome := storage.Outcome{Delivery: d, State: outbox.StateBlocked}
		if i%3 == 0 {
			outcome.State, outcome.RetryAfter = outbox.StatePending, time.Hour
		}
		outcomes = append(outcomes, outcome)
	}
	outcomes[len(outcomes)-3].State = outbox.StateFailed // of a key that status does not list
	o.check(o.lease.Settle(t.Context(), outcomes))
	o.reportOutage()
	o.prints("status", `1 message failed, and blocks its key\n +2 messages of that key will wait until you act`, "leave their messages alone")
}

func TestShowLeadsFromABlockedMessageToItsBlocker(t *testing.T) {
	o := newServedOutbox(t, "sqs://q", threeOfAKey...)
	o.park(storage.Outcome{State: outbox.StateFailed, Attempts: 1, Error: "refused"})
	o.prints("show 0/2", `postrider keys --route shop --key k .*# shows what it waits for`, intervention)
	o.prints("keys --route shop --key k", `(?s)0/1 +failed +refused.*postrider release 0/1`, "continue automatically")
}

func TestTheHeaderCountsOverdueTimers(t *testing.T) {
	o := newServedOutbox(t, "sqs://q")
	o.schedule("late", "", -time.Hour)
	o.schedule("early", "", time.Hour)
	o.prints("status", "\n2 timers waiting\n", "overdue")
	db, err := sqlitestore.OpenDB(strings.TrimPrefix(o.db, "sqlite:"))
	o.check(err)
	defer db.Close()
	_, err = db.Exec("UPDATE postrider_timer SET created_at = created_at - ?", time.Hour.Microseconds())
	o.check(err)
	o.prints("status", "\n2 timers waiting, 1 overdue\n", "No problems")
}

func TestKeysOffersCommandsForAHeadWithAnError(t *testing.T) {
	for state, commands := range map[outbox.State][]string{outbox.StateFailed: {"retry", "release", "discard"}, outbox.StateRetrying: {"retry", "discard"}} {
		for _, command := range commands {
			o := newServedOutbox(t, "sqs://q", threeOfAKey...)
			o.park(storage.Outcome{State: state, Attempts: 1, RetryAfter: time.Hour, Error: "no such customer"})
			out := o.prints("keys", "has failed|is retrying", "for their turn")
			if n := strings.Count(out, "    postrider "); n != len(commands) {
				t.Errorf("%s: %d commands, want %v:\n%s", state, n, commands, out)
			}
			line := printedCommand(t, strings.Split(out, "\n"), "postrider "+command+" 0/1 --route shop")
			must(t, "", shellArguments(t, line)...)
			o.prints("keys", "no blocked keys|for their turn", intervention)
		}
	}
}

func TestRetriedMessagesAreQueuedAndNotAnError(t *testing.T) {
	o := newServedOutbox(t, "sqs://q", threeOfAKey...)
	o.park(storage.Outcome{State: outbox.StateFailed, Attempts: 1, Error: "no such customer"})
	o.run(0, "retry --route shop --yes")
	o.prints("status --check", "NOTE: route shop: 1 message was queued by an operator", "no such customer|"+intervention)
}

func TestExpiredMessagesGetANote(t *testing.T) {
	o := newServedOutbox(t, "sqs://q", outbox.Message{Topic: "orders"})
	o.park(storage.Outcome{State: outbox.StateExpired})
	o.prints("status --check", "NOTE: route shop: 1 message expired in the last hour", "No problems")
}

func TestStatusSpeaksOfHandlersAndWorkers(t *testing.T) {
	o := newServedOutbox(t, "handler:shop", threeOfAKey...)
	o.park(storage.Outcome{State: outbox.StateFailed, Attempts: 1, Error: "no such customer"})
	o.prints("status", `(?s)1 worker.*ERROR: handler shop: 1 message failed.*\nHANDLER `, `relay|route shop:`)
}

func TestStatusStaysShortWithManyRoutesAndTopics(t *testing.T) {
	var msgs []outbox.Message
	for i := range 1200 {
		msgs = append(msgs, outbox.Message{Topic: fmt.Sprint("device.", i)})
	}
	o := newServedOutbox(t, "sqs://q", msgs...)
	for i := range testsize.Pick(40, 300) {
		lease, err := o.store.Acquire(t.Context(), storage.Claim{Route: fmt.Sprint("r", i), Owner: "gone", TTL: time.Hour, Topics: []string{"orders"}})
		o.check(err)
		o.check(lease.Close(t.Context()))
	}
	out := o.prints("status", `(?s)1,200 topics have unrouted messages.*\d+ routes have no running relay.*and \d+ more routes`, "device.999")
	if lines := strings.Count(out, "\n"); lines > 70 {
		t.Errorf("%d lines:\n%s", lines, out)
	}
}
