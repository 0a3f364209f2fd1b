package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// TestLogins has a server of its own, because its relays stream.
func TestLogins(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	for kind, advice := range map[string]struct{ refused, down string }{
		"rds-iam":     {"rds-db:connect on arn:aws:rds-db:REGION:ACCOUNT:dbuser:RESOURCE_ID/relay", "sts:AssumeRoleWithWebIdentity"},
		"azure-entra": {"pgaadauth_create_principal", "AADSTS70021"},
		"command":     {"so that it prints a valid password", "POSTRIDER_PASSWORD_COMMAND has failed: exit status 1"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			name := strings.ReplaceAll(kind, "-", "_")
			execute(t, server.URL("postgres"), "CREATE DATABASE "+name)
			c := newManaged(t, kind, server.URL(name))
			w, db := c.world(), c.url(name)
			noToken(t, w.run(t, "migrate", "up", "--db", db, "--direct-database", db+"&application_name=direct")).wantExit(0)
			noToken(t, w.run(t, "status", "--db", db)).wantExit(0)
			noToken(t, w.run(t, "adopt", "no_such_table", "--db", db)).wantExit(2, "no_such_table")
			if kind == "command" && testsize.Wide() { // its relays need the variable
				noToken(t, w.run(t, "prove", "--db", db, "--rounds", "1", "--faults", "kill")).wantExit(0)
			}
			if kind == "rds-iam" {
				fleetLogsIn(t, c, db)
			}
			tokensExpireUnderLoad(t, c, db)

			c.with(func() { c.life, c.denies = time.Hour, true })
			c.print(false)
			wantDoctor(t, w, db, advice.refused)
			c.with(func() { c.down = true })
			if err := os.Remove(c.printed); err != nil {
				t.Fatal(err)
			}
			wantDoctor(t, w, db, advice.down)
		})
	}
}

func noToken(t *testing.T, p *process) *process {
	t.Helper()
	if said := p.stdout.String() + p.stderr.String(); strings.Contains(said, tokenMark) || strings.Contains(said, "X-Amz-") {
		t.Errorf("the output has a token:\n%s", said)
	}
	return p
}

func wantDoctor(t *testing.T, w world, db, text string, flags ...string) {
	t.Helper()
	p := noToken(t, w.run(t, append([]string{"doctor", "--db", db}, flags...)...))
	said := p.stdout.String() + p.stderr.String()
	if p.code == 0 || !strings.Contains(strings.Join(strings.Fields(said), " "), text) {
		t.Errorf("doctor exits with %d, and should say %q:\n%s", p.code, text, said)
	}
}

const enqueueTen = `SELECT postrider.enqueue(topic => 'orders', payload => '{}'::bytea) FROM generate_series(1, 10)`

func fleetLogsIn(t *testing.T, c *managed, db string) {
	folder := t.TempDir()
	write(t, folder, "shop", db)
	p := c.world().start(t, "relay", "--databases-folder", folder, "--home-database", "shop", "--route", "orders", "--to", "stdout:", "--http", "off")
	execute(t, c.server, enqueueTen)
	p.awaitPrinted(10)
	p.stop()
	noToken(t, p)
}

// Tokens last four seconds, and the relay's connections half of one. The server reports each login
// with a token that has expired.
func tokensExpireUnderLoad(t *testing.T, c *managed, db string) {
	c.with(func() { c.life, c.used = 4*time.Second, map[string]bool{} })
	conn, err := pgx.Connect(t.Context(), c.server)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	p := c.world().start(t, "relay", "--db", db+"&pool_max_conn_lifetime=500ms", "--source", "wal", "--route", "load", "--to", "stdout:", "--http", "off")
	defer noToken(t, p)
	p.awaitLog(streams)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() { // as an agent that keeps a token in a file
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Millisecond):
				c.print(true)
			}
		}
	}()
	defer func() { close(stop); <-stopped }()

	enqueued := 0
	load := func(what string, done func() bool) {
		for deadline, so := time.Now().Add(2*patience), false; !so; c.with(func() { so = done() }) {
			if _, err := conn.Exec(t.Context(), strings.Replace(enqueueTen, "{}", `"load"`, 1)); err != nil || time.Now().After(deadline) {
				t.Fatalf("%s: %v", what, err)
			}
			enqueued += 10
			time.Sleep(100 * time.Millisecond) // the rate of the load
		}
	}
	load("logins with four tokens", func() bool { return len(c.used) >= testsize.Pick(4, 20) })
	var before int
	c.with(func() {
		before = len(c.streams)
		for _, stream := range c.streams {
			_ = stream.Close()
		}
	})
	load("the stream logs in again", func() bool { return len(c.streams) > before })
	until(t, fmt.Sprint(enqueued, " messages are sent"), func() bool { return strings.Count(p.stdout.String(), "load") >= enqueued })
	if c.kind != "command" {
		c.with(func() { c.down = true })
		p.awaitLog(`level=WARN msg="cannot renew the credentials`)
		defer c.with(func() { c.down = false })
	}
	p.signal(syscall.SIGKILL)
	p.wait()
}

// The program takes the URLs of Kafka's logins. Its advice is not redacted, although it has an example
// with a password. There is no message, so it asks no server.
func TestLoginsInURLs(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	host, db := server.Listener.Addr().String(), "sqlite:"+filepath.Join(t.TempDir(), "shop.db")
	world{}.run(t, "migrate", "up", "--db", db).wantExit(0)
	for to, mistake := range map[string]string{
		host + "/orders?sasl=aws-msk-iam": "",
		"id:" + tokenMark + "@" + host + "/orders?sasl=oauthbearer&oauth_url=" + server.URL + "/oauth2/token&oauth_extensions=logicalCluster=lkc-1,identityPoolId=pool-2": "",
		host + "/orders?sasl=plain":       "there is no user: write kafka://user:password@host/topic, or",
		host + "/orders?sasl=oauthbearer": "needs the client's id as the URL's user, and its secret as the password or in password_file",
	} {
		p := noToken(t, world{}.run(t, "relay", "--once", "--db", db, "--route", "orders", "--change-route", "--to", "kafka://"+to))
		if mistake == "" {
			p.wantExit(0)
		} else {
			p.wantExit(2, mistake)
			wantDoctor(t, world{}, db, mistake, "--route", "orders", "--to", "kafka://"+to)
		}
	}
	world{}.run(t, "status", "--db", "postgres://"+host+"/shop?login=command").wantExit(2, "the variable POSTRIDER_PASSWORD_COMMAND is empty")
}
