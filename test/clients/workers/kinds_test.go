//go:build unix

package workers

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/postrider/postrider/test/internal/programs"
)

// billing returns the options of a child with one handler.
func billing(handler, options object) object {
	handler["name"], handler["topics"] = "billing", []string{"orders"}
	options["handlers"], options["progress"] = []object{handler}, true
	return options
}

func (l line) payloads() string {
	var all []string
	for _, m := range l.Messages {
		all = append(all, string(must(base64.StdEncoding.DecodeString(m["payload"].(string)))))
	}
	return strings.Join(all, " ")
}

func TestFailedBatchIsSplit(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"), order("a", "2"), order("a", "3"))
	c := ready(t, d.url, billing(object{"batch_size": 10, "route": object{"retry": object{"max_attempts": 1}, "on_failure": "release"}}, object{}))
	for _, step := range [][2]string{{"1 2 3", "permanent"}, {"1", "ok"}, {"2", "error"}, {"3", "ok"}} {
		batch := c.expect("deliver")
		if batch.payloads() != step[0] || batch.Messages[0]["last_attempt"] != (len(batch.Messages) == 1) {
			t.Fatalf("got %v, want %s, as the last attempt only if alone", batch.Messages, step[0])
		}
		c.respond(batch, step[1])
	}
	c.stop()
	d.await("failed 2", "SELECT string_agg(state || ' ' || convert_from(payload, 'UTF8'), ', ') FROM @parked")
}

// The record of the first message proves nothing about the others, because it may be older.
func TestTimedOutBatchWithAKnownFirstMessageIsNotDone(t *testing.T) {
	slow(t)
	d := postgres(t)
	known := order("a", "1")
	known.ID[15] = 1
	d.enqueue(known, order("a", "2"))
	must(d.Exec(`INSERT INTO postrider.inbox (consumer, id) VALUES ('billing', ` + d.idOne() + `)`))
	c := ready(t, d.url, billing(object{"batch_size": 10, "timeout_ms": 10}, object{}))
	batch := c.expect("deliver")
	c.send(object{"type": "begin", "call": batch.Call})
	c.expect("cancel")
	c.respond(batch, "error")
	again := c.next()
	for again.Type == "abandon" {
		again = c.next()
	}
	if again.payloads() != "1" {
		t.Errorf("got %+v, want the first message alone", again)
	}
}

func TestInvalidBatchSize(t *testing.T) {
	slow(t)
	c := spawn(t, "postgres://127.0.0.1:1/none", billing(object{"batch_size": 1001}, object{}))
	if fatal := c.expect("fatal"); !strings.Contains(fatal.Error, `handler "billing": the batch size is 1001; use 1 to 1000`) {
		t.Error(fatal.Error)
	}
}

func TestChildKeepsTheInboxOfAHandlerWithoutTransaction(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, d *database) {
		twice := order("a", "1")
		twice.ID[15] = 1
		d.enqueue(twice, twice, order("a", "2"))
		c := ready(t, d.url, billing(object{"transaction": false, "route": object{"retry": object{"initial": "10ms"}}}, object{}))
		c.respond(c.expect("deliver"), "error")
		retry := c.expect("deliver")
		d.await(0, "SELECT count(*) FROM @inbox")
		c.respond(retry, "ok")
		next := c.expect("deliver")
		if retry.field("attempt") != 2.0 || next.field("id") == twice.ID.String() {
			t.Errorf("got %v and then %v", retry.Message, next.Message)
		}
		d.await(1, "SELECT count(*) FROM @inbox")
	})
}

func TestCallThatSucceedsWhileTheParentIsBlockedIsNotRepeated(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"), order("a", "2"))
	c := ready(t, d.url, billing(object{"transaction": false}, object{"settings": object{"lease": "2s"}}))
	first := c.expect("deliver")
	c.blocked.Store(true)
	programs.Eventually(t, "the child releases its shards", nil, func() error {
		return programs.Unless(strings.Contains(c.log.String(), "handed its shards over"), "it has not")
	})
	d.await(0, "SELECT count(*) FROM @cursor WHERE lease_until > now()")
	c.blocked.Store(false)
	c.respond(first, "ok")
	if next := c.expect("deliver"); next.field("id") == first.field("id") {
		t.Error("the message came again")
	}
	d.await(1, "SELECT count(*) FROM @inbox")
}

func TestOnceEndsWhenNothingIsDue(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, d *database) {
		d.enqueue(order("a", "1"))
		c := ready(t, d.url, billing(object{"route": object{"retry": object{"initial": "1h", "max": "1h"}}}, object{"once": true}))
		first := c.expect("deliver")
		d.enqueue(order("b", "2")) // as the handler might
		c.respond(first, "ok")
		c.respond(c.expect("deliver"), "error")
		c.expect("done")
		if code := c.exit(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		d.await("retrying", "SELECT state FROM @parked")
	})
}

// The other run would not send a message that was committed after it began.
func TestOnceWaitsForAnotherRunButNotForARunningWorker(t *testing.T) {
	d := postgres(t)
	once := func() *child { return ready(t, d.url, billing(object{}, object{"once": true})) }
	first := once()
	first.expect("done")
	first.exit()
	d.enqueue(order("a", "1"))
	d.await(4, `WITH held AS (UPDATE @cursor SET owner = 'another run', lease_until = now() + interval '2 s' RETURNING 1) SELECT count(*) FROM held`)
	second := once()
	second.respond(second.expect("deliver"), "ok")
	second.expect("done")
	second.exit()

	running := ready(t, d.url, billing(object{}, object{}))
	d.await(4, `SELECT count(*) FROM @cursor WHERE lease_until > now()`)
	third := ready(t, d.url, billing(object{}, object{"once": true, "settings": object{"lease": "10m"}}))
	third.expect("done") // waiting for two leases would outlast the test's patience
	running.stop()
}

func TestOnceReportsAnOutage(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"))
	c := ready(t, d.url, billing(object{}, object{"once": true, "settings": object{"lease": "1s"}}))
	l := c.next()
	for ; l.Type == "deliver" || l.Type == "cancel" || l.Type == "abandon"; l = c.next() {
		c.respond(l, "unavailable")
	}
	if l.Type != "fatal" || !strings.Contains(l.Error, "card declined") {
		t.Errorf("got %+v", l)
	}
}
