package mysql_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/programs"
)

const relayCommand = "relay --route shop --to stdout: --http off"

// It runs alone, because other tests change privileges on the same server. See mysqltest.LockRoles.
func TestEachRoleRunsItsCommands(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		s, billing := open(t, mysqltest.Database(t, f)), open(t, mysqltest.Database(t, f))
		s.run(2, "status", "the outbox tables are missing", "migrate up")
		s.exec(s.run(0, "migrate print --shards 2"))
		s.exec(s.run(0, "migrate print --shards 2 --roles"))
		s.member(f, "owner").run(0, "migrate up --large-payloads", "64 MiB")
		billing.run(0, "migrate up --inbox-only", "applied inbox")
		writer, relay, viewer, operator := s.member(f, "writer"), s.member(f, "relay"), s.member(f, "viewer"), s.member(f, "operator")

		handled, lost := writer.send("anna"), writer.send("ben")
		viewer.run(1, "send --topic orders --payload 1", "postrider_writer", "mysql.md")
		billing.exec("INSERT INTO postrider_inbox (consumer, id) VALUES ('billing', x'" + strings.ReplaceAll(handled, "-", "") + "')")
		settings := " --config " + s.file(fmt.Sprintf("routes: [{name: shop, topics: [orders], to: 'stdout:', consumers: [{name: billing, inbox: %q}]}]", billing.url))
		running := relay.start("relay --http 127.0.0.1:0 --limits-connections 2" + settings)
		running.Said(handled)
		running.Said(lost)
		site := "http://" + running.Said(" http=")
		s.awaitPage(site+"/readyz", "")
		s.awaitPage(site+"/metrics", "postrider_stored")
		s.awaitPage(site+"/dashboard/api/v1/messages?state=sent", lost)
		relay.run(0, "doctor"+settings, "has all privileges", "1 relay running")
		viewer.run(0, "migrate status", "relay")
		viewer.run(0, "status --check", "shop")
		viewer.run(0, "show "+handled+settings, "handled by billing at 2")
		viewer.run(1, "pause shop", "denied", "postrider_operator")

		tail := viewer.start("tail --since 1h --key anna")
		tail.Said(handled)
		operator.run(0, "verify --consumer billing --grace 1s --replay --yes --inbox "+billing.url, lost, "1 missing")
		programs.Eventually(t, "the replay", nil, func() error {
			return programs.Unless(strings.Count(running.Output.String(), lost) > 1, "it was sent once")
		})
		tail.Said(writer.send("anna"))
		running.Stop()
		tail.Kill()

		unsent := writer.send("anna")
		operator.run(0, "erase --key anna --yes", "erased 3 messages", "binlog")
		operator.run(0, "show "+unsent, "erased")
		operator.run(2, "adopt --table events", "only on PostgreSQL")
	})
}

func TestTheStartOfTheManual(t *testing.T) {
	t.Parallel()
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		s := open(t, mysqltest.Database(t, f))
		page, err := os.ReadFile("../../../docs/operate/mysql.md")
		s.must(err)
		blocks := regexp.MustCompile("(?s)```sh\nexport .*?\n(.*?)```.*?```sql\n(.*?)```").FindStringSubmatch(string(page))
		code, stdout, stderr := programs.Run(t, s.environment(), "/bin/sh", "-ec", `postrider() { "$0" "$@"; }; `+blocks[1], programs.Path(programs.Postrider))
		s.check(fmt.Sprint(stdout, stderr, "exit ", code), `"key":"4711"`, "exit 0")
		s.exec(blocks[2])
		s.run(0, "relay --to stdout: --once", `"key":"4711"`)
	})
}

func TestWrongSettings(t *testing.T) {
	t.Parallel()
	s := shop{T: t, url: "mariadb://shop:" + password + "@127.0.0.1:1/shop"}
	for _, flag := range []string{"--source wal", "--wal-slot a", "--schema other", "--direct-database " + s.url} {
		s.run(2, relayCommand+" "+flag, "only with PostgreSQL")
	}
	s.at("").run(2, "status --config "+s.file("databases: {a: '"+s.url+"'}"), "a fleet works only with PostgreSQL")
	s.at("shop:"+password+"@tcp(127.0.0.1:1)/").run(2, "status", "names no database", "mysql://user@host:3306/name")
	s.at("").run(2, relayCommand, "postgres://user@host:5432/name, mysql://user@host:3306/name")
}
