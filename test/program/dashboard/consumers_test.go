package dashboard_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/incident"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/redisserver"
)

// withConsumers returns the environment of a program whose route orders has these consumers.
func withConsumers(t *testing.T, o *incident.Outbox, list string) []string {
	file := filepath.Join(t.TempDir(), "postrider.yaml")
	newClient(t, "").ok(os.WriteFile(file, fmt.Appendf(nil, "routes: [{name: orders, topics: [orders, returns], to: 'stdout:', consumers: [%s]}]", list), 0o600))
	return programs.Environment(t, "POSTRIDER_DB="+o.URL, "POSTRIDER_CONFIG="+file, programs.WithToken)
}

// send enqueues a message, and waits until the relay behind the client has sent it.
func (c *client) send(o *incident.Outbox) outbox.Message {
	m := incident.Order("k")
	o.Enqueue(m)
	c.await("GET /message?id="+m.ID.String(), `"state":"sent"`)
	return m
}

func TestConsumersOfAMessage(t *testing.T) {
	incident.OnBoth(t, func(t *testing.T, o *incident.Outbox) {
		env := withConsumers(t, o, `{name: billing, inbox: "${POSTRIDER_DB}"}, {name: mail, inbox: "${POSTRIDER_DB}"}, {name: returns, inbox: "${POSTRIDER_DB}", topics: [returns]}, `+
			`{name: later, inbox: "${POSTRIDER_DB}", since: 2999-01-01}`)
		relay := programs.Start(t, env, programs.Postrider, "relay", "--http", "127.0.0.1:0")
		c := newClient(t, relay.Said("url="))
		m := c.send(o)
		id := "'" + m.ID.String() + "'"
		if strings.HasPrefix(o.URL, "sqlite:") {
			id = "unhex(" + id + ", '-')"
		}
		o.Exec("INSERT INTO @inbox (consumer, id) VALUES ('billing', " + id + ")")

		c.page("message?id="+m.ID.String(), 200, "Handled by billing at 20", "Not handled by mail", "Not meant for returns")
		metrics := newClient(t, "http://"+relay.Said("http=")).page("/metrics", 200,
			`postrider_consumer_delay_seconds{consumer="billing",route="orders"} 0`+"\n", `postrider_consumer_delay_seconds{consumer="returns",route="orders"} 0`+"\n",
			`postrider_consumer_inbox_up{consumer="mail",route="orders"} 1`)
		if !regexp.MustCompile(`delay_seconds\{consumer="mail",route="orders"\} [0.]*[1-9]`).MatchString(metrics) {
			t.Errorf("mail has no delay: %s", metrics)
		}
		alone := programs.Start(t, env, programs.Postrider, "dashboard", "--http", "127.0.0.1:0", "--max-age", "1s")
		newClient(t, alone.Said("url=")).page("", 200, "Consumer mail is behind", "up to date", "was sent, but is not handled yet")

		_, out, _ := programs.Run(t, env, programs.Postrider, "show", m.ID.String())
		c.ok(lacks(out, []string{"route orders: handled by billing at 20", "route orders: not handled by mail yet"}))
		_, out, _ = programs.Run(t, env, programs.Postrider, "show", m.ID.String(), "--json")
		c.ok(lacks(out, []string{`"handled_at"`, `"not_handled"`, `"not_taken"`, `"payload_text"`}))

		c.page("messages?key_prefix=k", 200, ">handled</span> by billing", ">not handled</span> by mail")
		const verify = "verify --route orders --consumer mail"
		c.page("message?id="+m.ID.String(), 200, `data-command="postrider `+verify+`"`)
		c.says(o, "pause orders")
		for _, step := range [][2]string{
			{verify, "mail has not handled 1 message"},
			{"verify --consumer billing", "No problems"},
			{"verify --consumer returns", "nothing to compare"},
			{"verify --consumer later", "nothing to compare"},
			{"verify --consumer biling", `the configuration has no consumer "biling"`},
			{verify + " --topic order", "route orders subscribes only to"},
			{verify + " --replay --force --yes", "route orders is paused"},
		} {
			_, out, said := programs.Run(t, env, programs.Postrider, strings.Fields(step[0]+" --grace 0s")...)
			c.ok(lacks(out+said, step[1:]))
		}

		c.says(o, "erase --yes "+m.ID.String())
		page := c.page("message?id="+m.ID.String(), 200, "Handled by billing", "Not handled by mail: it is erased", "erased the payload")
		if strings.Contains(page, "Replay") || strings.Contains(page, "Expires") {
			t.Errorf("an erased message can neither be replayed nor expire: %s", page)
		}
		c.page("messages", 200, "(erased)")
		c.says(o, "list --preview", "(erased)")
		c.says(o, "show "+m.ID.String(), "yes, so it has no payload")
	})
}

func TestAFrozenInboxDelaysNoMessage(t *testing.T) {
	t.Parallel()
	const password = "c4n4ry"
	o, c := incident.SQLite(t), newClient(t, "")
	redis := redisserver.ForTest(t, redisserver.Options{})
	silent, err := net.Listen("tcp", "127.0.0.1:0") // it takes connections, and never answers
	c.ok(err)
	defer silent.Close()
	file := filepath.Join(t.TempDir(), "url.txt")
	c.ok(os.WriteFile(file, []byte("sqlite:"+file+".missing"), 0o600))
	env := withConsumers(t, o, fmt.Sprintf(`{name: frozen, inbox: %q}, {name: silent, inbox: "postgres://me:%s@%s/d"}, {name: moved, inbox_file: %q}`, redis.URL(), password, silent.Addr(), file))
	relay := programs.Start(t, env, programs.Postrider, "relay", "--http", "127.0.0.1:0")
	c.url = relay.Said("url=")
	monitor := newClient(t, "http://"+relay.Said("http="))

	first := c.send(o)
	c.ok(redis.Client().Set(t.Context(), "postrider:inbox:"+first.ID.String()+":frozen", 1, 0).Err())
	c.page("message?id="+first.ID.String(), 200, "Handled by frozen.<", "Unknown whether moved has handled it")
	c.ok(redis.Signal(syscall.SIGSTOP))
	defer func() { c.ok(redis.Signal(syscall.SIGCONT)) }()
	overview := c.page("", 200, "Cannot read the inbox in sqlite:") // the measurements have begun

	page := "message?id=" + c.send(o).ID.String()
	monitor.page("/readyz", 200)
	overview += c.page(page, 200, "The destination has accepted it")
	code, out, said := programs.Run(t, env, programs.Postrider, "show", first.ID.String())
	c.ok(programs.Unless(code == 0, "show ends with %d: %s", code, said))
	c.ok(lacks(out, []string{"unknown whether frozen has handled it", "unknown whether silent has handled it"}))
	monitor.page("/metrics", 200, `inbox_up{consumer="frozen",route="orders"} 0`, `inbox_up{consumer="silent",route="orders"} 0`)
	if all := overview + c.page("", 200, "unknown</span>") + out + said + relay.Output.String(); strings.Contains(all, password) {
		t.Errorf("the password is in %s", all)
	}

	c.ok(os.WriteFile(file, []byte(o.URL), 0o600))
	c.page(page, 200, "Not handled by moved yet")
	relay.Stop()
}
