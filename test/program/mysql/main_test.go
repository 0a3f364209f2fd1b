// Package mysql_test runs the program postrider on MySQL and MariaDB.
package mysql_test

import (
	"database/sql"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// password must never be in an output.
const password = "s3cret"

// shop is a database, and the URL that commands get.
type shop struct {
	*testing.T
	root *mysql.Config
	db   *sql.DB // as root
	url  string
	env  []string
}

func open(t *testing.T, root *mysql.Config) shop {
	root.MultiStatements = true
	return shop{T: t, root: root, db: mysqltest.Open(t, root), url: mysqltest.URL(root)}
}

// at returns the shop with another URL, and with variables.
func (s shop) at(url string, env ...string) shop {
	s.url, s.env = url, env
	return s
}

// as returns the URL with a login.
func (s shop) as(login string) string {
	return "mysql://" + login + "@" + s.root.Addr + "/" + s.root.DBName
}

// member returns the shop for a new user who has only this role.
func (s shop) member(f mysqltest.Flavor, role string) shop {
	user := role + "_" + s.root.DBName[max(len(s.root.DBName)-16, 0):]
	s.exec("CREATE USER " + user + " IDENTIFIED BY '" + password + "'; GRANT postrider_" + role + " TO " + user)
	if f == mysqltest.MariaDB {
		s.exec("SET DEFAULT ROLE postrider_" + role + " FOR " + user)
	} else {
		s.exec("SET DEFAULT ROLE ALL TO " + user)
	}
	return s.at(s.as(user + ":" + password))
}

func (s shop) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s shop) exec(statements string) {
	s.Helper()
	_, err := s.db.Exec(statements)
	s.must(err)
}

func (s shop) file(text string) string {
	path := filepath.Join(s.TempDir(), "file")
	s.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (s shop) environment() []string {
	return programs.Environment(s, append([]string{"POSTRIDER_DB=" + s.url}, s.env...)...)
}

// run runs a command, checks its exit code and what it says, and returns its standard output.
func (s shop) run(code int, command string, says ...string) string {
	s.Helper()
	got, stdout, stderr := programs.Run(s, s.environment(), programs.Postrider, strings.Fields(command)...)
	if got != code {
		s.Fatalf("%s: exit code %d, want %d:\n%s%s", command, got, code, stdout, stderr)
	}
	s.check(stdout+stderr, says...)
	return stdout
}

func (s shop) check(said string, wanted ...string) {
	s.Helper()
	for _, text := range wanted {
		if !strings.Contains(said, text) {
			s.Errorf("%q is missing from:\n%s", text, said)
		}
	}
	for _, text := range []string{password, "[mysql]", "[redacted]"} {
		if strings.Contains(said, text) {
			s.Errorf("%q is in:\n%s", text, said)
		}
	}
}

func (s shop) start(command string) *programs.Process {
	p := programs.Start(s, append(s.environment(), programs.WithToken), programs.Postrider, strings.Fields(command)...)
	s.Cleanup(func() { s.check(p.Output.String()) })
	return p
}

// send enqueues a message, and returns its id.
func (s shop) send(key string) string {
	s.Helper()
	return strings.TrimSpace(s.run(0, "send --topic orders --key "+key+" --payload [4711]"))
}

// awaitPage waits until a page contains a text.
func (s shop) awaitPage(url, text string) {
	s.Helper()
	programs.Eventually(s, url, nil, func() error {
		response, err := programs.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return programs.Unless(response.StatusCode == http.StatusOK && strings.Contains(string(body), text), "no %q in %s", text, body)
	})
}

var advisedSQL = regexp.MustCompile(`(?m)(?:^ +|in SQL: )((?:SET|ALTER|GRANT|KILL|SELECT) .*)`)

// follow runs the statements that a command has advised.
func (s shop) follow(said string) {
	s.Helper()
	for _, advised := range advisedSQL.FindAllStringSubmatch(said, -1) {
		s.exec(advised[1])
	}
}
