package mysqlstore

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

var producerLevels = []string{"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"}

// The server's plan depends on the size of the batch and on its statistics. No plan may touch the
// uncommitted rows before, inside and after the batch.
func TestNumberingWaitsForNoProducer(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		run, _ := r.session()
		open, _ := r.session()
		var want []string
		for _, level := range producerLevels {
			for _, size := range []int{1, 2, 20, 70, 700} {
				run("ANALYZE TABLE postrider_outbox")
				open(level, "BEGIN", put("late"))
				for range 2 {
					batch := slices.Repeat([]string{"x"}, size)
					run(put(batch...))
					open(put("late"))
					want = append(want, batch...)
				}
				r.equal(r.numbered(0), want...)
				open("COMMIT")
				want = append(want, "late", "late", "late")
			}
		}
		r.equal(r.numbered(0), want...)
	})
}

func TestOpenTransactionDelaysNoNumber(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		t.Parallel()
		run, _ := r.session()
		open, _ := r.session()
		open("START TRANSACTION WITH CONSISTENT SNAPSHOT", put("late"))
		var want []string
		pace := time.Tick(200 * time.Millisecond)
		for end := time.Now().Add(time.Duration(testsize.Pick(0, 10)) * time.Minute); len(want) < 5 || time.Now().Before(end); <-pace {
			run(put("x"))
			want = append(want, "x")
			r.moves(1, int64(len(want)))
		}
		open("COMMIT")
		r.equal(r.numbered(0), append(want, "late")...)
	})
}

func TestNumberingPassesPreparedTransactions(t *testing.T) {
	onEachServer(t, func(t *testing.T, r *numberRig) {
		xid := func(name string) string { return fmt.Sprintf("'%s', '%s'", r.config.DBName, name) }
		for _, name := range []string{"kept", "undone"} {
			xa, disconnect := r.session()
			xa("XA START "+xid(name), put(name), "XA END "+xid(name), "XA PREPARE "+xid(name))
			r.must(disconnect())
		}
		run, _ := r.session()
		run(put("plain"))
		r.moves(1, 1)
		for _, end := range []string{"XA COMMIT " + xid("kept"), "XA ROLLBACK " + xid("undone")} {
			// Another session can end the transaction once the server has noticed the disconnect.
			for deadline := time.Now().Add(time.Minute); ; {
				if _, err := r.app.Exec(end); err == nil || time.Now().After(deadline) {
					r.must(err)
					break
				}
			}
		}
		r.equal(r.numbered(0), "plain", "kept")
	})
}

// At REPEATABLE READ, MySQL turns the lock of the undone row into a lock of the gap. That stops
// other producers, as the guarantees say. It must not stop the sequencer.
func TestNumberingAfterRollbackToSavepoint(t *testing.T) {
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		config := mysqltest.Database(t, f)
		config.Params = map[string]string{"innodb_lock_wait_timeout": "1"}
		r := newNumberRig(t, config, 1)
		run, _ := r.session()
		open, _ := r.session()
		var want []string
		for _, level := range producerLevels {
			run(put("before"))
			open(level, "BEGIN", put("kept"), "SAVEPOINT s", put("undone"))
			run(put("after"))
			open(put("undone"), "ROLLBACK TO s")
			want = append(want, "before", "after")
			blocks := f != mysqltest.MariaDB && strings.Contains(level, "REPEATABLE")
			if _, err := r.app.Exec(put("other")); hasCode(err, codeLockTimeout) != blocks {
				t.Errorf("after %s, another producer got the error %v; want a lock time-out: %v", level, err, blocks)
			} else if !blocks {
				want = append(want, "other")
			}
			r.equal(r.numbered(0), want...)
			open("COMMIT")
			want = append(want, "kept")
		}
		r.equal(r.numbered(0), want...)
	})
}

func TestNumberingBySeveralRelaysKeepsTheOrder(t *testing.T) {
	const shards, producers = 3, 6
	mysqltest.Each(t, func(t *testing.T, f mysqltest.Flavor) {
		config := mysqltest.Database(t, f)
		config.Params = map[string]string{"auto_increment_increment": "3"}
		r := newNumberRig(t, config, shards)
		var producing, numbering errgroup.Group
		var produced atomic.Bool
		for _, n := range []*sequencer{r.sequencer, r.sequencer, r.another()} {
			numbering.Go(func() (err error) {
				for err == nil && !produced.Load() {
					_, _, err = n.pass(r.ctx)
				}
				return err
			})
		}
		numbering.Go(func() (err error) {
			for err == nil && !produced.Load() {
				err = r.survey(r.ctx)
			}
			return err
		})
		committed := make([][]string, producers)
		for p := range producers {
			producing.Go(func() (err error) {
				committed[p], err = r.produce(fmt.Sprint(p), []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead}[p%2])
				return err
			})
		}
		err := producing.Wait()
		produced.Store(true)
		r.must(numbering.Wait())
		r.must(err)
		for p, want := range committed {
			key := fmt.Sprint(p)
			r.equal(slices.DeleteFunc(r.numbered(stored.Shard(key, shards)), func(payload string) bool { return !strings.HasPrefix(payload, key) }), want...)
		}
	})
}

// produce enqueues messages of one key, and rolls every tenth back. Each payload begins with the key.
func (r *numberRig) produce(key string, level sql.IsolationLevel) (committed []string, err error) {
	for i := range testsize.Pick(100, 10_000) {
		tx, err := r.app.BeginTx(r.ctx, &sql.TxOptions{Isolation: level})
		if err != nil {
			return nil, err
		}
		payload := fmt.Sprint(key, "-", i)
		if _, err := tx.Exec("INSERT INTO postrider_outbox (topic, message_key, payload) VALUES ('t', ?, ?)", key, payload); err != nil {
			return nil, err
		}
		end := tx.Rollback
		if i%10 != 9 {
			end, committed = tx.Commit, append(committed, payload)
		}
		if err := end(); err != nil {
			return nil, err
		}
	}
	return committed, nil
}
