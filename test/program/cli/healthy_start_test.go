package cli_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
)

var alarming = regexp.MustCompile(`(?i)warn|error|refus|fail|cannot|unable|denied|lost|unavailable|fix=`)

// healthyDatabase has the URL for migrations and producers, and the one for relays.
type healthyDatabase struct {
	owner, relay string
	sourceLine   string // what a relay logs once it has chosen between streaming and polling
}

func TestHealthyRelaysLogNothingAlarming(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, db healthyDatabase) {
		checkHealthyRelays(t, db)
		checkHealthyWorkers(t, db)
	}
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		check(t, migratedDatabase(t, "sqlite:"+filepath.Join(t.TempDir(), "shop.db")))
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
			// Without these settings, the relay rightly warns that the server can lose commits.
			server := mysqltest.Server(t, f, "--innodb-flush-log-at-trx-commit=1", "--sync-binlog=1")
			check(t, migratedDatabase(t, mysqltest.URL(server.Database(t))))
		})
	})
	t.Run("postgres without logical replication", func(t *testing.T) {
		t.Parallel()
		db := leastPrivileged(t, "wal_level=replica")
		db.sourceLine = "wal_level is replica"
		check(t, db)
	})
	t.Run("postgres with logical replication", func(t *testing.T) {
		t.Parallel()
		db := leastPrivileged(t, "wal_level=logical")
		db.sourceLine = "publication postrider"
		checkHealthyRelays(t, db)
	})
	t.Run("postgres with streaming", func(t *testing.T) {
		t.Parallel()
		db := leastPrivileged(t, "wal_level=logical")
		execute(t, db.owner, `ALTER ROLE app REPLICATION;
			CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.log_1, postrider.log_2, postrider.log_3 WITH (publish = 'insert')`)
		db.sourceLine = streams
		check(t, db)
	})
}

func migratedDatabase(t *testing.T, url string) healthyDatabase {
	world{}.run(t, "migrate", "up", "--db", url).wantExit(0)
	return healthyDatabase{owner: url, relay: url}
}

// leastPrivileged starts a PostgreSQL server, on which relays have only the role postrider_relay.
func leastPrivileged(t *testing.T, setting string) healthyDatabase {
	db := migratedDatabase(t, pgtest.Server(t, setting).URL("postgres"))
	execute(t, db.owner, world{}.run(t, "migrate", "print", "--roles").stdout.String())
	execute(t, db.owner, `CREATE ROLE app LOGIN PASSWORD '`+canary+`' IN ROLE postrider_relay`)
	login, err := url.Parse(db.owner)
	if err != nil {
		t.Fatal(err)
	}
	login.User = url.UserPassword("app", canary)
	db.relay = login.String()
	return db
}

// checkHealthyRelays starts a relay, adds a second one and one for another destination, and restarts the first.
func checkHealthyRelays(t *testing.T, db healthyDatabase) {
	var received atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == "/orders" {
			received.Add(1)
		}
	}))
	defer receiver.Close()
	key := write(t, t.TempDir(), "hook.key", "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n")
	destination := func(route string) string {
		return receiver.URL + "/" + route + "#allow=127.0.0.1&secret_file=" + key
	}
	start := func(route string) *process {
		p := world{}.start(t, "relay", "--db", db.relay, "--http", "127.0.0.1:0", "--route", route, "--to", destination(route))
		await(t, p.monitor()+"/readyz", http.StatusOK, "ready")
		return p
	}
	deliver := func() {
		before := received.Load()
		world{}.run(t, "send", "--db", db.owner, "--topic", "orders", "--payload", "{}").wantExit(0)
		programs.Eventually(t, "the message arrives", nil, func() error {
			return programs.Unless(received.Load() > before, "no request")
		})
	}
	stop := func(p *process) {
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
		wantNothingAlarming(t, p.stderr.String())
	}

	first := start("orders")
	first.awaitLog(db.sourceLine)
	deliver()
	second := start("orders")
	deliver()
	stop(first)
	stop(start("audit"))
	restarted := start("orders")
	stop(second)
	deliver()
	stop(restarted)

	// The same destination under a new name would get duplicates.
	renamed := world{}.start(t, "relay", "--db", db.relay, "--http", "127.0.0.1:0", "--route", "renamed", "--to", destination("orders"))
	await(t, renamed.monitor()+"/readyz", http.StatusServiceUnavailable, "continue: orders")
	renamed.signal(syscall.SIGTERM)
	renamed.wantExit(0)
}

// checkHealthyWorkers runs a worker with one handler, and then a worker with another. The topic has old messages.
func checkHealthyWorkers(t *testing.T, db healthyDatabase) {
	wantNothingAlarming(t, logOfWorker(t, db.relay, "billing", "{}"))

	// Billing has stopped, so without start this may be a rename.
	wantNothingAlarming(t, logOfWorker(t, db.relay, "mail", `{"start":"beginning"}`))

	// A renamed handler looks into its old inbox. It also works if its login may not.
	world{}.run(t, "send", "--db", db.owner, "--topic", "orders", "--payload", "{}").wantExit(0)
	log := logOfWorker(t, db.relay, "letters", `{"continue":"mail"}`)
	inboxWarning := regexp.MustCompile(`.*"warn".*cannot read the inbox of a handler's other name.*`)
	if isRestricted := db.relay != db.owner; inboxWarning.MatchString(log) != isRestricted {
		t.Errorf("want a warning about the inbox: %t; the log:\n%s", isRestricted, log)
	}
	wantNothingAlarming(t, inboxWarning.ReplaceAllString(log, ""))
}

// logOfWorker acts as the parent of a worker until that has delivered a message.
func logOfWorker(t *testing.T, db, handler, route string) string {
	cmd := exec.CommandContext(t.Context(), programs.Path(programs.Postrider), "worker")
	cmd.Env = programs.Environment(t, "POSTRIDER_PACKAGE_VERSION="+programs.Release(t))
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
	fmt.Fprintf(stdin, `{"type":"start","database_url":%q,"handlers":[{"name":%q,"topics":["orders"],"route":%s}],"settings":{"log_level":"info"}}`+"\n", db, handler, route)

	var log strings.Builder
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		var line struct {
			Type string
			Call int
		}
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			t.Errorf("%v: %s", err, lines.Text())
		}
		switch line.Type {
		case "log", "fatal":
			log.WriteString(lines.Text() + "\n")
		case "ping":
			fmt.Fprintln(stdin, `{"type":"pong"}`)
		case "deliver":
			fmt.Fprintf(stdin, `{"type":"result","call":%d,"outcome":"ok"}`+"\n", line.Call)
			fmt.Fprintln(stdin, `{"type":"stop"}`)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the worker: %v\n%s", err, log.String())
	}
	return log.String()
}

func wantNothingAlarming(t *testing.T, log string) {
	t.Helper()
	if !strings.Contains(log, "postrider relay starts") {
		t.Errorf("the log lacks its first line:\n%s", log)
	}
	for line := range strings.Lines(log) {
		// The names of temporary directories and databases contain the test's name, or random letters.
		if word := alarming.FindString(databaseAttribute.ReplaceAllString(line, "")); word != "" {
			t.Errorf("%q is alarming: %s", word, line)
		}
	}
}

var databaseAttribute = regexp.MustCompile(`database"?[=:]"?[^ "]+`)
