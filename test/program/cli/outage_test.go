package cli_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

// However many routes and shards a relay has, its log has one line when the database goes
// away, and one when it is back; and one about the leases of a relay that died.
func TestTroubleWithTheDatabaseIsOneLine(t *testing.T) {
	server := pgtest.Server(t)
	s := newShop(t, server.URL("postgres"))
	to := `", topics: ["**"], to: "sqs://` + s.queue + `"}`
	settings := write(t, t.TempDir(), "relay.yaml", `
http: 127.0.0.1:0
lease: 6s
routes: [{name: "a`+to+`, {name: "b`+to+`, {name: "c`+to+`]`)
	first := s.world().start(t, "relay", "--db", s.db, "--config", settings)
	monitor := first.monitor()
	await(t, monitor+"/readyz", 200, "ready\n")
	await(t, monitor+"/metrics", 200, `postrider_shards_held{route="c"} 4`)
	before := len(first.stderr.String())
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	first.awaitLog("the database cannot be reached")
	get(t, monitor+"/metrics")
	if err := server.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	first.awaitLog("the database can be reached again")
	if said := first.stderr.String()[before:]; strings.Count(said, "\n") != 2 || strings.Count(said, "shards=12") != 2 {
		t.Errorf("an outage:\n%s", said)
	}

	first.signal(syscall.SIGKILL)
	first.wait()
	second := s.world().start(t, "relay", "--db", s.db, "--config", settings)
	monitor = second.monitor()
	if code, body := get(t, monitor+"/readyz"); code != 503 {
		t.Errorf("readyz before it has a lease: %d %s", code, body)
	}
	await(t, monitor+"/readyz", 503, "the relay waits for another relay's lease of its")
	await(t, monitor+"/readyz", 200, "ready\n")
	second.awaitLog("another relay's leases are free")
	said := second.stderr.String()
	if strings.Count(said, "waiting for another relay's leases") != 1 || strings.Count(said, "share of the shards has changed") > 2 || strings.Contains(said, "level=WARN") {
		t.Errorf("after a death:\n%s", said)
	}
	second.signal(syscall.SIGTERM)
	second.wantExit(0)
}

// An operator who sees only the database learns why messages wait.
func TestStatusAndListSayWhyMessagesWait(t *testing.T) {
	t.Parallel()
	s := openShop(t, migratedPostgres(t))
	s.enqueue(1)
	s.world().start(t, "relay", "--db", s.db, "--to", "sqs://missing-queue", "--http", "off")
	for _, command := range []string{"status", "list"} {
		programs.Eventually(t, command+" has the relay's error", nil, func() error {
			_, report, _ := strings.Cut(s.run(command), " has been unavailable ")
			return programs.Unless(strings.Contains(report, `look up queue "missing-queue"`), "it has %q", report)
		})
	}
}
