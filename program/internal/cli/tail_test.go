package cli

import (
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/tail"
)

// tailing starts tail, and returns when it waits for messages. gate is called before each line.
func tailing(t *testing.T, gate func(), args ...string) (out, said *screen) {
	t.Helper()
	out, said = &screen{}, &screen{}
	write := writerFunc(func(line []byte) (int, error) {
		if gate != nil {
			gate()
		}
		return out.Write(line)
	})
	start(t, &process{Stdout: write, Stderr: said}, append([]string{"tail"}, args...)...)
	said.waitFor(t, "waiting for messages")
	return out, said
}

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(text []byte) (int, error) { return w(text) }

// freezer returns a gate that stops the first line. frozen waits for that, and thaw lets it go.
func freezer(t *testing.T) (gate, frozen, thaw func()) {
	stopped, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	thawed, thaw := context.WithCancel(t.Context())
	return func() { stop(); <-thawed.Done() }, func() { <-stopped.Done() }, thaw
}

// topicsIn returns the topics of tail's lines.
func topicsIn(out *screen) string {
	var all []string
	for line := range strings.Lines(out.String()) {
		all = append(all, strings.Fields(line)[2])
	}
	return strings.Join(all, " ")
}

func enqueueSQL(topic string) string {
	return `SELECT postrider.enqueue(topic => '` + topic + `', key => 'k', payload => '1')`
}

func TestTailShowsNewMessagesThatFit(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		if code, _, said := postrider("", "tail", "--db", db); code != advice.ExitUsage || !strings.Contains(said, "postrider migrate up") {
			t.Errorf("without tables: exit %d: %s", code, said)
		}
		must(t, "", "migrate", "up", "--db", db, "--shards", "2")
		send := func(lines string) {
			must(t, lines, "send", "--db", db, "--lines", "-", "--key", "k", "--type", "t", "--content-type", "text/plain")
		}
		send(`{"topic":"a.old","payload":1}`)
		all, _ := tailing(t, nil, "--db", db)
		some, _ := tailing(t, nil, "--db", db, "--topic", "x,a.*", "--topic", "y", "--key", "k", "--type", "t")
		send(`{"topic":"b","payload_base64":"/wA="} {"topic":"a.key","key":"\u001b[2J","payload_text":"a\nb\u202e"} {"topic":"a.type","type":"u","payload":1}
			{"topic":"a.last","payload":{"n":1},"headers":{"h":"v"},"not_before":"2100-01-02T03:04:05Z"}`)
		for _, want := range []string{"  b  k  t  (2 bytes, text/plain)\n", `  a.key  \x1b[2J  t  `, `  a.last  k  t  {"n":1}` + "\n"} {
			all.waitFor(t, want)
		}
		if some.waitFor(t, "a.last"); topicsIn(some) != "a.last" || strings.Count(all.String(), "\n") != 4 || strings.ContainsAny(all.String(), "\x1b\u202e") {
			t.Errorf("all:\n%ssome:\n%s", all, some)
		}

		lines := must(t, "", "tail", "--db", db, "--since", "1h", "--json", "--limit", "5")
		second := "sqlite:" + filepath.Join(t.TempDir(), "second.db")
		must(t, "", "migrate", "up", "--db", second, "--shards", "1")
		must(t, lines, "send", "--db", second, "--lines", "-")
		timeless := regexp.MustCompile(`"created_at":"[^"]*"`)
		again := must(t, "", "tail", "--db", second, "--since", "1h", "--json", "--limit", "5")
		if timeless.ReplaceAllString(again, "") != timeless.ReplaceAllString(lines, "") || !strings.Contains(lines, "a.old") || !strings.Contains(lines, `"not_before":"2100-`) {
			t.Errorf("%sbecame\n%s", lines, again)
		}

		var said screen
		closed := writerFunc(func([]byte) (int, error) { return 0, &os.PathError{Op: "write", Err: syscall.EPIPE} })
		if code := run(&process{Stdout: closed, Stderr: &said}, []string{"tail", "--db", db, "--since", "1h"}); code != 0 || strings.Contains(said.String(), "broken pipe") {
			t.Errorf("on a closed pipe: exit %d: %s", code, &said)
		}
	})
}

func TestTailShowsLateCommitsAsAViewer(t *testing.T) {
	db, as := withRoles(t)
	conn, before, during, undone := connect(t, db), connect(t, db), connect(t, db), connect(t, db)
	exec(t, before, "BEGIN; "+enqueueSQL("before"))
	exec(t, conn, enqueueSQL("old"))
	out, said := tailing(t, nil, "--db", as("viewer")+"&default_transaction_read_only=on")
	exec(t, undone, "BEGIN; "+enqueueSQL("undone")+"; ROLLBACK")
	exec(t, during, "BEGIN; SAVEPOINT s; "+enqueueSQL("during"))
	for _, topic := range []string{"one", "two", "three"} { // each takes a round
		exec(t, conn, enqueueSQL(topic))
		out.waitFor(t, topic)
	}
	exec(t, during, "COMMIT")
	out.waitFor(t, "during")
	exec(t, before, "COMMIT")
	if out.waitFor(t, "before"); topicsIn(out) != "one two three during before" || strings.Contains(said.String(), "retention") {
		t.Errorf("%s%s", out, said)
	}
	var routes int
	if err := conn.QueryRow(t.Context(), `SELECT count(*) FROM postrider.cursor`).Scan(&routes); err != nil || routes != 0 {
		t.Errorf("%d routes, %v", routes, err)
	}
}

// No later transaction has ended here, so the open one has an id above the snapshot's xmax.
func TestTailHorizonIncludesTheNewestTransaction(t *testing.T) {
	db := pgtest.Database(t)
	must(t, "", "migrate", "up", "--db", db, "--shards", "1")
	c, err := config.Load(config.Input{Flags: map[string]string{"database": db}, ReadFile: withoutSettingsFile})
	if err != nil {
		t.Fatal(err)
	}
	source, err := databases.Open(t.Context(), c, database.Opening{})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	conn := connect(t, db)
	exec(t, conn, "BEGIN; "+enqueueSQL("open"))
	var xid int64
	if err := conn.QueryRow(t.Context(), `SELECT pg_current_xact_id()::text::int8`).Scan(&xid); err != nil {
		t.Fatal(err)
	}
	var v tail.View
	err = source.Read(t.Context(), func(r tail.Reader) (err error) { v, err = r.Look(t.Context(), 1); return err })
	if err != nil && !errors.Is(err, pgtx.ErrEnded) || err == nil && (v.Tails[0] != 1 || v.Oldest > xid || v.Horizon <= xid) {
		t.Errorf("transaction %d is open: %+v, %v", xid, v, err)
	}
}

func TestTailHoldsNothingForAFrozenReaderAndReportsRetention(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		must(t, "", "migrate", "up", "--db", db, "--shards", "1")
		send := func(topic string) { must(t, "", "send", "--db", db, "--topic", topic, "--payload", "1") }
		gate, frozen, thaw := freezer(t)
		out, said := tailing(t, gate, "--db", db)
		send("first")
		frozen()
		send("deleted")
		send("deleted")
		if file, is := strings.CutPrefix(db, "sqlite:"); is {
			execSQLite(t, db, `DELETE FROM postrider_log_0; PRAGMA wal_checkpoint(TRUNCATE)`)
			if info, err := os.Stat(file + "-wal"); err != nil || info.Size() > 0 {
				t.Errorf("a reader holds the checkpoint back: %v", err)
			}
		} else {
			conn := connect(t, db)
			var open int
			err := conn.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'postrider' AND state LIKE 'idle in%'`).Scan(&open)
			if err != nil || open != 0 {
				t.Errorf("%d open transactions, %v", open, err)
			}
			exec(t, conn, `DELETE FROM postrider.log_0; INSERT INTO postrider.retention (shard, low, done) VALUES (0, 3, 3)`)
		}
		send("last")
		thaw()
		said.waitFor(t, "up to 2 messages cannot be shown: retention")
		if out.waitFor(t, "last"); topicsIn(out) != "first last" {
			t.Error(out)
		}
	})
}

// After a failover or a restore, other messages have the numbers of those that were lost.
func TestTailFollowsAReplacedDatabase(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		must(t, "", "migrate", "up", "--db", db, "--shards", "1")
		send := func(db, topic string) { must(t, "", "send", "--db", db, "--topic", topic, "--payload", "1") }
		send(db, "old")
		backup := filepath.Join(t.TempDir(), "backup.db")
		file, isFile := strings.CutPrefix(db, "sqlite:")
		if isFile {
			execSQLite(t, db, `VACUUM INTO '`+backup+`'`)
		}
		gate, frozen, thaw := freezer(t)
		out, said := tailing(t, gate, "--db", db)
		send(db, "lost")
		frozen()
		if isFile {
			send("sqlite:"+backup, "reused")
			send("sqlite:"+backup, "new")
			if err := errors.Join(os.Remove(file+"-wal"), os.Remove(file+"-shm"), os.Rename(backup, file)); err != nil {
				t.Fatal(err)
			}
		} else {
			conn := connect(t, db)
			exec(t, conn, `DELETE FROM postrider.log_0 WHERE seq = 2; ALTER SEQUENCE postrider.log_0_seq RESTART 2`)
			send(db, "reused")
			send(db, "new")
			exec(t, conn, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'postrider'`)
		}
		thaw()
		said.waitFor(t, "failed over")
		if out.waitFor(t, "new"); topicsIn(out) != "lost reused new" {
			t.Error(out)
		}
	})
}

// randomTable is one message table in memory, in which calls fail at random.
type randomTable struct {
	*rand.Rand
	view    tail.View
	rows    map[int64]tail.Head
	open    map[int64]int64 // numbers by the id of their transaction
	want    []string
	steps   int
	waiting int // the gaps of the last round
}

// step lets some transactions begin, commit or roll back.
func (m *randomTable) step() error {
	for range min(m.steps, 30) {
		m.steps--
		m.view.Tails[0]++
		m.open[m.view.Horizon] = m.view.Tails[0]
		m.view.Horizon++
	}
	m.view.Oldest = m.view.Horizon
	for _, xid := range slices.Sorted(maps.Keys(m.open)) {
		switch n, seq := m.IntN(10), m.open[xid]; {
		case n < 7:
			m.view.Oldest = min(m.view.Oldest, xid)
			continue
		case n < 9:
			m.rows[seq] = tail.Head{Seq: seq, ID: uuid.New(), Size: m.IntN(1 << 20)}
			m.want = append(m.want, m.rows[seq].ID.String())
		}
		delete(m.open, xid)
	}
	if m.IntN(10) == 0 {
		return io.ErrUnexpectedEOF
	}
	return nil
}

func (m *randomTable) Read(_ context.Context, read func(tail.Reader) error) error {
	m.waiting = 0
	return errors.Join(read(m), m.step())
}

func (m *randomTable) Look(context.Context, int) (tail.View, error) {
	if m.IntN(30) == 0 && m.steps > 0 {
		m.view.Origins[0]++
	}
	v := m.view
	v.Tails, v.Origins = slices.Clone(v.Tails), slices.Clone(v.Origins)
	return v, m.step()
}

func (m *randomTable) Heads(_ context.Context, _ int, numbers []numset.Range, limit int) (heads []tail.Head, _ error) {
	m.waiting = len(numbers)
	for _, r := range numbers {
		for seq := r.First; seq <= r.Last && len(heads) < limit; seq++ {
			if h, ok := m.rows[seq]; ok {
				heads = append(heads, h)
			}
		}
	}
	return heads, m.step()
}

func (m *randomTable) Messages(_ context.Context, _ int, numbers []int64) (map[int64]outbox.Message, error) {
	found := map[int64]outbox.Message{}
	for _, seq := range numbers {
		found[seq] = outbox.Message{ID: m.rows[seq].ID}
	}
	return found, m.step()
}

func (m *randomTable) Cleaned(context.Context, int) (low, done int64, err error) {
	return 0, 0, m.step()
}

// Whatever the order of commits, errors and restarts: each message once, and no gap is kept for ever.
func TestTailShowsEachCommitOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &randomTable{Rand: rand.New(rand.NewPCG(uint64(testsize.Seed(t)), 0)), rows: map[int64]tail.Head{}, open: map[int64]int64{}}
		m.view = tail.View{Tails: []int64{0}, Origins: []int64{0}}
		var got []string
		begun := false
		f := tail.Follower{
			Source: m, Layout: func(context.Context) (admin.Layout, error) { return admin.Layout{Shards: 1}, nil },
			Fits: func(tail.Head) bool { return true }, Fatal: func(error) bool { return false },
			Show: func(m *outbox.Message) error { got = append(got, m.ID.String()); return nil },
			Say: func(text string) {
				if !begun && text == "waiting for messages" {
					begun, m.steps = true, 3*tail.Window
				}
			},
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		err := f.Run(ctx)
		slices.Sort(got)
		if slices.Sort(m.want); err != nil || !slices.Equal(got, m.want) || len(got) < tail.Window || m.waiting > 0 {
			t.Errorf("%d messages for %d commits, %d gaps are left, %v", len(got), len(m.want), m.waiting, err)
		}
	})
}
