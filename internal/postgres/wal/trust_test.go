package wal_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/postgres/wal"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// confirmedPast is whether the slot's confirmed place is at or past another.
func (r *rig) confirmedPast(place string) bool {
	r.t.Helper()
	return r.text(`SELECT (confirmed_flush_lsn >= $1::text::pg_lsn)::text FROM pg_replication_slots`, place) == "true"
}

func (r *rig) walPosition() string {
	r.t.Helper()
	return r.text(`SELECT pg_current_wal_insert_lsn()::text`)
}

// The server may forget its log up to the first message without an outcome, and
// no farther: not past a later one that has its own, not because of keepalives or
// of what others write.
func TestConfirmedUpToTheFirstUnsettled(t *testing.T) {
	testsize.Slow(t)
	for _, by := range []string{"stream", "poll"} {
		t.Run("first told of by the "+by, func(t *testing.T) { confirmedUpToTheFirstUnsettled(t, by == "poll") })
	}
}

func confirmedUpToTheFirstUnsettled(t *testing.T, byPoll bool) {
	t.Parallel()
	r := newRig(t)
	_, c, _ := r.startFedConsumer(nil, func(d storage.Delivery) bool { return strings.HasPrefix(string(d.Message.Payload), "large") })
	defer r.keepsItsConnection()()
	goOn := func() {}
	if byPoll {
		_, goOn = r.stopSender()
	}
	// One that compresses well: its length in the stream and in the log differ.
	large := r.enqueue("large" + strings.Repeat("x", 1<<20))
	past := r.walPosition()
	if byPoll {
		c.awaitMessages(large)
		goOn()
	}
	var small []uuid.UUID
	for range 3 {
		small = append(small, r.enqueue("small"))
	}
	c.awaitMessages(append(small, large)...)
	r.exec(`CREATE TABLE other (n text)`)
	for end := time.Now().Add(time.Duration(testsize.Pick(4, 30)) * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		r.exec(`INSERT INTO other SELECT repeat('x', 1000) FROM generate_series(1, 100)`)
		if r.confirmedPast(past) {
			t.Fatal("the server may forget a message that has no outcome")
		}
	}
	c.release()
	r.eventually("confirm", func() error {
		c.awaitMessages(r.enqueue("after"))
		if !r.confirmedPast(past) {
			return fmt.Errorf("the slot stands at %s, before %s", r.text(`SELECT confirmed_flush_lsn::text FROM pg_replication_slots`), past)
		}
		return nil
	})
}

// With an outbox where nothing happens, the slot follows what others write.
func TestTheSlotFollowsOtherTables(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	s, _ := r.startStream(nil)
	r.awaitStreaming(s)
	r.startConsumer(s, 0, nil).awaitStreamed()
	r.exec(`CREATE TABLE other (n text)`)
	for range testsize.Pick(5, 50) { // of 10 MB
		r.exec(`INSERT INTO other SELECT repeat(md5(i::text), 30) FROM generate_series(1, 10000) AS i`)
	}
	end := r.walPosition()
	r.eventually("follow", func() error {
		if !r.confirmedPast(end) {
			return fmt.Errorf("%s bytes behind", r.text(`SELECT (pg_current_wal_lsn() - confirmed_flush_lsn)::text FROM pg_replication_slots`))
		}
		return nil
	})
	r.eventually("tell how little it keeps", func() error {
		if kept := s.Status().Retained; kept < 0 || kept > 1<<26 {
			return fmt.Errorf("%d bytes", kept)
		}
		return nil
	})
}

// A slot that is invalidated, or dropped, or whose publication was dropped, costs
// no message, and a new one is made.
func TestSpoiled(t *testing.T) {
	testsize.Slow(t)
	for name, spoil := range map[string]func(r *rig){
		"dropped": func(r *rig) {
			r.exec(`SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots`)
			r.exec(`SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots`)
		},
		"publication dropped": func(r *rig) {
			r.exec(`DROP PUBLICATION postrider`)
		},
		"publication dropped and made again": func(r *rig) {
			r.exec(`DROP PUBLICATION postrider`)
			r.enqueue("between")
			r.exec(`CREATE PUBLICATION postrider FOR TABLE postrider.log_0 WITH (publish = 'insert')`)
		},
		"log taken out of the publication": func(r *rig) {
			r.exec(`ALTER PUBLICATION postrider DROP TABLE postrider.log_0`)
		},
		"log taken out of the publication for a moment": func(r *rig) {
			r.exec(`ALTER PUBLICATION postrider DROP TABLE postrider.log_0`)
			r.enqueue("between")
			r.exec(`ALTER PUBLICATION postrider ADD TABLE postrider.log_0`)
		},
		"inserts not published": func(r *rig) {
			r.exec(`ALTER PUBLICATION postrider SET (publish = 'delete')`)
		},
		"rows filtered": func(r *rig) {
			r.exec(`ALTER PUBLICATION postrider SET TABLE postrider.log_0 WHERE (seq < 0)`)
		},
		"right withdrawn and given": func(r *rig) {
			r.exec(`ALTER ROLE replicator NOREPLICATION`)
			r.exec(`SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots`)
			r.enqueue("between")
			r.exec(`ALTER ROLE replicator REPLICATION`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.exec(`CREATE ROLE replicator LOGIN REPLICATION PASSWORD '` + parse(t, r.url).Password + `'`)
			s, c, _ := r.startFedConsumer(func(c *wal.Config) { c.Conn.User = "replicator" }, nil)
			spoil(r)
			var all []uuid.UUID
			for range 50 {
				all = append(all, r.enqueue("during"))
			}
			c.awaitMessages(all...)
			r.eventually("be lost", func() error {
				if st := s.Status(); st.Lost == 0 {
					return fmt.Errorf("%+v", st)
				}
				return nil
			})
			r.awaitStreaming(s)
			c.awaitStreamed()
		})
	}
}

// What the slot would keep beyond the server's limit costs the slot, also in the
// middle of streaming, and no message.
func TestInvalidated(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t, "max_slot_wal_keep_size=1MB", "max_wal_size=32MB", "wal_keep_size=0")
	s, c, _ := r.startFedConsumer(nil, func(d storage.Delivery) bool { return string(d.Message.Payload) == "held" })
	held := r.enqueue("held") // so that nothing after it is confirmed
	c.awaitMessages(held)
	for range 4 {
		r.exec(`SELECT pg_switch_wal()`)
		r.exec(`CHECKPOINT`)
	}
	r.eventually("be lost", func() error {
		if st := s.Status(); st.Lost == 0 {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
	during := r.enqueue("during")
	c.awaitMessages(held, during)
	c.release()
	r.awaitStreaming(s)
	c.awaitStreamed()
}

// A slot that would keep more than it may is given up before the disk is full,
// and made again later.
func TestGivenUp(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	s, c, _ := r.startFedConsumer(func(c *wal.Config) { c.MaxRetained = 20 << 20 }, func(d storage.Delivery) bool { return string(d.Message.Payload) == "held" })
	c.awaitMessages(r.enqueue("held"))
	r.exec(`CREATE TABLE other (n text)`)
	for range 4 {
		r.exec(`INSERT INTO other SELECT repeat(md5(i::text), 30) FROM generate_series(1, 10000) AS i`)
	}
	r.eventually("give the slot up", func() error {
		if st := s.Status(); st.GivenUp == 0 {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
	c.awaitMessages(r.enqueue("after"))
	r.awaitStreaming(s)
	c.awaitStreamed()
	r.eventually("keep less", func() error {
		if kept := s.Status().Retained; kept > 20<<20 {
			return fmt.Errorf("%d bytes", kept)
		}
		return nil
	})
}

// stopSender stops the server's process that streams, until goOn.
func (r *rig) stopSender() (pid int, goOn func()) {
	r.t.Helper()
	if err := r.pool.QueryRow(r.t.Context(), `SELECT active_pid FROM pg_replication_slots`).Scan(&pid); err != nil {
		r.t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		r.t.Fatal(err)
	}
	goOn = func() { _ = syscall.Kill(pid, syscall.SIGCONT) } // it may be gone
	r.t.Cleanup(goOn)
	return pid, goOn
}

// keepsItsConnection returns a function that checks that the same process of the server still streams.
// Status.Begun cannot tell: it also counts the end of each delay.
func (r *rig) keepsItsConnection() (check func()) {
	const sender = `SELECT coalesce(active_pid, 0)::text FROM pg_replication_slots`
	before := r.text(sender)
	return func() {
		r.t.Helper()
		if now := r.text(sender); now != before {
			r.t.Errorf("process %s streams instead of %s", now, before)
		}
	}
}

// A server's process that hangs is noticed, and polls go on; when it goes on, so
// does the stream, by the same connection. An idle stream is left alone.
func TestHangingServerProcess(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	s, c, _ := r.startFedConsumer(nil, nil)
	defer r.keepsItsConnection()()
	time.Sleep(time.Duration(testsize.Pick(0, 300)) * time.Second)
	// On a busy machine the stream can rightly fall behind for a moment. Then the time counts anew.
	r.eventually("stream without a break while nothing happens", func() error {
		if st := s.Status(); st.State != wal.Streaming || time.Since(st.Since) < 15*time.Second {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
	pid, goOn := r.stopSender()
	c.awaitMessages(r.enqueue("stopped"))
	r.awaitState(s, wal.Behind, "")
	two, stop := r.startStream(nil)
	r.awaitState(two, wal.Standby, fmt.Sprintf("process %d", pid))
	stop()
	goOn()
	r.awaitStreaming(s)
	c.awaitStreamed()
}

// mutedWriter passes on what is written to it until it is told not to.
type mutedWriter struct {
	io.Writer
	muted *atomic.Bool
}

func (m mutedWriter) Write(p []byte) (int, error) {
	if m.muted.Load() {
		return len(p), nil
	}
	return m.Writer.Write(p)
}

// The server has ended the connection, and nothing came of it here: that is said, and
// not that the address is wrong.
func TestEndedWithoutAWord(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	var silent atomic.Bool
	s, c, _ := r.startFedConsumer(func(config *wal.Config) {
		dial := config.Conn.DialFunc
		config.Conn.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			server, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			near, far := net.Pipe()
			go func() { // ends with near
				_, _ = io.Copy(server, far)
				_ = server.Close()
			}()
			go func() { _, _ = io.Copy(mutedWriter{far, &silent}, server) }() // ends with server
			return near, nil
		}
	}, nil)
	silent.Store(true)
	r.exec(`SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots`)
	r.awaitState(s, wal.Waiting, "the server ended the replication connection")
	c.awaitMessages(r.enqueue("polled"))
}

// Nothing that takes long here keeps the server waiting for a report.
func TestSlowConsumerLosesNoConnection(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	r := newRig(t)
	_, c, _ := r.startFedConsumer(nil, nil)
	defer r.keepsItsConnection()()
	c.mu.Lock() // so it takes nothing more
	var all []uuid.UUID
	for range 5 {
		all = append(all, r.enqueue("waits"))
	}
	time.Sleep(time.Duration(testsize.Pick(12, 40)) * time.Second)
	c.mu.Unlock()
	c.awaitMessages(all...)
}

// A stop and a start with nothing between sends nothing again.
func TestIdleRestart(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	_, c, stop := r.startFedConsumer(nil, nil)
	var all []uuid.UUID
	for range 20 {
		all = append(all, r.enqueue("once"))
	}
	c.awaitMessages(all...)
	c.stop()
	stop()
	s, _ := r.startStream(nil)
	r.awaitStreaming(s)
	again := r.startConsumer(s, 0, nil)
	again.awaitStreamed()
	for _, id := range all {
		if again.got[id] > 0 {
			t.Errorf("message %s came again", id)
		}
	}
}

// While nobody runs, nothing of what is written is lost.
func TestWrittenWhileNobodyRan(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	s, stop := r.startStream(nil)
	r.awaitStreaming(s)
	stop()
	var all []uuid.UUID
	for range 100 {
		all = append(all, r.enqueue("meanwhile"))
	}
	s, _ = r.startStream(nil)
	c := r.startConsumer(s, 0, nil)
	c.awaitMessages(all...)
	r.awaitStreaming(s)
	c.awaitStreamed()
	c.awaitMessages(all...)
}

// Columns are found by their names: one that is added, or that takes another
// place, changes nothing.
func TestAnotherColumn(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	_, c, _ := r.startFedConsumer(nil, nil)
	defer r.keepsItsConnection()()
	r.exec(`ALTER TABLE postrider.log_0 ADD COLUMN note text DEFAULT 'n'`)
	c.awaitStreamed()
	r.exec(`ALTER TABLE postrider.log_0 DROP COLUMN note`)
	c.awaitStreamed()
}

// A large transaction takes bounded room: what does not fit is read by polling.
// Savepoints that were rolled back are not in it.
func TestLargeTransaction(t *testing.T) {
	t.Parallel()
	r := newRig(t, "logical_decoding_work_mem=64kB")
	_, c, _ := r.startFedConsumer(nil, nil)
	n := testsize.Pick(10_000, 1_000_000)
	r.exec(`DO $$ BEGIN
		FOR i IN 1..10 LOOP
			BEGIN
				INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 't', 'no' FROM generate_series(1, 100);
				RAISE 'no';
			EXCEPTION WHEN raise_exception THEN NULL;
			END;
		END LOOP;
	END $$`)
	r.exec(`INSERT INTO postrider.log_0 (id, topic, payload) SELECT gen_random_uuid(), 't', convert_to(i::text, 'UTF8') FROM generate_series(1, $1::int) AS i`, n)
	r.eventually("come", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.order) < n {
			return fmt.Errorf("%d of %d", len(c.order), n)
		}
		return nil
	})
	c.awaitStreamed()
	c.mu.Lock()
	defer c.mu.Unlock()
	next := 1
	for _, payload := range c.order {
		if payload == fmt.Sprint(next) {
			next++
		} else if payload != "probe" {
			t.Fatalf("%q came instead of %d", payload, next)
		}
	}
	for id, times := range c.got {
		if times > 1 {
			t.Fatalf("message %s came %d times", id, times)
		}
	}
}
