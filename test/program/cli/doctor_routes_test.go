package cli_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/outbox"
)

// What the routes of the settings and of the database say.
func TestDoctorFindsRoutes(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		p, _ := s.relay()
		s.put(outbox.Message{Topic: "orders", Payload: []byte("x")})
		s.awaitListed(1, "--state", "sent")
		diagnose(t, db).want(t, "relays", "ok", "1 relay running: ")
		s.run("pause", "default", "--note", hostile)
		diagnose(t, db).want(t, "route default", "warning", "paused by ")
		s.run("resume", "default")
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
		r := diagnose(t, db).want(t, "route default", "warning", "no relay is running for it. No messages are waiting")
		if slices.ContainsFunc(r.Mend, func(m string) bool { return strings.Contains(m, "route remove") }) { // no relay runs at all
			t.Errorf("%+v", r)
		}
		s.put(outbox.Message{Topic: "orders", Payload: []byte("x")})
		diagnose(t, db).want(t, "route default", "error", "no relay is running for it. 1 message has been waiting")
		diagnose(t, db).want(t, "relays", "warning", "no relay is running")

		file := write(t, t.TempDir(), "p.yaml", `
lease: 3s
routes:
  - {name: default, topics: ["ordres.*"], to: "sqs://x"}
  - {name: fast, topics: ["orders*"], to: "sqs://x", publish_timeout: 100ms}
`)
		d := diagnose(t, db, "--config", file)
		if r := d.want(t, "route default", "error", "no relay is running for it"); len(r.Mend) != 2 || !strings.HasPrefix(r.Mend[1], "postrider relay --config "+file+" --db ") {
			t.Errorf("%+v", r)
		}
		if r := d.want(t, "topics", "warning", "route default subscribes to ordres.*, but no recent message has such a topic. That is normal for a quiet route, but can mean a misspelled topic. Recent topics: orders"); !strings.Contains(r.Mend[0], file+":4:") {
			t.Errorf("%+v", r)
		}
		if r := d.want(t, "lease", "warning", "route fast waits only 100ms"); !strings.Contains(r.Mend[1], file+":5:") {
			t.Errorf("%+v", r)
		}
		if strings.HasPrefix(db, "postgres") {
			d.want(t, "lease", "warning", "the lease of 3s is shorter than")
		}

		s.run("route", "remove", "default", "--yes")
		s.put(outbox.Message{Topic: "orders\x1b", Payload: []byte("x")})
		p = s.world().start(t, "relay", "--db", db, "--config", write(t, t.TempDir(), "p.yaml", `{routes: [{name: one, topics: [one], to: "sqs://x"}]}`), "--http", "off")
		until(t, "topics that no route takes", func() bool {
			return diagnose(t, db).find("topics", "error", "no route subscribes to topic orders.") != nil
		})
		d = diagnose(t, db, "--config", file)
		if r := d.want(t, "topics", "warning", "no route subscribes to topic orders."); !strings.HasPrefix(r.Mend[0], "Route fast has the topic in this configuration") || !strings.HasPrefix(r.Mend[1], "postrider relay --config "+file) {
			t.Errorf("%+v", r)
		}
		screen := world{}.run(t, "doctor", "--db", db)
		screen.wantExit(1)
		if out := screen.stdout.String(); !strings.Contains(out, `orders\x1b`) || !strings.Contains(out, "\nerror    topics") {
			t.Errorf("%s", out)
		}
		printable(t, screen.stdout.String())
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
	})
}

// Consumers that forget before their queue does.
func TestDoctorFindsForgetfulConsumers(t *testing.T) {
	t.Parallel()
	s := openShop(t, migratedSQLite(t))
	for suffix, attributes := range map[string]map[string]string{
		"-dead": {"MessageRetentionPeriod": "1209600"},
		"-with": {"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:%s:000000000000:%s-dead","maxReceiveCount":"5"}`, awsemulator.Region, s.queue)},
	} {
		if _, err := s.sqs.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new(s.queue + suffix), Attributes: attributes}); err != nil {
			t.Fatal(err)
		}
	}
	file := write(t, t.TempDir(), "p.yaml", `
routes:
  - {name: short, topics: [a], to: "sqs://`+s.queue+`", inbox_retention: 96h}
  - {name: long, topics: [a], to: "sqs://`+s.queue+`", inbox_retention: 97h}
  - {name: lost, topics: [a], to: "sqs://`+s.queue+`-absent", inbox_retention: 97h}
  - {name: ever, topics: [a], to: "sqs://`+s.queue+`"}
  - {name: dead, topics: [a], to: "sqs://`+s.queue+`-with", inbox_retention: 97h}
`)
	p := s.world().run(t, "doctor", "--db", s.db, "--config", file)
	p.wantExit(0)
	out := strings.Join(strings.Fields(p.stdout.String()), " ")
	for _, want := range []string{
		"warning inbox retention route short: consumers remember handled messages for 4d (inbox_retention), and the queue keeps messages for 4d. A duplicate",
		"inbox_retention: 120h # at " + file + ":3:",
		"ok inbox retention route long: consumers remember handled messages for 4d1h (inbox_retention), and the queue keeps messages for 4d",
		"warning inbox retention this check could not run: ",
		"warning inbox retention route dead: consumers remember handled messages for 4d1h (inbox_retention), and the queue keeps messages for 4d and dead letters for 14d. A duplicate",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, p.stdout.String())
		}
	}
	if strings.Contains(out, "route ever: consumers") {
		t.Errorf("it tells of consumers that never forget:\n%s", p.stdout.String())
	}
	advised := write(t, t.TempDir(), "p.yaml", `routes: [{name: short, topics: [a], to: "sqs://`+s.queue+`", inbox_retention: 120h}]`)
	s.world().diagnose(t, s.db, "--config", advised).want(t, "inboxes", "ok", "route short")
}
