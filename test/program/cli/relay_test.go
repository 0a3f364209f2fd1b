package cli_test

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestRelayOnPostgres(t *testing.T) {
	db := pgtest.Database(t)
	u, err := url.Parse(db)
	if err != nil {
		t.Fatal(err)
	}
	testRelay(t, db, "postgres://postgres@"+u.Host+u.Path+" schema=postrider", "auto")
}

func TestRelayOnSQLite(t *testing.T) {
	db := "sqlite:" + filepath.Join(t.TempDir(), "shop.db")
	testRelay(t, db, db, "poll")
}

func testRelay(t *testing.T, db, shown, source string) {
	s := newShop(t, db)
	p, monitor := s.relay()
	line := strings.SplitN(p.stderr.String(), "\n", 2)[0]
	for _, want := range []string{programs.Version, "database=" + shown, "shards=4", "default: ** -> sqs://" + s.queue, "source=" + source, "source_reason=", "lease=3s"} {
		if !strings.Contains(line, want) {
			t.Errorf("the first line lacks %q: %s", want, line)
		}
	}
	if code, body := get(t, monitor+"/healthz"); code != 200 || body != "ok\n" {
		t.Errorf("healthz: %d %q", code, body)
	}
	await(t, monitor+"/readyz", 200, "ready\n")
	s.world().run(t, "health", "--http", strings.TrimPrefix(monitor, "http://")).wantExit(0)
	await(t, monitor+"/metrics", 200, "go_goroutines")
	await(t, monitor+"/metrics", 200, `postrider_shards_held{route="default"} 4`)
	if code, _ := get(t, monitor+"/"); code != 404 {
		t.Errorf("/: %d", code)
	}
	s.enqueue(100)
	if got := s.receive(100); len(got) != 100 {
		t.Errorf("%d messages", len(got))
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0, "stopping", "all sent messages are recorded")

	// What was sent is recorded: another run sends nothing of it again.
	p, monitor = s.relay("--log-format", "json")
	await(t, monitor+"/readyz", 200, "ready\n")
	s.enqueue(1)
	s.receive(1)
	p.signal(syscall.SIGINT)
	p.wantExit(0)
	if n := s.inQueue(); n != "0" {
		t.Errorf("%s messages came twice", n)
	}
}

func TestReadyzSaysWhyNot(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	s.proxy.Add(awsproxy.Rule{Fault: awsproxy.AccessDenied()})
	p, monitor := s.relay()
	s.enqueue(1)
	await(t, monitor+"/readyz", 503, "route default: action needed")
	if code, _ := get(t, monitor+"/healthz"); code != 200 {
		t.Errorf("healthz: %d", code)
	}
	// From a machine that sees the database alone, too, and within seconds.
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		status := s.run("status")
		if strings.Contains(status, "ERROR: route default: the destination") && strings.Contains(status, "(action needed)") && strings.Contains(status, "AccessDenied") {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("status does not say why messages wait:\n%s", status)
		}
	}
	s.fails(1, []string{"status", "--check"}, "action needed")
	address := strings.TrimPrefix(monitor, "http://")
	s.world().run(t, "health", "--http", address).wantExit(1, "route default: action needed")
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
	s.world().run(t, "health", "--http", address).wantExit(1, "no relay answers", "postrider relay")
	s.world().run(t, "health", "--http", "off").wantExit(2, "the relay has no health endpoint")
}

// A shard whose sequence was set back by hand makes the relay stop there, which is
// for an operator to hear of: nothing else shows it.
func TestReadyzNamesTheShardThatStandsStill(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	p, monitor := s.relay()
	s.enqueue(100)
	s.receive(100)
	s.settled() // the relay could not record its progress afterwards, and would end with 4
	await(t, monitor+"/readyz", 200, "ready\n")
	execute(t, s.db, "ALTER SEQUENCE postrider.log_2_seq RESTART")
	await(t, monitor+"/readyz", 503, "route default: delivery on shard 2 has been stalled since ")
	await(t, monitor+"/metrics", 200, `postrider_shards_failing{route="default"} 1`)
	if _, body := get(t, monitor+"/readyz"); strings.Count(body, "has been stalled since") != 1 {
		t.Errorf("the other shards work: %s", body)
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}

// A relay that is stopped while it still reads its settings has nothing to finish.
func TestStopRightAfterTheStart(t *testing.T) {
	settings := filepath.Join(t.TempDir(), "relay.yaml")
	if err := syscall.Mkfifo(settings, 0o600); err != nil {
		t.Fatal(err)
	}
	p := world{}.start(t, "relay", "--config", settings)
	opened := make(chan *os.File, 1)
	go func() {
		f, err := os.OpenFile(settings, os.O_WRONLY, 0) // waits for a reader
		if err != nil {
			t.Error(err)
		}
		opened <- f
	}()
	select {
	case f := <-opened:
		defer f.Close()
	case <-p.ended:
		t.Fatal("it does not read its settings")
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}

// A publish that never returns: the first signal stops politely and waits, the
// second ends at once with 4.
func TestSecondSignalEndsAtOnce(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	s.proxy.Add(awsproxy.Rule{Target: "SendMessageBatch", Fault: awsproxy.Hang()})
	p, _ := s.relay("--lease", "10m") // a polite stop would take minutes
	s.enqueue(1)
	awaitRequest(t, s.proxy)
	p.signal(syscall.SIGTERM)
	p.signal(syscall.SIGTERM) // as timeout(1) does, to the process and to its group
	p.awaitLog("stopping")
	p.signal(syscall.SIGINT)
	p.wantExit(4, "second signal")
}

// The answer of the broker is lost and the relay stops meanwhile: whether the
// message was taken nobody knows, and the exit code says so.
func TestExitCodeOfAnUnsettledStop(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	s.proxy.Add(awsproxy.Rule{Target: "SendMessageBatch", Fault: awsproxy.Hang()})
	p, _ := s.relay("--lease", "2s")
	s.enqueue(1)
	awaitRequest(t, s.proxy)
	p.signal(syscall.SIGTERM)
	p.wantExit(4, "may be sent again")
}

// Nothing can be sent before the queue's address is known, so a stop while the
// question for it hangs has nothing to confess.
func TestExitCodeOfAStopBeforeAnythingWasSent(t *testing.T) {
	s := openShop(t, migratedPostgres(t))
	s.proxy.Add(awsproxy.Rule{Target: "GetQueueUrl", Fault: awsproxy.Hang()})
	p, _ := s.relay("--lease", "2s")
	s.enqueue(1)
	until(t, "the publish asks, as the start did", func() bool { return s.proxy.Requests("GetQueueUrl") > 1 })
	p.signal(syscall.SIGTERM)
	p.wantExit(0, "all sent messages are recorded")
}

// awaitRequest waits until a batch is on its way.
func awaitRequest(t *testing.T, proxy *awsproxy.Server) {
	t.Helper()
	awaitCall(t, proxy, "SendMessageBatch")
}

func awaitCall(t *testing.T, proxy *awsproxy.Server, target string) {
	t.Helper()
	for deadline := time.Now().Add(patience); proxy.Requests(target) == 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("no %s was sent", target)
		}
	}
}

// Once running the relay survives the database: it says so, and goes on by
// itself when the database is back.
func TestDatabaseRestart(t *testing.T) {
	server := pgtest.Server(t)
	s := newShop(t, server.URL("postgres"))
	p, monitor := s.relay("--lease", "5s")
	s.enqueue(10)
	s.receive(10)
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, monitor+"/readyz", 503, "the database does not answer")
	if code, _ := get(t, monitor+"/healthz"); code != 200 {
		t.Errorf("healthz: %d", code)
	}
	if err := server.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, monitor+"/readyz", 200, "ready")
	s.enqueue(10)
	deadline := time.Now().Add(patience)
	for seen := 0; seen < 10; {
		seen += len(s.receive(1))
		if time.Now().After(deadline) {
			t.Fatal("messages stopped")
		}
	}
	p.signal(syscall.SIGTERM)
	if code := p.wait(); code != 0 && code != 4 {
		t.Errorf("exit %d", code)
	}
	u, err := url.Parse(s.db)
	if err != nil {
		t.Fatal(err)
	}
	if password, ok := u.User.Password(); ok && strings.Contains(p.stderr.String(), password) {
		t.Error("the log shows the password")
	}
}

// A file with two routes, each with its own destination.
func TestRoutesOfAFile(t *testing.T) {
	s := openShop(t, migratedSQLite(t))
	dir := t.TempDir()
	write(t, dir, "postrider.yaml", `
database: `+s.db+`
http: off
lease: 3s
log_format: json
routes:
  - {name: orders, topics: [orders], to: "sqs://${QUEUE}", encoding: base64, retry: {jitter: 0}}
  - {name: nothing, topics: ["billing.*"], to: sqs://nowhere, rate: 5}
`)
	w := s.world()
	w.dir, w.env = dir, append(w.env, "QUEUE="+s.queue, "POSTRIDER_LAESE=9s")
	p := w.start(t, "relay")
	p.awaitLog("did you mean POSTRIDER_LEASE?")
	line := p.awaitLog("postrider relay starts")
	for _, want := range []string{`"config":"postrider.yaml"`, `"orders: orders -> sqs://` + s.queue + `"`, `"nothing: billing.* -> sqs://nowhere"`, `"lease":"3s"`} {
		if !strings.Contains(line, want) {
			t.Errorf("the first line lacks %s: %s", want, line)
		}
	}
	s.enqueue(1)
	for body := range s.receive(1) {
		if body != "eyJuIjowfQ==" { // {"n":0}
			t.Errorf("body %q", body)
		}
	}
	p.signal(syscall.SIGTERM)
	p.wantExit(0)
}
