package mysqlstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// eventually reports whether the condition comes true within a minute.
func eventually(condition func() bool) bool {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(120 * time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}

// putMany returns an INSERT of n messages with payloads of one size.
func putMany(n, size int) string {
	return fmt.Sprintf("INSERT INTO postrider_outbox (topic, payload) SELECT 't', REPEAT('x', %d) FROM postrider_key_lock, postrider_inbox_lock LIMIT %d", size, n)
}

// rowsPerPage is about how many messages of 1000 bytes fit into a page of InnoDB.
const rowsPerPage = 14

func (r *numberRig) pageRequests() int {
	var name, value string
	r.must(r.app.QueryRow("SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_read_requests'").Scan(&name, &value))
	n, err := strconv.Atoi(value)
	r.must(err)
	return n
}

func TestOldSnapshotIsNamedAndCostsPollsNothing(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		t.Parallel()
		const passed = 30_000
		dump, err := r.app.Conn(r.ctx)
		r.must(err)
		defer sqltx.Discard(dump)
		var id int
		r.must(dump.QueryRowContext(r.ctx, "SELECT connection_id()").Scan(&id))
		_, err = dump.ExecContext(r.ctx, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
		r.must(err)
		run, _ := r.session()
		open, _ := r.session()
		open(producerLevels[0], "BEGIN", put("late"))
		run(putMany(passed, 1000))
		r.must(r.catchUp(r.ctx)) // another relay has moved them
		run("DELETE FROM postrider_log_0", "ANALYZE TABLE postrider_outbox, postrider_log_0")

		s, err := Open(r.ctx, r.config)
		r.must(err)
		defer s.Close()
		s.engine.start()
		var pages int
		if !eventually(func() bool {
			before := r.pageRequests()
			run(put("x"))
			r.must(s.engine.Number(r.ctx))
			pages = r.pageRequests() - before
			run("DELETE FROM postrider_log_0 ORDER BY seq DESC LIMIT 1")
			return pages < passed/rowsPerPage/2
		}) {
			t.Error("numbering a message reads the deleted rows")
		}
		t.Logf("numbering a message took %d page requests", pages)
		if !eventually(func() bool {
			status, err := admin.New(s.Admin()).Status(r.ctx, admin.StatusOptions{})
			r.must(err)
			return slices.ContainsFunc(status.Found, func(f admin.Finding) bool {
				return !f.Bad && strings.Contains(f.Text, fmt.Sprintf("snapshot of connection %d of user root", id))
			})
		}) {
			t.Error("the status does not name the snapshot")
		}
		open("COMMIT", put("next"))
		r.must(s.engine.Number(r.ctx))
		r.equal(r.column("SELECT payload FROM postrider_log_0 ORDER BY seq"), "late", "next")
	})
}

// The server goes on with a statement whose client has left. A locked table stands for a slow list.
func TestSlowListHoldsNoNumberingLock(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		run(put("a"), "LOCK TABLES postrider_outbox WRITE")
		ctx, cancel := context.WithCancel(r.ctx)
		defer cancel()
		go func() { _, _, _ = r.numberBatch(ctx, numberingLockSQL) }()
		if !eventually(func() bool {
			return len(r.column("SELECT id FROM information_schema.processlist WHERE db = database() AND state LIKE 'Waiting for table%'")) > 0
		}) {
			t.Fatal("the list has not begun")
		}
		r.equal(r.column(numberingLockSQL), "0")
		cancel()
		r.equal(r.column(numberingLockSQL), "0")
		run("UNLOCK TABLES")
		r.equal(r.numbered(0), "a")
	})
}
