//go:build unix

package workers

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// longLease outlasts every wait of a test, so a takeover proves that nobody waited for the lease.
var longLease = object{"lease": "10m"}

func TestMessagesArriveUnchanged(t *testing.T) {
	slow(t)
	d := postgres(t)
	m := outbox.Message{ID: uuid.New(), Topic: "${HOME}$$", Key: "é\n😀", Type: "placed", ContentType: "application/avro",
		Headers: map[string]string{"tenant": "<a>"}, Payload: []byte(strings.Repeat("\x00\xff\n", 50_000))}
	d.enqueue(m, outbox.Message{Topic: m.Topic, Key: m.Key})
	c := ready(t, d.url, object{"topics": []string{m.Topic}, "route": object{"tenant_header": "tenant", "retry": object{"max": nil}}})
	first := c.expect("deliver")
	want := object{"id": m.ID.String(), "topic": m.Topic, "key": m.Key, "type": m.Type, "content_type": m.ContentType,
		"headers": object{"tenant": "<a>"}, "payload": base64.StdEncoding.EncodeToString(m.Payload), "replay": 0.0, "attempt": 1.0, "last_attempt": false}
	var enqueued string
	check(t, d.QueryRow(`SELECT to_char(min(created_at) AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') FROM (`+
		`SELECT id, created_at FROM postrider.log_0 UNION ALL SELECT id, created_at FROM postrider.log_1 UNION ALL `+
		`SELECT id, created_at FROM postrider.log_2 UNION ALL SELECT id, created_at FROM postrider.log_3) AS m WHERE id = $1`, m.ID).Scan(&enqueued))
	want["enqueued_at"] = enqueued
	if diff := cmp.Diff(want, first.Message); diff != "" {
		t.Error(diff)
	}
	c.respond(first, "ok")
	if empty := c.expect("deliver"); empty.field("payload") != "" || empty.field("headers") == nil {
		t.Errorf("an empty message arrives as %v", empty.Message)
	}
	d.await("handler:billing", "SELECT max(destination) FROM @cursor")
}

func TestOutcomes(t *testing.T) {
	slow(t)
	d := postgres(t)
	c := ready(t, d.url, object{"route": object{"retry": object{"max_attempts": 1}}})
	for _, outcome := range []string{"unavailable", "disconnected", "held"} { // an attempt would fail the message
		d.enqueue(order(outcome, "1"))
		c.respond(c.expect("deliver"), outcome)
		c.respond(c.expect("deliver"), "ok")
	}
	c.stop()
	d.await(0, "SELECT count(*) FROM @parked")

	c = ready(t, d.url, object{"route": object{"retry": object{"initial": "1h"}}})
	for outcome, want := range map[string]string{"error": "retrying 1", "permanent": "failed 1", "snooze": "retrying 0"} {
		d.enqueue(order(outcome, "1"))
		c.respond(c.expect("deliver"), outcome)
		d.await(want, "SELECT state || ' ' || attempts FROM @parked WHERE key = '"+outcome+"'")
	}
	if list := d.command("list", "--state", "failed", "--wide"); !strings.Contains(list, "card declined") {
		t.Errorf("the handler's error is missing:\n%s", list)
	}
}

func TestTimeoutSpendsAnAttempt(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"))
	c := ready(t, d.url, object{"timeout_ms": 10, "route": object{"retry": object{"max_attempts": 1}}})
	c.expect("deliver")
	c.respond(c.expect("cancel"), "error")
	d.await(1, "SELECT count(*) FROM @parked WHERE state = 'failed' AND error LIKE '%longer than 10ms%'")
}

func TestErrorDuringOutageSpendsNoAttempt(t *testing.T) {
	slow(t)
	server := pgtest.Server(t)
	d := postgresAt(t, server.URL("postgres"))
	d.enqueue(order("a", "1"))
	c := ready(t, d.url, object{"settings": longLease, "route": object{"retry": object{"max_attempts": 1}}})
	call := c.expect("deliver")
	check(t, server.Stop(t.Context()))
	c.respond(call, "error")
	programs.Eventually(t, "the route waits", &c.log.News, func() error {
		return programs.Unless(strings.Contains(c.log.String(), "unavailable"), "the log is %q", c.log.String())
	})
	if l := spawn(t, d.url, nil).expect("fatal"); !l.Retryable {
		t.Errorf("a start during the outage: %+v, want a retryable error", l)
	}
	check(t, server.Restart(t.Context()))
	c.expect("deliver")
}

func TestOnlyTheParentStopsTheChild(t *testing.T) {
	slow(t)
	d := postgres(t)
	c := ready(t, d.url, object{"settings": longLease})
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		check(t, c.cmd.Process.Signal(s))
	}
	d.enqueue(order("a", "1"))
	call := c.expect("deliver")
	c.send(object{"type": "stop"})
	c.respond(call, "ok")
	c.stop()
	d.await("1 true", "SELECT sum(pos) || ' ' || bool_and(lease_until = '-infinity' AND isempty(unsettled)) FROM @cursor")
}

func TestStopCancelsALongHandler(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"))
	options := object{"drain_ms": 3000, "route": object{"retry": object{"max_attempts": 1}}}
	c := ready(t, d.url, options)
	c.expect("deliver")
	c.send(object{"type": "stop"})
	c.respond(c.expect("cancel"), "error")
	c.stop()
	ready(t, d.url, options).expect("deliver") // it has spent no attempt
}

func TestCrashesAreCountedWithoutWaitingForTheLease(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, d *database) {
		d.enqueue(order("a", "1"))
		options := object{"settings": longLease}
		c := ready(t, d.url, options)
		c.expect("deliver")
		d.await(4, "SELECT count(*) FROM @cursor WHERE owner <> ''")
		check(t, c.stdin.Close())
		if c.exit() == 0 {
			t.Error("exit code 0 after the parent's death")
		}

		c = spawn(t, d.url, options)
		options["owner"] = c.expect("ready").Owner
		c.expect("deliver")
		d.await(1, "SELECT min(deaths) FROM @cursor")
		check(t, c.cmd.Process.Kill())
		c.exit()

		ready(t, d.url, options).expect("deliver")
		d.await(2, "SELECT min(deaths) FROM @cursor")
	})
}

// The locked cursors keep the child alive after it has deregistered, while its relay still runs.
func TestOrphanDoesNotRegisterAgain(t *testing.T) {
	slow(t)
	d := postgres(t)
	c := ready(t, d.url, object{"settings": longLease})
	d.await(4, "SELECT count(*) FROM @cursor WHERE owner <> ''")
	d.await(1, "SELECT count(*) FROM @member")
	tx := must(d.Begin())
	defer tx.Rollback()
	must(tx.Exec("SELECT FROM " + d.prefix + "cursor FOR UPDATE"))
	check(t, c.stdin.Close())
	c.exit()

	var members int
	check(t, d.QueryRow("SELECT count(*) FROM "+d.prefix+"member WHERE expires > now()").Scan(&members))
	if members != 0 {
		t.Error("the child is still registered, so other workers would leave its shards alone")
	}
}

// The shell is the parent, and the test stands for a forked process that has inherited the pipe.
func TestOrphanExitsAlthoughItsPipeIsOpen(t *testing.T) {
	slow(t)
	c := ready(t, postgres(t).url, nil, "sh", "-c", `"$0" "$1"; exit`)
	check(t, c.cmd.Process.Kill())
	if l := c.expect("fatal"); !strings.Contains(l.Error, "parent process ended") {
		t.Error(l.Error)
	}
	c.exit()
}

func TestBlockedParentLosesItsShardsAndResumes(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"))
	address := fmt.Sprint("127.0.0.1:", must(reserve.Ports(1))[0])
	blocked := ready(t, d.url, object{"settings": object{"lease": "8s", "http": address}})
	call := blocked.expect("deliver")
	blocked.blocked.Store(true)
	d.await(0, "SELECT count(*) FROM @cursor WHERE lease_until > now()")
	other := ready(t, d.url, nil)
	for _, path := range []string{"/healthz", "/readyz"} {
		programs.Eventually(t, path+" names the cause", nil, func() error {
			response, err := http.Get("http://" + address + path)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body := string(must(io.ReadAll(response.Body)))
			return programs.Unless(response.StatusCode == http.StatusServiceUnavailable && strings.Contains(body, "blocked or frozen"), "%s", body)
		})
	}
	d.enqueue(order("b", "1"))
	l := other.expect("deliver")
	if l.field("key") != "b" {
		t.Errorf("the other worker gets %v, which is still running", l.Message)
	}
	other.respond(l, "ok")
	other.stop()

	d.enqueue(order("c", "1"))
	blocked.blocked.Store(false)
	blocked.respond(call, "ok")
	if l := blocked.expect("deliver"); l.field("key") != "c" {
		t.Errorf("after resuming it gets %v", l.Message)
	}
}

func TestBlockedParentLosesAKeyAfterItsTimeout(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, d *database) {
		d.enqueue(order("a", "1"))
		// With progress, the child waits for a begin that never comes.
		blocked := ready(t, d.url, object{"settings": object{"lease": "2s"}, "timeout_ms": 4000, "progress": true})
		blocked.expect("deliver")
		blocked.blocked.Store(true)
		ready(t, d.url, nil).expect("deliver")
	})
}

func TestInboxRetention(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, d *database) {
		// PostgreSQL and MySQL read this number as a date, and SQLite as some seconds after 1970.
		const longAgo = "'20000101'"
		must(d.Exec(fmt.Sprintf("INSERT INTO %sinbox (consumer, id, handled_at) VALUES ('billing', %s, %s), ('shipping', %[2]s, %[3]s)", d.prefix, d.idOne(), longAgo)))
		ready(t, d.url, object{"route": object{"inbox_retention": "1h"}})
		d.await("shipping", "SELECT min(consumer) FROM @inbox")
	})
}

func TestInvalidOptionsAreFatal(t *testing.T) {
	slow(t)
	url := pgtest.Database(t)
	for want, options := range map[string]object{
		"create them with: postrider migrate up": nil,
		"invalid line":                           {"topics": "orders"},
		"topics: ":                               {"topics": []string{}},
		"name: ":                                 {"name": "billing "},
		"database URL: ":                         {"database_url": "postgress://shop:hunter2@127.0.0.1/shop"},
		"concurrency: ":                          {"route": object{"concurrency": 0}},
		"could not detect duplicates":            {"route": object{"inbox_retention": "0s"}},
		"inbox_retention: under an hour":         {"route": object{"inbox_retention": "90s"}},
		"the same name":                          {"handlers": []object{{"name": "a", "topics": []string{"x"}}, {"name": "a", "topics": []string{"y"}}}},
		`handler "b": concurrency`:               {"wait": true, "handlers": []object{{"name": "a", "topics": []string{"x"}}, {"name": "b", "topics": []string{"x"}, "route": object{"concurrency": 0}}}},
		`unknown option "to"`:                    {"route": object{"to": "stdout:"}},
	} {
		c := spawn(t, url, options)
		l := c.expect("fatal")
		if !strings.Contains(l.Error, want) || strings.Contains(l.Error, "hunter2") || strings.Contains(l.Error, ".yaml") || l.Retryable || c.exit() != 2 {
			t.Errorf("%v: got %+v and exit code %d, want %q", options, l, c.exit(), want)
		}
	}
}
