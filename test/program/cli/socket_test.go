package cli_test

import (
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// A URL may have the folder of PostgreSQL's socket where the host stands, as libpq has
// it, wherever a database is named.
func TestTheFolderOfASocketAsHost(t *testing.T) {
	at, err := url.Parse(pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "") // a socket's path is short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	l, err := net.Listen("unix", filepath.Join(dir, ".s.PGSQL.6543"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", at.Host)
			if err != nil {
				client.Close()
				continue
			}
			go func() { _, _ = io.Copy(server, client); server.Close() }()
			go func() { _, _ = io.Copy(client, server); client.Close() }()
		}
	}()
	db := "postgres://" + at.User.String() + "@" + url.QueryEscape(dir) + ":6543" + at.Path
	lower := strings.ReplaceAll(db, "%2F", "%2f") + "?application_name=shop"
	file := write(t, t.TempDir(), "url", db+"\n")
	settings := write(t, t.TempDir(), "p.yaml", "database: "+lower+"\n")
	for _, way := range []struct {
		args, env []string
	}{
		{args: []string{"up", "--db", db}},
		{args: []string{"up", "--db", at.String(), "--direct-database", db}},
		{args: []string{"up", "--db", at.String(), "--direct-database-file", file}},
		{args: []string{"status", "--db", lower}},
		{args: []string{"status", "--db-file", file}},
		{args: []string{"status", "--config", settings}},
		{args: []string{"status"}, env: []string{"POSTRIDER_DATABASE=" + db}},
		{args: []string{"status"}, env: []string{"POSTRIDER_DATABASE_FILE=" + file}},
	} {
		p := world{env: way.env}.run(t, append([]string{"migrate"}, way.args...)...)
		if p.wait() != 0 {
			t.Errorf("%v %v: exit code %d: %s", way.args, len(way.env), p.code, p.stderr.String())
		}
	}
}
