//go:build unix

package contract

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	paid     = "order.paid"
	viewed   = "order.viewed"   // billing ignores it
	refunded = "order.refunded" // only the new version of billing has a function for it

	// noEffect is the number of a message that no function may get.
	noEffect = -1
)

// version returns a worker that declares all types. Its handler billing has a function for each of these, and a message
// that spends an attempt fails.
func version(events ...string) description {
	d := description{Events: []string{paid, viewed, refunded}}
	for _, event := range events {
		d.Handlers = append(d.Handlers, handler{
			Name: "billing", Topic: "orders", Event: event, Ignore: []string{viewed}, Concurrency: 4, MaxAttempts: 1,
		})
	}
	return d
}

// newEvent returns a message of a producer that has added a field to the payload.
func newEvent(topic, eventType, key string, n int) outbox.Message {
	m := message(topic, key)
	m.Type = eventType
	m.Payload = must(json.Marshal(struct {
		payload
		Coupon map[string]any `json:"coupon"`
	}{payload{N: n, Steps: []step{insert}}, map[string]any{"code": "SPRING", "percent": 10}}))
	return m
}

// ignoreOption returns how a user of the language ignores a type.
func (l language) ignoreOption(eventType string) string {
	switch l {
	case golang:
		return fmt.Sprintf(".Ignoring(%q)", eventType)
	case node:
		return fmt.Sprintf("the option ignore: [%q]", eventType)
	default:
		return fmt.Sprintf("the option ignore=[%q]", eventType)
	}
}

// The producer sends the new type before, during and after the deploy.
func TestDeployThatAddsAFunctionLosesNothing(t *testing.T) {
	eachAlsoOnMySQLAndSQLite(t, withEventTypes, func(t *testing.T, v variant, db *database) {
		before, after := version("", paid), version("", paid, refunded)
		before.Handlers = append(before.Handlers, ignoringHandlers...)
		after.Handlers = append(after.Handlers, noLongerIgnoringHandlers...)
		old := v.start(db, before)
		old.awaitReady()
		old.part(db, "ignored types count as sent, without an inbox record", testIgnoredTypes)
		if v.kind == batch {
			old.part(db, "a batch goes without its ignored messages", testIgnoredTypesInsideBatches)
		}
		old.part(db, "a list holds only for its topic", testIgnoreBelongsToItsTopic)

		stopOrders := placeOrders(db)
		old.part(db, "only the key of a type without a function waits", testTypeWithoutAFunctionWaits)
		if db.isSQLite() { // it has one worker at a time
			old.stop()
		}
		updated := v.start(db, after)
		updated.awaitReady()
		updated.awaitEvents(1, "started billing") // it has its share, and the old worker has the other shard
		serveEachShardWithPayments(db)
		old.stop()
		handled := stopOrders()

		awaitBacklog(db, "billing", handled+shards+waitingEffects)
		db.awaitAllSent()
		updated.part(db, "a replay reaches ignored messages", testReplayReachesIgnoredMessages)
		db.execute("DELETE FROM effects WHERE handler <> 'billing'") // a replay comes out of order
		db.expectEffectsInOrder()
		for _, w := range []*worker{old, updated} {
			w.expectFirstAttempts("billing")
			w.expectEvents(0, "empty batch")
			for _, r := range w.receipts("billing") {
				if r.Type != r.Event {
					t.Errorf("a function got a message of another type: %+v", r)
				}
			}
		}
	})
}

// awaitBacklog waits for a handler's effects as long as they grow, because a busy machine builds up a larger backlog.
func awaitBacklog(db *database, handler string, want int) {
	db.t.Helper()
	query := fmt.Sprintf("SELECT count(*) FROM effects WHERE handler = '%s'", handler)
	for got := 0; got < want; {
		before := got
		eventually(db.t, "the backlog shrinks", func() error {
			check(db.t, db.QueryRow(query).Scan(&got))
			return programs.Unless(got > before, "got %d effects, want %d", got, want)
		})
	}
	db.expectTotal(handler, want)
}

// waitingEffects is how many effects the messages of testTypeWithoutAFunctionWaits have in the end.
const waitingEffects = 4

func testTypeWithoutAFunctionWaits(t *testing.T, db *database, w *worker) {
	key, other := keyOnShard("ahead", 0), keyOnShard("other", 0)
	refund, behind := newEvent("orders", refunded, key, 1), newEvent("orders", paid, key, 2)
	db.enqueue(newEvent("orders", "", key, 0), refund, behind, newEvent("orders", paid, other, 0))
	db.awaitStory("billing", other, "0")
	expectNoFunction(db, w, "billing", refund, `topic "orders", type "order.refunded"`)
	db.awaitStanding("billing", behind, outbox.StateBlocked)
	db.awaitStory("billing", key, "0")
	moveFarBack(db, "billing", key)
}

// moveFarBack gives a key's waiting message on shard 0 the due time of one in a large backlog. So it is only handled in
// time if a new worker recalls it.
func moveFarBack(db *database, handler, key string) {
	db.t.Helper()
	table, where := db.prefix+"parked", fmt.Sprintf(" WHERE route = '%s' AND shard = 0 AND ", handler)
	var seq int64
	check(db.t, db.QueryRow("SELECT seq FROM "+table+" AS p"+where+"state = 'retrying' AND p.key = '"+key+"'").Scan(&seq))
	later := "due = due + 3600000000"
	if db.isPostgres() {
		later = "due_at = due_at + interval '1 hour'"
	}
	db.execute(fmt.Sprint("UPDATE ", table, " SET ", later, where, "seq = ", seq))
}

// expectNoFunction checks that a message waits without spending attempts, and that its error names the line to add.
func expectNoFunction(db *database, w *worker, handler string, m outbox.Message, event string) {
	db.t.Helper()
	got := db.awaitStanding(handler, m, outbox.StateRetrying)
	problem, advice := "the handler has no function for "+event+": deploy one, or add ", w.lang.ignoreOption(m.Type)
	if got.Attempts != 0 || !strings.Contains(got.Error, problem) || !strings.Contains(got.Error, advice) {
		db.t.Errorf("got %+v, want no attempts, and %q and %q in the error", got, problem, advice)
	}
}

// serveEachShardWithPayments returns when the owner of each shard has passed the refunds that were enqueued so far.
func serveEachShardWithPayments(db *database) {
	db.t.Helper()
	for shard := range shards {
		key := keyOnShard("overlap", shard)
		db.enqueue(newEvent("orders", paid, key, 0))
		db.awaitStory("billing", key, "0")
	}
}

// placeOrders enqueues in the background. Each round begins an order, and adds the next event to each unfinished one.
// stop returns how many of the messages must have an effect.
func placeOrders(db *database) (stop func() int) {
	const pause = 200 * time.Millisecond
	life := []struct {
		event string
		n     int
	}{{"", 0}, {viewed, noEffect}, {refunded, 1}, {paid, 2}}
	ctx, cancel := context.WithCancel(db.t.Context())
	pool, writer := db.DB, outbox.NewWriter(db.inserter) // db.t changes with each part
	enqueue := func(msgs []outbox.Message) error {
		tx, err := pool.Begin()
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := writer.Enqueue(context.WithoutCancel(ctx), tx, msgs...); err != nil {
			return err
		}
		return tx.Commit()
	}

	handled, result := 0, make(chan error, 1)
	go func() {
		var err error
		for round := 0; err == nil && ctx.Err() == nil; round++ {
			var msgs []outbox.Message
			for age, e := range life[:min(round+1, len(life))] {
				msgs = append(msgs, newEvent("orders", e.event, fmt.Sprint("order", round-age), e.n))
				if e.n != noEffect {
					handled++
				}
			}
			err = enqueue(msgs)
			time.Sleep(pause)
		}
		result <- err
	}()
	return func() int {
		cancel()
		check(db.t, <-result)
		return handled
	}
}
