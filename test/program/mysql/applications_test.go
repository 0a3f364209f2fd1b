package mysql_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// The suggested commands repeat --db, but not its password.
func TestURLsOfApplications(t *testing.T) {
	t.Parallel()
	s := open(t, mysqltest.Database(t, mysqltest.MariaDB))
	s.run(0, "migrate up --shards 1")
	name := s.root.DBName
	s.exec("CREATE USER " + name + " IDENTIFIED BY '" + password + "'; GRANT SELECT ON " + name + ".* TO " + name)
	for _, form := range []string{
		"%s@tcp(%s)/%s?parseTime=true",
		"trilogy://%s@%s/%s?serverVersion=8.0&schema=public",
		"jdbc:aws-wrapper:mysql://%s@%s/%s?prepStmtCacheSize=250&wrapperPlugins=failover",
	} {
		s.at("").run(0, "status --db "+fmt.Sprintf(form, name+":"+password, s.root.Addr, name), ":PASSWORD@")
	}
}

func aFrozenConsumerIsNamed(s shop) {
	frozen, err := s.db.BeginTx(s.Context(), nil)
	s.must(err)
	duplicate, err := s.db.BeginTx(s.Context(), nil)
	s.must(err)
	_, err = duplicate.Exec("SET innodb_lock_wait_timeout = 3600")
	s.must(err)
	var connection int
	s.must(frozen.QueryRow("SELECT connection_id()").Scan(&connection))
	id, done := uuid.New(), make(chan error, 1)
	_, err = mysqlstore.Inbox{}.Record(s.Context(), frozen, "billing", id)
	s.must(err)
	go func() {
		_, err := mysqlstore.Inbox{}.Record(s.Context(), duplicate, "billing", id)
		done <- err
	}()
	var said string
	programs.Eventually(s, "status names the session", nil, func() error {
		said = s.run(0, "status")
		return programs.Unless(strings.Contains(said, fmt.Sprintf("The message is locked by connection %d of", connection)), "%s", said)
	})
	s.follow(said)
	s.must(<-done)
	s.must(duplicate.Commit())
}

// railsScript dumps schema.rb from one database, and loads it into another.
const railsScript = `
ActiveRecord::Base.establish_connection(ENV["FROM"])
schema = ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, StringIO.new).string
puts schema
ActiveRecord::Base.establish_connection(ENV["TO"])
eval schema`

// Ruby runs only in the whole matrix, because installing it takes long.
func TestRailsLoadsItsSchema(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/operate/mysql.md")
	exclusion := regexp.MustCompile("ActiveRecord::SchemaDumper[^`\n]+").Find(page)
	if exclusion == nil {
		t.Fatal("the manual has no line for Rails: ", err)
	}
	if testsize.Wide() {
		mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) { railsLoadsItsSchema(t, f, string(exclusion)) })
	}
}

func railsLoadsItsSchema(t *testing.T, f mysqltest.Flavor, exclusion string) {
	s := open(t, mysqltest.Database(t, f))
	ruby, err := installer.Debian(t.Context(), func() string {
		if exec.CommandContext(t.Context(), "ruby", "-ractive_record", "-rmysql2", "-e", "").Run() != nil {
			return ""
		}
		return "ruby"
	}, "ruby", "ruby-activerecord", "ruby-mysql2")
	s.must(err)
	s.run(0, "migrate up --shards 1")
	s.exec("CREATE TABLE orders (id BIGINT PRIMARY KEY)")
	dumpAndLoad := func(initializer string) (shop, string, error) {
		to := open(t, mysqltest.Database(t, f))
		command := exec.CommandContext(t.Context(), ruby, "-ractive_record", "-e", initializer+railsScript)
		command.Env = append(os.Environ(), "FROM="+strings.Replace(s.url, "mysql", "mysql2", 1), "TO="+strings.Replace(to.url, "mysql", "mysql2", 1))
		out, err := command.CombinedOutput()
		return to, string(out), err
	}
	if _, out, err := dumpAndLoad(""); !strings.Contains(out, "postrider_outbox") {
		t.Fatalf("the line is not needed: %v\n%s", err, out)
	}
	to, out, err := dumpAndLoad(exclusion)
	if err != nil || strings.Contains(out, `"postrider_`) {
		t.Fatalf("%v\n%s", err, out)
	}
	to.exec("INSERT INTO orders VALUES (1)")
	to.run(0, "migrate up --shards 1")
	to.send("anna")
}
