package mysqlfailover

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
)

// newServer starts one that writes each commit to its files, and does not wait for the disk.
func newServer(t *testing.T, f mysqltest.Flavor) *mysqltest.OwnServer {
	return mysqltest.Server(t, f, "--log-bin=binlog", "--binlog-format=ROW", "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=1",
		"--innodb-flush-method=nosync", "--innodb-file-per-table=OFF", "--loose-debug-no-sync")
}

// loseFromNow copies the files of a running server. crash kills it, and starts it on the copy. So
// the server loses what came in between, as in a power cut with writes that were not flushed.
func loseFromNow(t *testing.T, s *mysqltest.OwnServer) (crash func()) {
	flushed := s.Dir() + ".flushed"
	must(t, syscall.Kill(s.Pid(), syscall.SIGSTOP))
	_, err := syscall.Wait4(s.Pid(), nil, syscall.WUNTRACED, nil)
	must(t, err)
	must(t, os.Remove(s.Dir()+"/socket")) // it cannot be copied
	must(t, os.CopyFS(flushed, os.DirFS(s.Dir())))
	must(t, syscall.Kill(s.Pid(), syscall.SIGCONT))
	return func() {
		s.Kill()
		must(t, os.RemoveAll(s.Dir()))
		must(t, os.Rename(flushed, s.Dir()))
		must(t, s.Start(t.Context()))
	}
}

// replication is asynchronous.
type replication struct {
	primary, replica database
	words            *strings.Replacer // from MySQL's to the server's
}

// replicate makes the replica read-only, and lets it follow what the primary does from now on.
func replicate(t *testing.T, f mysqltest.Flavor, primary, replica *mysqltest.OwnServer) replication {
	r := replication{connect(t, primary.Config()), connect(t, replica.Config()), strings.NewReplacer()}
	if f == mysqltest.MariaDB {
		r.words = strings.NewReplacer("REPLICATION SOURCE", "MASTER", "SOURCE", "MASTER", "BINARY LOG", "MASTER")
	}
	host, port, err := net.SplitHostPort(primary.Config().Addr)
	must(t, err)
	file, offset := r.position()
	r.primary.exec(`SET GLOBAL read_only = 0`)
	r.replica.exec(`SET GLOBAL read_only = 1`)
	r.replica.exec(fmt.Sprintf(r.words.Replace(`CHANGE REPLICATION SOURCE TO
		SOURCE_HOST = '%s', SOURCE_PORT = %s, SOURCE_USER = 'root', SOURCE_LOG_FILE = '%s', SOURCE_LOG_POS = %d`), host, port, file, offset))
	r.replica.exec(`START REPLICA`)
	return r
}

// position returns the end of the primary's binary log.
func (r replication) position() (file string, offset int) {
	t := r.primary.t
	rows, err := r.primary.db.QueryContext(t.Context(), r.words.Replace(`SHOW BINARY LOG STATUS`))
	must(t, err)
	defer rows.Close()
	columns, err := rows.Columns()
	must(t, err)
	rows.Next()
	must(t, rows.Scan([]any{&file, &offset, new(any), new(any), new(any)}[:len(columns)]...))
	return file, offset
}

func (r replication) catchUp() {
	file, offset := r.position()
	await(r.replica.t, "the replica catches up", func() bool {
		return r.replica.number(r.words.Replace(`SELECT SOURCE_POS_WAIT(?, ?, 1)`), file, offset) >= 0
	})
}

// lag keeps all later commits from the replica. If it stopped the thread that receives them, MySQL
// could wait a minute for the rest of a transaction.
func (r replication) lag() { r.replica.exec(`STOP REPLICA SQL_THREAD`) }

func (r replication) promote() {
	r.replica.exec(`STOP REPLICA`)
	r.replica.exec(`RESET REPLICA ALL`)
	r.replica.exec(`SET GLOBAL read_only = 0`)
}
