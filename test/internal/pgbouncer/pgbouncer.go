// Package pgbouncer runs a real PgBouncer for a test.
package pgbouncer

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/tools"
)

// Bouncer is a PgBouncer before a server, on a port of its own.
type Bouncer struct {
	t        testing.TB
	program  string
	dir      string
	port     int
	Server   *url.URL
	settings []string
	started  *exec.Cmd
	hold     io.Closer // it ends when this is closed, or the test
}

// New starts one that pools transactions before the server of a database;
// settings are written name=value, over those below. The test's end ends it.
func New(t testing.TB, db string, settings ...string) *Bouncer {
	t.Helper()
	program, err := tools.PgBouncer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	server, err := url.Parse(db)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "pooler-")
	if err != nil {
		t.Fatal(err)
	}
	b := &Bouncer{t: t, program: program, dir: dir, Server: server, settings: settings}
	t.Cleanup(func() {
		b.Stop()
		if t.Failed() {
			log, _ := os.ReadFile(b.path("log"))
			t.Logf("the end of PgBouncer's log:\n%s", log[max(0, len(log)-4000):])
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	programs.Eventually(t, "PgBouncer starts", nil, func() error { // somebody else may be quicker to take the port
		b.port = freePort(t)
		b.write()
		return b.launch()
	})
	return b
}

func (b *Bouncer) path(name string) string { return filepath.Join(b.dir, name) }

func (b *Bouncer) write() {
	b.t.Helper()
	password, _ := b.Server.User.Password()
	ini := map[string]string{
		"listen_addr": "127.0.0.1", "listen_port": strconv.Itoa(b.port), "unix_socket_dir": "", "logfile": b.path("log"),
		"auth_type": "scram-sha-256", "auth_file": b.path("users"), "pool_mode": "transaction",
		"default_pool_size": "4", "max_client_conn": "200", "server_tls_sslmode": "disable", "admin_users": b.Server.User.Username(),
	}
	if b.KeepsStatements() {
		ini["max_prepared_statements"] = "0"
	}
	for _, s := range b.settings {
		name, value, _ := strings.Cut(s, "=")
		ini[name] = value
	}
	var text strings.Builder
	fmt.Fprintf(&text, "[databases]\n* = host=%s port=%s\n[pgbouncer]\n", b.Server.Hostname(), b.Server.Port())
	for _, name := range slices.Sorted(maps.Keys(ini)) {
		fmt.Fprintf(&text, "%s = %s\n", name, ini[name])
	}
	for name, text := range map[string]string{"ini": text.String(), "users": fmt.Sprintf("%q %q\n", b.Server.User.Username(), password)} {
		if err := os.WriteFile(b.path(name), []byte(text), 0o600); err != nil {
			b.t.Fatal(err)
		}
	}
}

// unprivileged is whom it runs as, since it does not run as root.
func (b *Bouncer) unprivileged() *syscall.SysProcAttr {
	if os.Geteuid() != 0 {
		return nil
	}
	u, err := user.Lookup("nobody")
	if err != nil {
		b.t.Fatal(err)
	}
	uid, err1 := strconv.Atoi(u.Uid)
	gid, err2 := strconv.Atoi(u.Gid)
	if err1 != nil || err2 != nil {
		b.t.Fatal(err1, err2)
	}
	for _, path := range []string{b.dir, b.path("ini"), b.path("users")} {
		if err := os.Chown(path, uid, gid); err != nil {
			b.t.Fatal(err)
		}
	}
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
}

// script runs PgBouncer until its own input ends, which is when the test closes
// it, or the test's process is gone.
const script = `"$0" -q "$1" <&- & pid=$!; exec >&-; read -r _; kill -TERM $pid; wait $pid`

// Start starts it again.
func (b *Bouncer) Start() {
	b.t.Helper()
	programs.Eventually(b.t, "PgBouncer starts again", nil, b.launch)
}

// launch starts it, and returns once it answers, or has ended.
func (b *Bouncer) launch() error {
	b.t.Helper()
	cmd := exec.Command("/bin/sh", "-c", script, b.program, b.path("ini"))
	cmd.Dir, cmd.SysProcAttr = "/", b.unprivileged()
	hold, err := cmd.StdinPipe()
	if err != nil {
		b.t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.started, b.hold = cmd, hold
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, out) // it says nothing: its log is a file
	}()
	err = programs.Wait(b.t.Context(), programs.Patience, nil, func() error {
		select {
		case <-ended:
			return nil
		default:
		}
		return b.Ping()
	})
	select {
	case <-ended:
		b.Stop()
		log, _ := os.ReadFile(b.path("log"))
		return fmt.Errorf("it has ended: %s", log[max(0, len(log)-500):])
	default:
		return err
	}
}

// Ping returns an error unless a new client reaches the server.
func (b *Bouncer) Ping() error {
	ctx, cancel := context.WithTimeout(b.t.Context(), 5*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, b.URL())
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return conn.Ping(ctx)
}

// Stop ends it at once, as SIGTERM does: its clients are cut off.
func (b *Bouncer) Stop() {
	if b.hold == nil {
		return
	}
	_ = b.hold.Close()
	_ = b.started.Wait() // it was ended by a signal
	b.hold = nil
}

// LeadTo makes it use another server, as an operator does: with RELOAD. Its clients stay
// connected. With pause, their statements wait meanwhile.
func (b *Bouncer) LeadTo(db string, pause bool) {
	b.t.Helper()
	server, err := url.Parse(db)
	if err != nil {
		b.t.Fatal(err)
	}
	b.Server = server
	b.write()
	console, err := pgconn.ParseConfig(b.URL())
	if err != nil {
		b.t.Fatal(err)
	}
	console.Database = "pgbouncer"
	conn, err := pgconn.ConnectConfig(b.t.Context(), console)
	if err != nil {
		b.t.Fatal(err)
	}
	defer conn.Close(b.t.Context())
	commands := []string{"RELOAD"}
	if pause {
		commands = []string{"PAUSE", "RELOAD", "RESUME"}
	}
	for _, command := range commands {
		if err := conn.Exec(b.t.Context(), command).Close(); err != nil {
			b.t.Fatalf("%s: %v", command, err)
		}
	}
}

// URL is the database's through PgBouncer, with parameters such as "a=b".
func (b *Bouncer) URL(parameters ...string) string {
	u := *b.Server
	u.Host = net.JoinHostPort("127.0.0.1", strconv.Itoa(b.port))
	u.RawQuery = strings.Join(append([]string{"sslmode=disable"}, parameters...), "&")
	return u.String()
}

// KeepsStatements reports whether this version can keep prepared statements for
// its clients (from 1.21 on; its changelog).
func (b *Bouncer) KeepsStatements() bool {
	b.t.Helper()
	out, err := exec.Command(b.program, "--version").Output()
	if err != nil {
		b.t.Fatal(err)
	}
	var major, minor int
	if _, err := fmt.Sscanf(string(out), "PgBouncer %d.%d", &major, &minor); err != nil {
		b.t.Fatalf("%s: %v", out, err)
	}
	return major > 1 || minor >= 21
}

func freePort(t testing.TB) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}
