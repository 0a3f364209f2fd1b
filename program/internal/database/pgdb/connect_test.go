package pgdb

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
)

// A connect_timeout in the URL that is longer than ours counts, for the first connection
// and for later ones, for relays and for commands, and for the direct database.
func TestConnectTimeoutOfTheURL(t *testing.T) {
	defer func(was time.Duration) { connectTimeout = was }(connectTimeout)
	connectTimeout = 100 * time.Millisecond
	at, err := url.Parse(pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	slow, err := config.ParseDatabase(behindASlowNetwork(t, *at, 2*connectTimeout) + "&connect_timeout=60")
	if err != nil {
		t.Fatal(err)
	}
	for _, watchful := range []bool{false, true} {
		c := &config.Config{Database: slow, DirectDatabase: slow, Limits: config.Limits{Connections: 2}}
		p, err := connectPostgres(t.Context(), c, database.Opening{Watchful: watchful})
		if err != nil {
			t.Fatalf("watchful %v: %v", watchful, err)
		}
		defer p.Close()
		if err := p.Ping(t.Context()); err != nil {
			t.Errorf("watchful %v: a later connection: %v", watchful, err)
		}
		direct, err := p.direct(t.Context())
		if err != nil {
			t.Fatalf("watchful %v: direct: %v", watchful, err)
		}
		defer direct.Close()
	}
}

// behindASlowNetwork is the URL of the same database through a listener that passes
// nothing on for a while.
func behindASlowNetwork(t *testing.T, at url.URL, pause time.Duration) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	server := at.Host
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			time.AfterFunc(pause, func() {
				defer client.Close()
				to, err := net.Dial("tcp", server)
				if err != nil {
					return
				}
				go func() { _, _ = io.Copy(to, client); _ = to.Close() }()
				_, _ = io.Copy(client, to)
			})
		}
	}()
	at.Host = l.Addr().String()
	return at.String()
}

// The reason that matters comes first, and the advice fits it.
func TestWhyItCannotConnect(t *testing.T) {
	const noTLS, wrong = "h (::1): tls error: server refused TLS connection", "h (::1): failed SASL auth: FATAL: password authentication failed"
	const down = "other (::2): dial error: connection refused"
	for second, want := range map[string]string{wrong: wrong, down: down + " " + noTLS} {
		if got := attempts(errors.New("failed to connect:\n\t" + noTLS + "\n\t" + second)); got != "failed to connect: "+want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	t.Setenv("PGPASSFILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("PGPASSWORD", "")
	for _, c := range []struct {
		err      error
		db, want string
	}{
		{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, "postgres://shop@h/orders", "start the server"},
		{&pgconn.PgError{Code: "28P01"}, "postgres://shop@h/orders", "no password is set: "},
		{&pgconn.PgError{Code: "28P01"}, "postgres://shop:x@h/orders", "correct the password"},
		{errors.New("x"), "postgres://shop:x@h/orders", "check the URL"},
	} {
		db, err := config.ParseDatabase(c.db)
		if err != nil {
			t.Fatal(err)
		}
		f, ok := errors.AsType[*advice.Failure](CannotConnect(&config.Config{Database: db}, fmt.Errorf("around it: %w", c.err)))
		if !ok || f.Code != advice.ExitConnect || !strings.Contains(f.Next, c.want) {
			t.Errorf("%v: %+v", c.err, f)
		}
	}
}
