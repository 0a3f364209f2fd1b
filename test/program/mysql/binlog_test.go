package mysql_test

import (
	"fmt"
	"math"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/test/internal/programs"
)

// binlogScript prints how many bytes the binlog grows for a message of 2,000 bytes, from its insert to its deletion.
const binlogScript = `
position() { mariadb -N -e 'SHOW MASTER STATUS' | cut -f2; }
postrider migrate up > /dev/null
before=$(position)
mariadb scratch -e "INSERT INTO postrider_outbox (topic, payload) SELECT 'orders', REPEAT('1', 2000) FROM seq_1_to_1000"
postrider relay --to stdout: --once --retention-sent 0s > /dev/null
echo "$(( ($(position) - before) / 1000 )) bytes a message"
`

// A message takes as much of the binlog as the manual states.
func TestTheDocumentedSizeOfTheBinlog(t *testing.T) {
	t.Parallel()
	server := mysqltest.Server(t, mysqltest.MariaDB, "--log-bin=binlog", "--binlog-format=ROW")
	for _, image := range []string{"FULL", "MINIMAL"} {
		s := open(t, server.Database(t))
		page, err := os.ReadFile("../../../docs/operate/mysql.md")
		s.must(err)
		found := regexp.MustCompile(`(\S+)\s+kB\s+with\s+.binlog_row_image=` + image).FindStringSubmatch(string(page))
		if found == nil {
			t.Fatalf("the manual has no size for %s", image)
		}
		host, port, err := net.SplitHostPort(s.root.Addr)
		s.must(err)
		script := `postrider() { "$0" "$@"; }` + "\n" +
			fmt.Sprintf(`mariadb() { command mariadb --no-defaults -h %s -P %s -u %s "$@"; }`, host, port, s.root.User) + "\n" +
			strings.Replace(binlogScript, "scratch", s.root.DBName, 1)

		s.exec("SET GLOBAL binlog_row_image = " + image)
		env := append(s.environment(), "MYSQL_PWD="+s.root.Passwd, "PATH="+os.Getenv("PATH"))
		code, stdout, stderr := programs.Run(t, env, "/bin/sh", "-ec", script, programs.Path(programs.Postrider))
		var bytes, documentedKB float64
		_, err = fmt.Sscan(found[1]+" "+stdout, &documentedKB, &bytes)
		if code != 0 || err != nil || math.Abs(bytes/1000-documentedKB) > 0.3 {
			t.Errorf("%s: exit code %d, want %s kB:\n%s%s", image, code, found[1], stdout, stderr)
		}
	}
}
