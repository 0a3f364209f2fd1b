package mysqlstore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

func TestNumberingKeepsEveryColumn(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		run(`INSERT INTO postrider_outbox (id, topic, message_key, type, payload, content_type, headers, not_before, expires, created_at)
			VALUES ('0123456789abcdef', 'orders', 'key ', 'made', X'00ff', 'a/b', '{"b": "1","a":"2"}',
			'1969-12-31 23:59:59.999999', '9999-12-31 23:59:59.999999', '1970-01-02 00:00:00.000001')`)
		r.moves(1, 1)
		r.moves(0, 1)
		r.equal(r.column("SELECT CONCAT_WS('|', id, topic, `key`, type, HEX(payload), content_type, headers, not_before, expires, created_at) FROM postrider_log_0"),
			`0123456789abcdef|orders|key |made|00FF|a/b|{"b": "1","a":"2"}|-1|253402300799999999|86400000001`)
	})
}

// The table's checks are dropped, because MariaDB lets each session turn them off.
func TestNoRowStopsTheNumbering(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		checks := r.column(`SELECT CONCAT(' DROP CONSTRAINT "', constraint_name, '"') FROM information_schema.table_constraints
			WHERE table_schema = DATABASE() AND table_name = 'postrider_outbox' AND constraint_type = 'CHECK'`)
		run("SET sql_mode = 'ALLOW_INVALID_DATES,ANSI_QUOTES'", "ALTER TABLE postrider_outbox"+strings.Join(checks, ","))
		rows := []string{"message_key = X'ff27005c', type = X'c3', headers = X'fe'", "message_key = REPEAT('k', 2000)", "id = 'short'", "id = REPEAT('i', 17)"}
		for _, date := range []string{"0000-00-00", "2030-00-00", "2030-02-31", "0000-01-01"} {
			rows = append(rows, fmt.Sprintf("not_before = '%s', expires = '%[1]s', created_at = '%[1]s'", date))
		}
		for i, row := range append(rows, "arrival = -9223372036854775807", "arrival = 9223372036854775807") {
			run("INSERT INTO postrider_outbox SET topic = 't', payload = '', " + row)
			r.moves(1, int64(i+1))
		}
		r.equal(r.column("SELECT not_before IS NULL AND expires IS NULL AND created_at > 0 FROM postrider_log_0 WHERE seq = 5"), "1")
	})
}

func TestNumberingCutsBatchesByBytes(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		run(put("small"))
		r.must(AllowLargePayloads(r.ctx, r.app))
		for _, size := range []int{batchBytes / 2, batchBytes / 2, batchBytes + 1, 1} {
			run(fmt.Sprintf("INSERT INTO postrider_outbox (topic, payload) VALUES ('t', REPEAT('x', %d))", size))
		}
		r.moves(3, 3)
		r.moves(1, 4)
		r.moves(1, 5)
	})
}

func TestNumberingRepairsItsCounters(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		var last int64
		for _, damage := range []string{"DELETE FROM postrider_counter", "UPDATE postrider_counter SET last_seq = 1",
			"UPDATE postrider_counter SET last_seq = -5", "UPDATE postrider_counter SET last_seq = 9223372036854775807"} {
			last += 2
			run(damage, put("a", "b"))
			r.moves(2, last)
			// Without new messages, by the same relay and by a new one.
			for _, r.sequencer = range []*sequencer{r.sequencer, r.another()} {
				run(damage)
				r.moves(0, last)
				r.equal(r.column("SELECT last_seq FROM postrider_counter"), fmt.Sprint(last))
			}
		}
		run("TRUNCATE postrider_log_0", put("c"), `INSERT INTO postrider_cursor (route, shard, token, owner, expires, started, pos, unsettled, topics)
			VALUES ('r', 0, 1, '', 0, 0, 100, '', ''), ('far', 0, 1, '', 0, 0, 9223372036854775807, '', ''), ('r', 7, 1, '', 0, 0, 900, '', '')`)
		r.moves(1, 101)
	})
}

func TestNumberingKeepsWhatItCannotCopy(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		run("CREATE UNIQUE INDEX foreign_rule ON postrider_log_0 (topic)", put("a", "b"))
		if _, _, err := r.pass(r.ctx); err == nil || !strings.Contains(err.Error(), "only 1 of 2 messages") {
			t.Fatalf("the pass returned %v, want an error with the counts", err)
		}
		run("DROP INDEX foreign_rule ON postrider_log_0")
		r.equal(r.numbered(0), "a", "b")
	})
}

func TestNumberingCatchesUpUnderEndlessTraffic(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		// The test plays another sequencer, which keeps the lock and never empties the table.
		run, _ := r.session()
		run(put("old"))
		holder, _ := r.session()
		holder("BEGIN", numberingLockSQL)
		ctx, cancel := context.WithTimeout(r.ctx, time.Minute)
		defer cancel()
		done := make(chan error, 1)
		go func() { done <- r.catchUp(ctx) }()
		for r.limit.Load() == 0 && len(done) == 0 { // until its first pass has ended
			run("DO 0")
		}
		if run(put("new")); len(done) > 0 {
			t.Fatalf("catchUp returned %v while the old message had no number", <-done)
		}
		run("DELETE FROM postrider_outbox WHERE payload = 'old'")
		r.must(<-done)
	})
}

// The server cannot purge moved rows while a snapshot may need them.
func TestNumberingBehindAnOldSnapshot(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		old, _ := r.session()
		old("START TRANSACTION WITH CONSISTENT SNAPSHOT", put("late"))
		run, _ := r.session()
		want := slices.Repeat([]string{"x"}, testsize.Pick(2*largestBatch, 100_000))
		run(put(want...))
		r.equal(r.numbered(0), want...)
		began := time.Now()
		r.moves(0, int64(len(want)))
		t.Logf("an idle pass over %d deleted rows took %v", len(want), time.Since(began))
		old("COMMIT", put("next"))
		r.equal(r.numbered(0), append(want, "late", "next")...)
	})
}

func TestNumberingNamesTheWrongBinlogFormat(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		r := newNumberRig(t, mysqltest.Server(t, f, "--log-bin=binlog", "--server-id=1", "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=0").Database(t), 1)
		run, _ := r.session()
		run(put("a"), "SET GLOBAL binlog_format = STATEMENT")
		if _, _, err := r.another().pass(r.ctx); err == nil || !strings.Contains(err.Error(), "set it to ROW") {
			t.Fatalf("the pass returned %v, want an error that names the remedy", err)
		}
		open, _ := r.session()
		open("BEGIN", put("open"))
		for i, format := range []string{"ROW", "MIXED"} {
			run("SET GLOBAL binlog_format = " + format)
			r.sequencer = r.another()
			r.moves(1, int64(i+1))
			run(put("a"))
		}
	})
}
