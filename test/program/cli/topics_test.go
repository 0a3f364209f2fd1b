package cli_test

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestStatusBeforeTheFirstRelay(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		s.put(outbox.Message{Topic: "orders"}, outbox.Message{Topic: "mail"}, outbox.Message{Topic: "mail"})
		status := s.run("status")
		if !strings.Contains(status, "\n\nERROR: no relay has run yet: start a relay, or a worker with handlers\n    postrider relay --") || !strings.Contains(status, "3 messages with the topics mail, orders") || strings.Contains(status, "no route subscribes") {
			t.Errorf("status: %s", status)
		}
		s.fails(1, []string{"status", "--check"}, "no relay has run yet")
		s.fails(0, []string{"status", "--json"}, `"kind": "unrouted"`)
	})
}

func TestListCountsMessagesWithoutARoute(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		s.put(outbox.Message{Topic: "orders"}, outbox.Message{Topic: "mail"}, outbox.Message{Topic: "mail"})
		for args, want := range map[string]string{
			"":                             "\nunrouted: no route will send the message",
			"--topic m* --state pending":   "postrider list --state unrouted --topic 'm*' --db ",
			"--topic other":                "no messages match\n",
			"--state failed":               "no messages match\n",
			"--topic mail --state pending": "# 2 unrouted\n",
		} {
			p := s.world().run(t, append(strings.Fields("list "+args), "--db", db)...)
			p.wantExit(0)
			if got := p.stdout.String() + p.stderr.String(); !strings.Contains(got, want) {
				t.Errorf("list %s: %s", args, got)
			}
		}
		s.fails(0, []string{"list", "--json"}, `"messages": []`)
	})
}

// A route that takes a new topic does not send what it has passed, and says so once.
func TestTopicsAddedToARoute(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		relay := func(topics string) *process {
			file := write(t, t.TempDir(), "p.yaml", `{routes: [{name: shop, topics: [`+topics+`], to: "sqs://`+s.queue+`"}]}`)
			p := s.world().start(t, "relay", "--db", db, "--config", file, "--http", "off")
			p.awaitLog("postrider relay starts")
			return p
		}
		stop := func(p *process) {
			p.signal(syscall.SIGTERM)
			p.wantExit(0)
		}
		p := relay("orders")
		const n = 8
		for _, topic := range []string{"mail", "orders"} {
			for i := range n { // on several shards
				s.put(outbox.Message{Topic: topic, Key: fmt.Sprint(i), Payload: fmt.Appendf(nil, "%s %d", topic, i)})
			}
		}
		s.awaitListed(n, "--state", "sent")
		stop(p)
		replay := "postrider replay --route %s --state unrouted --topic mail --"
		s.fails(0, []string{"status"}, "no route subscribes to topic mail", fmt.Sprintf(replay, "NAME"))
		file := write(t, t.TempDir(), "p.yaml", `{routes: [{name: shop, topics: [orders, mail], to: "sqs://`+s.queue+`"}]}`)
		if r := diagnose(t, db, "--config", file).want(t, "topics", "warning", "no route subscribes to topic mail"); len(r.Mend) != 3 || !strings.HasPrefix(r.Mend[2], fmt.Sprintf(replay, "shop")) {
			t.Errorf("doctor: %+v", r)
		}

		p = relay("orders, mail")
		line := p.awaitLog("route subscribes to new topics")
		if !strings.Contains(line, fmt.Sprintf("messages=%d topics=mail ", n)) {
			t.Errorf("it says %s", line)
		}
		command := regexp.MustCompile(`postrider (replay .* --topic mail) --config .* --db `).FindStringSubmatch(line)
		if command == nil {
			t.Fatalf("no command in %s", line)
		}
		s.awaitListed(n, "--topic", "mail", "--route", "shop", "--state", "unrouted")
		const why = "no route will send the message, because none subscribed to its topic in time"
		if list := s.run("list", "--topic", "mail"); !strings.HasSuffix(list, "\nunrouted: "+why+"\n") {
			t.Errorf("list: %s", list)
		}
		if show := s.run("show", s.list("--topic", "mail").Messages[0].ID); !strings.Contains(show, "unrouted ("+why+")") {
			t.Errorf("show: %s", show)
		}
		s.purge()
		s.run(append(strings.Fields(command[1]), "--yes")...)
		if got := s.receive(n); len(got) != n {
			t.Errorf("received %v", got)
		}
		stop(p)
		for _, command := range regexp.MustCompile(`postrider (doctor|list|replay|resume|route) [^";]*`).FindAllString(p.stderr.String(), -1) {
			if !strings.Contains(command, " --db ") {
				t.Errorf("the log names a command without its database: %s", command)
			}
		}
		if said := strings.Count(p.stderr.String(), "route subscribes to new topics"); said != 1 {
			t.Errorf("said %d times:\n%s", said, p.stderr.String())
		}

		p = relay("orders, mail")
		s.put(outbox.Message{Topic: "mail", Payload: []byte("x")})
		s.receive(1)
		stop(p)
		if strings.Contains(p.stderr.String(), "new topics") {
			t.Errorf("without a change it says\n%s", p.stderr.String())
		}
	})
}
