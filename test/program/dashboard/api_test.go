package dashboard_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

// An operator clears an incident up with the API alone, and uses each of its operations.
func TestEveryOperation(t *testing.T) {
	incident.OnBoth(t, func(t *testing.T, o *incident.Outbox) {
		c := newClient(t, o.Dashboard(dashboard.Config{Doctor: func(context.Context) ([]dashboard.Check, error) {
			return []dashboard.Check{{Name: "disk", Level: "ok", Text: "has room"}}, nil
		}}))
		for _, empty := range []string{"status", "samples", "failures", "keys", "messages", "audit", "actions"} {
			c.api("GET /"+empty, "", 200, "[]")
		}
		o.Relay("one")
		o.Fail(20)
		head := incident.Order("k")
		o.Poison(head, "try later")
		message := "GET /message?id=" + head.ID.String()

		c.api("GET /status", "", 200, "Route orders: ", `"since"`)
		c.api("GET /keys?route=orders", "", 200, `"waiting":2`, head.ID.String())
		c.api(message, "", 200, "9007199254740993", `"number":1`, `"number":2`, `"class":"retryable"`)
		c.api("GET /payload?id="+head.ID.String(), "", 200, incident.Payload)
		c.api("GET /doctor", "", 200, "has room")
		c.api("GET /openapi.yaml", "", 200, "openapi: 3")
		groups := decode[admin.Groups](c, c.api("GET /failures", "", 200)).Groups
		if len(groups) != 4 || groups[1].Count != 6 || groups[1].Text != "partition orders-# has no leader" {
			t.Fatalf("%+v", groups)
		}
		const filter = "GET /messages?state=Failed,blocked&route=orders&topic=ord*&no_key=true&type=order.created&since=1h&error=LEADER"
		after := decode[struct{ After string }](c, c.api(filter+"&limit=4", "", 200)).After
		if rest := decode[admin.Page](c, c.api(filter+"&after="+after, "", 200)); len(rest.Messages) != 2 {
			t.Errorf("the second page: %+v", rest)
		}

		after = decode[struct{ After string }](c, c.api("GET /messages?limit=20", "", 200, head.ID.String())).After
		if rest := decode[admin.Page](c, c.api("GET /messages?after="+after, "", 200)); len(rest.Messages) != 3 {
			t.Errorf("the oldest messages: %+v", rest)
		}

		o.Mended.Store(true)
		cancelled := c.prepare(`{"action":"discard","filter":{"states":["failed"]}}`, `"matched":21,`)
		c.api("POST "+cancelled+"/stop", "", 200, `"stopped"`)
		c.api("POST "+cancelled+"/start", "", 409)
		c.api("POST "+c.prepare(`{"action":"retry","filter":{"key":"k"}}`)+"/start", `{"note":"mended"}`, 200)
		c.await(message, `"state":"sent"`, `"broker_id":"7/1"`, `"note":"mended"`)
		c.await("GET /actions", `"done"`, `"audit_id":1`)
		c.api("GET /audit/{1}", "", 200, head.ID.String(), `"state":"sent"`)
		c.await("GET /status", `"sent":3,`)
		programs.Eventually(t, "a sample", nil, func() error {
			c.api("GET /status", "", 200)
			return lacks(c.api("GET /samples", "", 200), []string{"sent_per_second"})
		})
		c.api("POST /routes/{orders}/pause", `{"note":"moving"}`, 200, "true")
		c.api("POST /routes/{orders}/pause", "", 200, "false")
		c.api("POST /routes/{orders}/resume", "", 200, "true")
		c.api("GET /audit?before=3&limit=1", "", 200, "moving", `"before":2`)
		o.Await(20, "parked WHERE state = 'failed'")

		doc, _ := description()
		for _, path := range doc.Paths.Map() {
			for _, op := range path.Operations() {
				if !c.worked[op.OperationID] {
					t.Errorf("%s was not tried", op.OperationID)
				}
			}
		}
	})
}

func TestWrongRequests(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		o.Relay("one")
		c := newClient(t, o.Dashboard(dashboard.Config{}))
		for code, requests := range map[int]map[string]string{
			400: {
				"messages?stat=failed": "not a parameter", "messages?state=faild": "not a state", "messages?since=soon": "not a time",
				"messages?key=a&key=b": "twice", "messages?key=a&no_key=true": "either", "messages?limit=0": "from 1 to", "messages?after=x": "2/4711",
				"messages?key=%zz": "escape", "failures?cause=x": "not a cause", "keys?key=%00": "cannot match a message", "message?id=x": "not a message", "audit?before=-1": "from 1 to",
			},
			404: {"messages?route=x": "no such route", "message?id=0/9": "no such message", "message?id=99/9": "shards", "doctor": "postrider doctor"},
		} {
			for request, text := range requests {
				c.api("GET /"+request, "", code, text)
				c.page(request, code, text)
			}
		}
		c.api("GET /audit/{9}", "", 404)
		c.page("action?id=x", 404, "restarted")
		c.api("POST /routes/{x}/pause", "", 404)
		c.api("POST /routes/{orders}/pause", `{"note":"`+strings.Repeat("x", 1001)+`"}`, 400, "1000")
		c.api("POST /actions", `{"action":"discard","filter":{"route":"orders","kye":"1"}}`, 400, "kye")
		c.api("POST /actions", `{"action":"discard"}`, 400, "every message")
		c.api("POST /actions", `{"action":"retry","filter":{"states":["sent"]}}`, 400, "wrong state")
		c.api("POST /actions", `{"action":"delete"}`, 400, "not an action")
		if code, _ := c.do("POST", "actions?state=failed&kye=1", "action=discard"); code != 400 {
			t.Errorf("a form with a misspelled filter: %d", code)
		}
		o.Await(0, "audit")

		_, err := admin.New(o.Admin).Pause(t.Context(), "orders", admin.PausedByAdopt, "")
		c.ok(err)
		c.api("POST /routes/{orders}/resume", "", 409, "adopt --switch")
	})
}

// steppedStore makes each change wait for the test.
type steppedStore struct {
	admin.Store
	step chan struct{}
}

func (s steppedStore) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) ([]int64, error) {
	select {
	case <-s.step:
	case <-ctx.Done():
	}
	return s.Store.Change(ctx, op, entry)
}

func TestActionShowsProgressAndStops(t *testing.T) {
	incident.OnOne(t, func(t *testing.T, o *incident.Outbox) {
		o.Relay("one")
		all := testsize.Pick(2100, 10_000)
		o.Fail(all)
		store := steppedStore{o.Admin, make(chan struct{})}
		c := newClient(t, o.Dashboard(dashboard.Config{Store: store}))
		const order, discarded = `{"action":"discard","filter":{"states":["failed"]}}`, "parked WHERE state = 'discarded'"
		action := c.prepare(order, fmt.Sprintf(`"matched":%d,`, all))
		c.api("POST "+action+"/start", "", 200)
		store.step <- struct{}{}
		o.Await(1, "audit")
		c.await("GET "+action, `"running"`, fmt.Sprintf(`"changed":%d,`, o.Count(discarded)))
		c.page("routes", 200, "Discard by dashboard is running")
		c.api("POST "+action+"/stop", "", 200)
		close(store.step)
		changed := decode[admin.Result](c, c.await("GET "+action, `"stopped"`)).Changed
		if n := o.Count(discarded); n == all || int64(n) != changed {
			t.Fatalf("%d of %d are discarded, and the action says %d", n, all, changed)
		}

		// The next action takes the rest, but no message that has failed after the count.
		action = c.prepare(order)
		o.Poison(incident.Order("late"), "no")
		c.api("POST "+action+"/start", "", 200)
		c.await("GET "+action, `"done"`)
		o.Await(all, discarded)
	})
}

func TestHiddenPayloads(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	m := incident.Order("k")
	m.Headers = map[string]string{"card": "9007199254740993"}
	o.Enqueue(m)
	o.Relay("one")
	id := "?id=" + m.ID.String()
	for route, hidden := range map[string]bool{"*": true, "orders": true, "misspelled": true, "billing": false} {
		c := newClient(t, o.Dashboard(dashboard.Config{HidePayloads: []string{route}}))
		_, all := c.do("GET", "api/v1/payload"+id, "")
		all += c.api("GET /message"+id, "", 200) + c.page("message"+id, 200, "card") + c.page("message"+id+"&as=hex", 200, "card")
		for _, secret := range []string{"9007199254740993", "eyJvcmRl", "7b 22 6f"} {
			if strings.Contains(all, secret) == hidden {
				t.Errorf("hide %s: %q should be hidden: %v", route, secret, hidden)
			}
		}
	}
}

func TestCommitTimeAndSlot(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, "track_commit_timestamp=on", "wal_level=logical")
	o := incident.Postgres(t, pgtest.DatabaseOn(t, server))
	m := incident.Order("k")
	o.Enqueue(m)
	o.Exec("SELECT pg_create_logical_replication_slot('postrider_shop', 'pgoutput')")
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	c.api("GET /message?id="+m.ID.String(), "", 200, "committed_at")
	c.api("GET /status", "", 200, "retained_bytes")
	c.page("relays", 200, "postrider_shop", "Inactive")
}

// A figure that fails blanks only itself.
func TestBrokenTable(t *testing.T) {
	incident.OnBoth(t, func(t *testing.T, o *incident.Outbox) {
		o.Exec("ALTER TABLE @receipt RENAME COLUMN broker_id TO gone")
		o.Relay("one")
		m := incident.Order("k")
		o.Enqueue(m)
		c := newClient(t, o.Dashboard(dashboard.Config{}))
		c.page("message?id="+m.ID.String(), 200, "The destination has accepted it", "9007199254740993", "broker_id")
		o.Exec("ALTER TABLE @route RENAME COLUMN paused_note TO gone")
		c.page("", 200, "cannot read the database", "paused_note")
		c.page("messages", 200, "order.created")
	})
}

// A role with the rights of an older version can still act. One that cannot is offered no actions.
func TestRolesWithFewerRights(t *testing.T) {
	t.Parallel()
	o := incident.Postgres(t, pgtest.DatabaseOn(t, pgtest.Server(t)))
	o.Relay("one")
	head := incident.Order("k")
	o.Poison(head, "no")
	o.Exec(`CREATE ROLE older; GRANT USAGE ON SCHEMA postrider TO older; GRANT ALL ON ALL FUNCTIONS IN SCHEMA postrider TO older;
		GRANT ALL ON ALL SEQUENCES IN SCHEMA postrider TO older; GRANT ALL ON ALL TABLES IN SCHEMA postrider TO older; REVOKE ALL ON @receipt, @audit_part FROM older`)
	start := func() *client {
		p := programs.Start(t, programs.Environment(t, "POSTRIDER_DB="+o.URL+"&role=older", programs.WithToken), programs.Postrider, "dashboard", "--http", "127.0.0.1:0")
		return newClient(t, p.Said("url="))
	}
	c := start()
	c.api("POST "+c.prepare(`{"action":"discard","filter":{"states":["failed"]}}`)+"/start", "", 200)
	c.await("GET /message?id="+head.ID.String(), `"discarded"`, `"number":2`)
	c.api("GET /audit/{1}", "", 503, "postrider_viewer")

	o.Exec("REVOKE INSERT ON @audit, @cursor FROM older")
	c = start()
	c.api("POST /routes/{orders}/pause", "", 403, "read-only")
	if checks := c.api("GET /doctor", "", 200); strings.Contains(checks, "GRANT INSERT") || strings.Contains(checks, "REPLICATION") {
		t.Errorf("the doctor offers the rights of a relay to a viewer: %s", checks)
	}
}

// The search crosses a trillion unused numbers, and then meets more messages than one read takes.
func TestSearchCrossesDeletedMessages(t *testing.T) {
	t.Parallel()
	o := incident.SQLite(t)
	o.Relay("one")()
	o.Exec(`WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 21000)
		INSERT INTO @log_0 (seq, id, topic, key, type, payload, content_type, headers)
		SELECT iif(n = 21000, 1000000000000, n), randomblob(16), 'orders', '', iif(n IN (1, 20500, 21000), 'rare', ''), x'', '', '{}' FROM numbers`)
	newClient(t, o.Dashboard(dashboard.Config{})).api("GET /messages?type=rare&route=orders", "", 200, `"seq":1000000000000,`, `"seq":20500,`, `"seq":1,`)
}
