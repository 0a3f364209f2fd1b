package dashboard_test

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/creack/pty"
	"github.com/google/uuid"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
)

// withFailures returns an outbox with 4 shards, 14 failed messages and no running relay.
func withFailures(t *testing.T) *incident.Outbox {
	t.Parallel()
	o := incident.Postgres(t, pgtemplate.Migrated(t, pgstore.Options{}))
	stop := o.Relay("one")
	for i := range 14 {
		m := incident.Order(fmt.Sprint("failing-", i))
		m.Headers = map[string]string{"permanent": "the record is too large"}
		o.Enqueue(m)
	}
	o.Await(14, "parked WHERE state = 'failed'")
	stop()
	return o
}

func reshard(t *testing.T, o *incident.Outbox, shards int) {
	t.Helper()
	command(t, o, fmt.Sprint("reshard --yes --shards ", shards))
}

// enqueueOrders enqueues n messages with different keys.
func enqueueOrders(o *incident.Outbox, n int) {
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = incident.Order(fmt.Sprint("customer-", i))
	}
	o.Enqueue(msgs...)
}

// references returns the present reference of each message that fits the query.
func (c *client) references(query string) map[uuid.UUID]admin.Place {
	c.Helper()
	all := map[uuid.UUID]admin.Place{}
	for _, m := range decode[admin.Page](c, c.api("GET /messages?limit=1000&"+query, "", 200)).Messages {
		all[m.ID] = m.Place
	}
	return all
}

// moved returns the messages whose references differ.
func moved(t *testing.T, before, after map[uuid.UUID]admin.Place) (ids []uuid.UUID) {
	t.Helper()
	for id, at := range before {
		if after[id] != at {
			ids = append(ids, id)
		}
	}
	if len(ids) < 4 {
		t.Fatalf("only %d messages have moved", len(ids))
	}
	return ids
}

func TestOldReferencesLeadToTheirMessagesAfterReshards(t *testing.T) {
	o := withFailures(t)
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	named := map[admin.Place]uuid.UUID{} // each reference that a list has ever shown
	for _, shards := range []int{4, 8, 24} {
		reshard(t, o, shards)
		enqueueOrders(o, 40)
		for id, at := range c.references("") {
			if earlier, ok := named[at]; ok && earlier != id {
				t.Fatalf("%s names two messages", at)
			}
			named[at] = id
		}
	}
	for at, id := range named {
		c.api("GET /message?id="+at.String(), "", 200, id.String())
	}
	for at, id := range named {
		if at.Seq == 1 {
			c.page("message?id="+at.String(), 200, id.String())
			c.api("GET /messages?message="+at.String(), "", 200, id.String())
		}
	}

	// Parents and children use the same numbers for new messages.
	for shard := range 8 {
		o.Exec(fmt.Sprintf("DELETE FROM @log_%d WHERE key LIKE 'customer-%%'", shard))
	}
	left := c.references("")
	for at, id := range named {
		if _, ok := left[id]; ok {
			c.api("GET /message?id="+at.String(), "", 200, id.String())
		} else if answer := c.api("GET /message?id="+at.String(), "", 404, "retention"); strings.Contains(answer, "reshard") {
			t.Fatal(answer)
		}
	}
}

func TestCommandsTakeReferencesFromBeforeAReshard(t *testing.T) {
	o := withFailures(t)
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	old := c.references("")
	reshard(t, o, 16)
	now := c.references("")
	ids := moved(t, old, now)
	o.Exec(fmt.Sprintf("DELETE FROM @log_%d", now[ids[0]].Shard)) // only the parked copy is left

	command(t, o, "show "+old[ids[0]].String(), ids[0].String(), now[ids[0]].String())
	command(t, o, "list "+old[ids[0]].String(), ids[0].String())
	command(t, o, fmt.Sprint("retry --yes ", old[ids[0]], " ", now[ids[0]]), "changed 1 message")
	command(t, o, "discard --yes "+old[ids[1]].String(), "changed 1 message")
	command(t, o, "erase --yes "+old[ids[2]].String(), "1 message")
	c.api("POST "+c.prepare(fmt.Sprintf(`{"action":"retry","filter":{"places":[{"shard":%d,"seq":%d}]}}`, old[ids[3]].Shard, old[ids[3]].Seq))+"/start", "", 200)
	for i, want := range []string{"state = 'retrying'", "state = 'discarded'", "length(payload) = 0", "state = 'retrying'"} {
		o.Await(1, fmt.Sprintf("parked WHERE id = '%s' AND %s", ids[i], want))
	}
	o.Await(10, "parked WHERE state = 'failed' AND length(payload) > 0")
}

func TestAnOldReferenceDoesNotLeadToAReusedNumber(t *testing.T) {
	o := withFailures(t)
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	reshard(t, o, 8)
	o.Exec("TRUNCATE @parked, @log_0, @log_1, @log_2, @log_3, @log_4, @log_5, @log_6, @log_7 RESTART IDENTITY")
	enqueueOrders(o, 40)
	o.Exec("DELETE FROM @log_1")
	c.api("GET /message?id=5/1", "", 200)
	c.api("GET /message?id=1/1", "", 404)
}

func TestAReshardWithoutARecordIsAReasonForAMissingMessage(t *testing.T) {
	o := withFailures(t)
	c := newClient(t, o.Dashboard(dashboard.Config{}))
	old := c.references("")
	reshard(t, o, 8)
	o.Exec("DELETE FROM @meta WHERE name = 'split_from_4'") // as version 0.7 leaves it
	at := old[moved(t, old, c.references(""))[0]]
	c.page("message?id="+at.String(), 404, "a reshard", "its ID")
	reshard(t, o, 16)
	c.page("message?id="+at.String(), 404, "a reshard", "its ID")
}

func TestAnActionChangesWhatWasCountedBeforeAReshard(t *testing.T) {
	for _, action := range []string{"retry", "discard"} {
		t.Run(action, func(t *testing.T) {
			o := withFailures(t)
			c := newClient(t, o.Dashboard(dashboard.Config{}))
			path := c.prepare(`{"action":"`+action+`","filter":{"route":"orders"}}`, `"matched":14`)
			reshard(t, o, 8)
			reshard(t, o, 16)
			stop := o.Relay("two")
			o.Fail(10) // these were not counted
			stop()

			c.api("POST "+path+"/start", "", 200)
			c.ok(lacks(c.await("GET "+path, `"state":"done"`), []string{`"changed":14`}))
			o.Await(0, "parked WHERE state = 'failed' AND key <> ''")
			o.Await(10, "parked WHERE state = 'failed'")
		})
	}
}

func TestACommandChangesWhatItHasAskedAboutBeforeAReshard(t *testing.T) {
	o := withFailures(t)
	c := newClient(t, "")
	cmd := exec.CommandContext(t.Context(), programs.Path(programs.Postrider), "retry", "--route", "orders")
	cmd.Env = programs.Environment(t, "POSTRIDER_DB="+o.URL)
	terminal, err := pty.Start(cmd)
	c.ok(err)
	defer terminal.Close()
	for question := ""; !strings.Contains(question, "[y/N]"); {
		part := make([]byte, 1024)
		n, err := terminal.Read(part)
		c.ok(err)
		question += string(part[:n])
	}
	reshard(t, o, 16)
	_, err = io.WriteString(terminal, "y\n")
	c.ok(err)
	out, _ := io.ReadAll(terminal) // Linux ends it with an error
	if err := cmd.Wait(); err != nil || !strings.Contains(string(out), "changed 14 messages") {
		t.Errorf("%v: %s", err, out)
	}
}

// slowChanges holds the first change back until the test closes resume.
type slowChanges struct {
	admin.Store
	began  atomic.Bool
	resume chan struct{}
}

func (s *slowChanges) Change(ctx context.Context, op admin.Operation, entry *admin.Entry) ([]int64, error) {
	s.began.Store(true)
	select {
	case <-s.resume:
	case <-ctx.Done():
	}
	return s.Store.Change(ctx, op, entry)
}

func TestAnActionSaysThatAReshardHasOvertakenIt(t *testing.T) {
	o := withFailures(t)
	store := &slowChanges{Store: o.Admin, resume: make(chan struct{})}
	c := newClient(t, o.Dashboard(dashboard.Config{Store: store}))
	path := c.prepare(`{"action":"retry","filter":{"route":"orders"}}`, `"matched":14`)
	c.api("POST "+path+"/start", "", 200)
	programs.Eventually(t, "the first change", nil, func() error { return programs.Unless(store.began.Load(), "it has not begun") })
	reshard(t, o, 16)
	close(store.resume)

	var answer string
	programs.Eventually(t, "the action's end", nil, func() error {
		answer = c.api("GET "+path, "", 200)
		return programs.Unless(!strings.Contains(answer, `"state":"running"`), "it is running")
	})
	c.ok(lacks(answer, []string{"resharded meanwhile", "start a new action"}))
	if page := c.page("action?id="+strings.Trim(strings.TrimPrefix(path, "/actions/"), "{}"), 200, "Retry has failed"); strings.Contains(page, "not fixed") {
		t.Error("the page blames the cause")
	}
}

func TestAListMissesNothingIfAReshardComesBetweenItsPages(t *testing.T) {
	type page struct {
		Messages []admin.Item
		After    string
	}
	for name, query := range map[string]string{"newest first": "", "by shard": "state=failed", "one key": "key=failing-1"} {
		t.Run(name, func(t *testing.T) {
			o := withFailures(t)
			c := newClient(t, o.Dashboard(dashboard.Config{}))
			for range 8 {
				o.Enqueue(incident.Order("failing-1"))
			}
			unseen := c.references(query)
			for after, first := "", true; first || after != ""; first = false {
				p := decode[page](c, c.api("GET /messages?limit=5&"+query+"&after="+after, "", 200))
				for _, m := range p.Messages {
					if _, ok := unseen[m.ID]; !ok && name != "by shard" {
						t.Errorf("%s is listed twice", m.Place)
					}
					delete(unseen, m.ID)
				}
				if after = p.After; first {
					reshard(t, o, 16)
				}
			}
			if len(unseen) > 0 {
				t.Errorf("%d messages were not listed", len(unseen))
			}
		})
	}
}
