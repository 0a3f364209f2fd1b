package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// A relay with stdout: takes no message from a route that sends elsewhere. Its advice works.
func TestStdoutDoesNotJoinARouteThatSendsElsewhere(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		to := "sqs://" + s.queue
		const longLease = "--lease=1m" // a lease that lapses on a busy machine would repeat messages
		sender := s.startRelay("--to", to, longLease)
		s.awaitServed("default", sender)
		refused := s.startRelay("--to", "stdout:")
		refused.wantRefusal("route default sends to " + to)
		s.startRoute(`name: default, topics: [orders], to: "stdout:"`).wantRefusal("give the route another name at ")
		diagnose(t, db, "--to", "stdout:").want(t, "settings", "warning", "will not start: route default sends to "+to)
		if r := diagnose(t, db, "--to", "stdout:", "--change-route").find("settings", "", "will not start"); r != nil {
			t.Errorf("with the flag doctor says %+v", r)
		}

		advice := regexp.MustCompile(`(postrider .*)    # `).FindAllStringSubmatch(refused.stderr.String(), -1)
		if len(advice) != 3 {
			t.Fatalf("want commands to list, watch and remove: %q", advice)
		}
		s.paste(advice[0][1]).wantExit(0)
		watcher := s.paste(advice[1][1])
		if line := watcher.awaitLog("postrider relay starts"); !strings.Contains(line, "retention_sent=keep") || strings.Contains(line, "retention_failed") {
			t.Errorf("the watcher would delete messages: %s", line)
		}
		const n = 20
		s.enqueue(n)
		s.receive(n)
		watcher.awaitPrinted(n)
		watcher.stop()
		s.paste(advice[2][1] + " --yes").wantExit(0)
		sender.stop()

		s.enqueue(3) // they wait for the stopped relay
		s.startRelay("--to", "stdout:").wantRefusal("route default sends to " + to)
		s.startRoute(`name: renamed, continue: default, topics: ["**"], to: "stdout:"`).wantRefusal("route default sends to " + to)
		p := s.startRelay("--to", "stdout:", "--change-route", longLease)
		p.awaitLog("changing a stored route")
		p.awaitPrinted(3)
		s.awaitServed("default", p)
		p.stop()
		p = s.startRelay("--to", "stdout:") // the flag is needed only once
		s.awaitServed("default", p)
		p.stop()
	})
}

// In whatever order the two start, the relay that prints ends, and the one that sends gets the route.
func TestStdoutGivesWayToARelayThatSends(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		for _, route := range []string{"later", "together", "frozen"} {
			printer := s.startRoute(`name: ` + route + `, topics: [` + route + `], to: "stdout:"`)
			if route != "together" {
				s.awaitServed(route, printer)
			}
			if route == "frozen" {
				s.run("pause", route) // so that it is frozen outside a transaction
				s.awaitIdle(route)
				printer.signal(syscall.SIGSTOP)
				s.run("resume", route)
			}
			sender := s.startRoute(`name: ` + route + `, topics: [` + route + `], to: "sqs://` + s.queue + `"`)
			s.awaitServed(route, sender)
			if route == "frozen" {
				sender.stop()
			}
			s.put(outbox.Message{Topic: route, Payload: []byte(route)})
			if route == "frozen" {
				printer.signal(syscall.SIGCONT)
			} else if got := s.receive(1); got[route] != 1 {
				t.Errorf("received %v", got)
			}
			printer.wantRefusal("route " + route + " sends to sqs://")
		}
	})
}

// awaitIdle waits until no relay has a shard of the route.
func (s *shop) awaitIdle(name string) {
	s.t.Helper()
	programs.Eventually(s.t, "route "+name+" has no lease", nil, func() error {
		r := s.route(name)
		return programs.Unless(!slices.ContainsFunc(r.Shards, func(s struct{ Owner string }) bool { return s.Owner != "" }), "it is %+v", r)
	})
}

// holdKey leaves the route billing with one failed message, two behind it, and no relay.
func (s *shop) holdKey(topics string) {
	s.t.Helper()
	p := s.startRoute(`name: billing, topics: [` + topics + `], retry: {max_attempts: 1}, to: "sqs://` + s.queue + `"`)
	s.put(outbox.Message{Topic: "orders.paid", Key: "k", Payload: []byte{0xff}}, // SQS takes only text
		outbox.Message{Topic: "orders.paid", Key: "k", Payload: []byte("second")}, outbox.Message{Topic: "orders.paid", Key: "k", Payload: []byte("third")})
	s.awaitListed(2, "--state", "blocked")
	s.awaitServed("billing", p)
	p.stop()
}

func TestToDoesNotWidenARoute(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		to := "sqs://" + s.queue
		s.holdKey(`"orders.*"`)
		s.put(outbox.Message{Topic: "mail", Payload: []byte("mail")})

		s.startRelay("--to", to, "--route", "billing").wantRefusal("--to would change route billing", "all topics instead of orders.*")
		w := s.world()
		w.env = append(w.env, "POSTRIDER_TO="+to, "POSTRIDER_ROUTE=billing")
		w.start(t, "relay", "--db", db, "--http", "off").wantRefusal("POSTRIDER_TO would change route billing")
		s.awaitListed(2, "--state", "blocked")
		if r := s.route("billing"); s.inQueue() != "0" || fmt.Sprint(r.Topics, r.Destinations, r.OnFailure) != "[orders.*] ["+to+"]hold" {
			t.Errorf("%s messages were sent, the route is %+v", s.inQueue(), r)
		}
		s.fails(0, []string{"route", "list"}, "ON FAILURE", "hold", to)

		dashboard := withToken.start(t, "dashboard", "--db", db, "--http", "127.0.0.1:0")
		address := regexp.MustCompile(`url=(\S+)`).FindStringSubmatch(dashboard.awaitLog("url="))[1]
		await(t, address, http.StatusOK, "no relay is running for it")
		_, page := get(t, address)
		doctor := fmt.Sprint(diagnose(t, db, "--to", to, "--route", "billing").want(t, "route billing", "", "no relay is running for it").Mend)
		for _, advice := range []string{s.run("status"), page, doctor} {
			if strings.Contains(advice, "relay --to") || !strings.Contains(advice, "Start a relay with the configuration file that has this route") {
				t.Errorf("the advice is %s", advice)
			}
		}

		p := s.startRelay("--to", to, "--route", "billing", "--change-route")
		if got := s.receive(1); got["mail"] != 1 {
			t.Errorf("received %v", got)
		}
		s.awaitListed(2, "--state", "blocked")
		s.awaitServed("billing", p)
		p.stop()
		// Now --to changes nothing, so status advises it.
		p = s.paste(strings.Replace(printed(t, s.run("status"), "postrider relay --to"), " --route ", " --http off --route ", 1))
		s.awaitServed("billing", p)
		p.stop()
	})
}

// Each step starts the next relay before it stops the last one, and needs no flag.
func TestRollingChangesOfARoute(t *testing.T) {
	onOne(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		to := "sqs://" + s.queue
		last := s.startRelay("--to", "stdout:")
		s.awaitServed("default", last)
		last.stop()
		last = s.startRelay("--to", "sns://orders")
		s.awaitServed("default", last)
		for _, step := range []struct{ keys, finding string }{
			{"", "different destinations"},
			{`topics: ["**"], on_failure: release`, "a different on_failure"},
		} {
			var next *process
			if step.keys == "" {
				next = s.startRelay("--to", to)
			} else {
				next = s.startRoute(`name: default, to: "` + to + `", ` + step.keys)
			}
			s.awaitServed("default", last, next)
			s.fails(0, []string{"status", "--check"}, "NOTE: route default: ", step.finding)
			s.ageRelays()
			s.fails(1, []string{"status", "--check"}, "ERROR: route default: ", step.finding)
			last.stop()
			last = next
			s.awaitServed("default", last)
			s.fails(0, []string{"status", "--check"}, "No problems", to)
		}
		next := s.startRoute(`name: default, to: "` + to + `", topics: [orders]`)
		last.stop()
		last = next
		s.awaitServed("default", last)
		s.enqueue(4)
		s.receive(4)
		last.stop()
	})
}

// ageRelays lets all running relays have joined an hour earlier.
func (s *shop) ageRelays() {
	s.t.Helper()
	if strings.HasPrefix(s.db, "sqlite:") {
		s.change(`UPDATE postrider.member SET joined = joined - 3600000000`)
	} else {
		s.change(`UPDATE postrider.member SET joined_at = joined_at - interval '1 hour'`)
	}
}

func TestStoredDestinationsHaveNoSecrets(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		receiver := httptest.NewServer(http.NotFoundHandler())
		defer receiver.Close()
		const mark = "Hush7"
		host, away := receiver.Listener.Addr().String(), unreachable(t)
		key := write(t, t.TempDir(), "key", "whsec_"+strings.Repeat("QUJD", 10))
		shown := map[string]string{
			"http://shop:" + mark + "@" + host + "/hooks/" + mark + "x9Kq2LmZ81vB4nR6tY0w?code=" + mark + "#secret_file=" + key: "http://" + host + "/hooks/[redacted]",
			"redis://:" + mark + "@" + away + "/0?stream=orders":                                                                "redis://[redacted]@" + away + "/0?stream=orders",
			"nats://:" + mark + "@" + away + "/orders":                                                                          "nats://[redacted]@" + away + "/orders",
			"amqp://shop:" + mark + "@" + away + "/?exchange=orders":                                                            "amqp://[redacted]@" + away + "/?exchange=orders",
		}
		var routes, want []string
		for to, text := range shown {
			routes, want = append(routes, fmt.Sprintf("name: r%d, topics: [orders], to: %q", len(routes), to)), append(want, text)
		}
		s.enqueue(1)
		p := s.startRoute(strings.Join(routes, "}, {"))
		for i := range routes {
			s.awaitServed(fmt.Sprint("r", i), p)
		}
		stored := s.dump()
		for _, text := range want {
			if !strings.Contains(stored, text) {
				t.Errorf("the database lacks %s: %s", text, s.run("route", "list"))
			}
		}
		if strings.Contains(stored, mark) {
			t.Error("the database has a secret")
		}
	})
}
