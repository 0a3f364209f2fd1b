package mysql_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
)

func TestADroppedTableIsNamed(t *testing.T) {
	t.Parallel()
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		s := open(t, mysqltest.Database(t, f))
		s.run(0, "migrate up --shards 1")
		s.exec("DROP TABLE postrider_outbox")
		for _, command := range []string{"doctor", "migrate up", "send --topic orders --payload 1"} {
			s.run(1, command, "table postrider_outbox is missing", "may be lost")
		}
	})
}

func TestFromAnInboxToUninstalling(t *testing.T) {
	t.Parallel()
	mysqltest.Either(t, func(t *testing.T, f mysqltest.Flavor) {
		s := open(t, mysqltest.Database(t, f))
		s.run(0, "migrate up --inbox-only")
		s.run(0, "migrate status", "inbox only")
		s.run(0, "migrate up")
		page, err := os.ReadFile("../../../docs/operate/mysql.md")
		s.must(err)
		query := regexp.MustCompile("(?s)## Uninstall.*?```sql\n(.*?);\n```").FindStringSubmatch(string(page))[1]
		var drop string
		s.must(s.db.QueryRow("WITH printed (line) AS (" + query + ") SELECT GROUP_CONCAT(line SEPARATOR '') FROM printed").Scan(&drop))
		s.exec(drop)
		s.run(1, "migrate status", "0001_")
	})
}
