package cli_test

import (
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// marker stands in everything that has to be erased.
const marker = "marker-7f3a9c"

// everything returns all rows of all tables as text, or the bytes of SQLite's files.
func (s *shop) everything() string {
	s.t.Helper()
	var all strings.Builder
	if path, ok := strings.CutPrefix(s.db, "sqlite:"); ok {
		for _, name := range []string{path + "-wal", path} { // a checkpoint moves data in this direction
			data, err := os.ReadFile(name)
			if err != nil && name == path {
				s.t.Fatal(err)
			}
			all.Write(data)
		}
		return all.String()
	}
	pool, err := pgxpool.New(s.t.Context(), s.db)
	if err != nil {
		s.t.Fatal(err)
	}
	defer pool.Close()
	var tables []string
	err = pool.QueryRow(s.t.Context(), `SELECT array_agg(tablename::text) FROM pg_tables WHERE schemaname = 'postrider'`).Scan(&tables)
	for i := 0; i < len(tables) && err == nil; i++ {
		var rows string
		err = pool.QueryRow(s.t.Context(), `SELECT coalesce(string_agg(t::text, E'\n'), '') FROM postrider.`+tables[i]+` AS t`).Scan(&rows)
		fmt.Fprintf(&all, "%s: %s\n", tables[i], rows)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return all.String()
}

func (s *shop) wantNoTrace(text string) {
	s.t.Helper()
	all := s.everything()
	for _, form := range []string{text, hex.EncodeToString([]byte(text))} {
		if at := strings.Index(all, form); at >= 0 {
			s.t.Errorf("the database still has %q", all[max(0, at-200):min(len(all), at+100)])
		}
	}
}

// adminStore changes messages without asking whether they are erased, as released programs do.
func (s *shop) adminStore() admin.Store {
	s.t.Helper()
	if path, ok := strings.CutPrefix(s.db, "sqlite:"); ok {
		db, err := sql.Open("sqlite", sqlitestore.DSN(path))
		if err != nil {
			s.t.Fatal(err)
		}
		db.SetMaxIdleConns(0) // reading the file would end a connection's locks
		s.t.Cleanup(func() { _ = db.Close() })
		return sqlitestore.NewAdmin(db)
	}
	pool, err := pgxpool.New(s.t.Context(), s.db)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(pool.Close)
	return pgstore.NewAdmin(pool, "")
}

func TestEraseLeavesNoTrace(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) { eraseUnderRelays(t, openShop(t, db), "auto") })
}

// The write-ahead log keeps a message as it was enqueued, and the stream does not carry the erasure.
func TestEraseUnderAStreamingRelay(t *testing.T) {
	s, _ := newStreamShop(t)
	eraseUnderRelays(t, s, "wal")
}

// eraseUnderRelays erases a key while a relay runs. On route hold its messages are sent, failed and blocked. On
// route slow the first is in flight, and the others wait in memory. Route late begins afterwards.
func eraseUnderRelays(t *testing.T, s *shop, source string) {
	var mu sync.Mutex
	var got []string // route and body of each request
	received := func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(got)
	}
	awaitRequest := func(want string) {
		t.Helper()
		programs.Eventually(t, "request "+want, nil, func() error { return programs.Unless(slices.Contains(received(), want), "got %q", received()) })
	}
	answer := make(chan struct{})
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		request := r.URL.Path[1:] + " " + string(body)
		mu.Lock()
		got = append(got, request)
		mu.Unlock()
		if request == "slow 1 "+marker {
			select {
			case <-answer:
			case <-r.Context().Done():
			}
		}
		if request == "slow 1 "+marker || request == "hold 2 "+marker || request == "hold refused" {
			http.Error(w, "cannot take "+string(body), http.StatusBadRequest)
		}
	}))
	t.Cleanup(receiver.Close)
	relay := func(routes ...string) *process {
		text := "routes:\n"
		for _, name := range routes {
			text += fmt.Sprintf("  - {name: %s, topics: [orders], on_failure: hold, receipts: true, retry: {max_attempts: 1}, to: '%s/%[1]s#timeout=2m&signed=false&allow=127.0.0.1'}\n", name, receiver.URL)
		}
		return s.world().start(t, "relay", "--db", s.db, "--source", source, "--config", write(t, t.TempDir(), "p.yaml", text), "--http", "off", "--lease", "3s")
	}
	const key = "anna@example.com"
	message := func(key, payload string) outbox.Message {
		return outbox.Message{Topic: "orders", Key: key, Payload: []byte(payload), Headers: map[string]string{"note": payload}}
	}
	first := relay("hold", "slow")
	if source == "wal" {
		first.awaitLog(streams)
	}
	s.put(message("other", "refused"))
	s.awaitListed(1, "--state", "failed")
	s.put(message(key, "1 "+marker), message(key, "2 "+marker), message(key, "3 "+marker),
		outbox.Message{Topic: "no-route", Key: key, Payload: []byte(marker + strings.Repeat(" long", 5000) + marker)})
	s.awaitListed(1, "--state", "blocked")
	awaitRequest("slow 1 " + marker)
	s.run("retry", "--error", marker, "--yes", "--note", "about "+marker)
	s.awaitListed(2, "--state", "failed")
	programs.Eventually(t, "the relay reports the error", nil, func() error {
		return programs.Unless(regexp.MustCompile(`troubles[^\n]{0,300}`+marker).MatchString(s.everything()), "not yet")
	})
	other := func() string { return s.run("list", "--key", "other", "--json") }
	s.awaitListed(1, "--key", "other", "--state", "sent")
	before := s.list("--key", "other").Messages

	s.fails(0, []string{"erase", "--key", key, "--dry-run"}, "would erase 4 messages", "keys remain", "brokers", "backups")
	s.fails(2, []string{"erase", "--key", key}, "this would erase 4 messages", "--yes")
	if !strings.Contains(s.run("show", s.list("--key", key).Messages[0].ID), marker) {
		t.Fatal("a message was erased without consent")
	}
	s.fails(0, []string{"erase", "--key", key, "--yes", "--note", "request 7"}, "erased 4 messages (audit entry 2)", "keys remain")
	s.wantNoTrace(marker)
	requests := len(received())
	close(answer)

	s.awaitListed(5, "--key", key, "--state", "discarded")
	s.fails(1, []string{"replay", s.list("--key", key).Messages[0].ID, "--route", "hold"}, "it is erased")
	store := s.adminStore()
	if changes, err := admin.New(store).Changed(t.Context(), 2, admin.Ref{}, 0); err != nil || len(changes) != 4 || changes[0].Now == nil {
		t.Errorf("the audit entry has the messages %+v, %v", changes, err)
	}
	for _, m := range s.list("--key", key).Messages {
		for _, action := range []admin.Action{admin.Retry, admin.Replay} {
			op := admin.Operation{Action: action, Route: m.Route, Shard: m.Shard, Seqs: []int64{m.Seq}}
			if changed, err := store.Change(t.Context(), op, &admin.Entry{}); err != nil || len(changed) > 0 {
				t.Errorf("%s of %+v: changed %v, %v", action, m, changed, err)
			}
		}
	}
	if after := s.list("--key", "other").Messages; !slices.Equal(before, after) || !strings.Contains(other(), "cannot take refused") {
		t.Errorf("the other key was %+v, and is %+v", before, after)
	}
	if show := s.run("show", before[0].ID); !strings.Contains(show, "note: refused") || !strings.HasSuffix(show, "\nrefused\n") {
		t.Errorf("the other key's message:\n%s", show)
	}

	second := relay("late")
	s.awaitListed(8, "--key", key, "--state", "discarded")
	s.fails(0, []string{"erase", "--key", key, "--yes", "--keys-too"}, "erased 4 messages", "The keys are removed")
	s.wantNoTrace(key)
	if audit := s.run("audit"); !strings.Contains(audit, "request 7") || !strings.Contains(audit, `key "(erased)"`) {
		t.Errorf("audit:\n%s", audit)
	}

	// The key is open on every route, and the relays go on. Meanwhile they report again.
	s.put(message(key, "new"))
	s.awaitListed(3, "--key", key, "--state", "sent")
	awaitRequest("late refused")
	s.wantNoTrace(marker)
	since := received()[requests:]
	slices.Sort(since)
	if want := []string{"hold new", "late new", "late refused", "slow new"}; !slices.Equal(slices.Compact(since), want) {
		t.Errorf("after the erasure the receiver got %q, want %q", since, want)
	}
	for _, p := range []*process{first, second} {
		p.signal(syscall.SIGTERM)
		p.wantExit(0)
	}
}

func TestEraseSelects(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		id := uuid.New()
		msgs := []outbox.Message{{ID: id, Topic: "a.x", Key: "k", Type: "T", Payload: []byte(marker)}, {Topic: "a.y", Key: "K"}}
		for range 1200 { // more than one transaction takes
			msgs = append(msgs, outbox.Message{Topic: "b", Key: "many", Payload: []byte("bulk-payload")})
		}
		s.put(msgs...)
		for args, want := range map[string]int{
			"--key k": 1, "--topic a.*": 2, "--type T": 1, "--topic b --key k": 0, "--since 1h": 1202, "--until 1h": 0, id.String(): 1, "--key many": 1200,
		} {
			var result struct{ Matched, Erased int }
			if err := json.Unmarshal([]byte(s.run(strings.Fields("erase --dry-run --json "+args)...)), &result); err != nil || result.Matched != want || result.Erased != 0 {
				t.Errorf("%s: %+v, %v, want %d", args, result, err, want)
			}
		}
		s.fails(2, []string{"erase", "--yes"}, "no message ID or filter")
		s.fails(2, []string{"erase", "--key", "", "--yes"}, "--key is empty")
		for command, flags := range map[string]string{"erase": "--topic --type --since --until", "discard": "--key-prefix --header --payload"} {
			for flag := range strings.FieldsSeq(flags) {
				s.fails(2, []string{command, "--key", "k", flag, "", "--yes"}, flag+": it is empty")
			}
		}
		s.fails(1, []string{"erase", "0/9999", "--yes"}, "not found: 0/9999")
		s.fails(0, []string{"erase", "--topic", "b", "--yes"}, "erased 1,200 messages (audit entry 1)")
		s.wantNoTrace("bulk-payload")
		if payload := s.run("show", id.String(), "--payload"); payload != marker {
			t.Errorf("a message of another topic has the payload %q", payload)
		}
	})
}

func TestEraseSaysWhatTheDatabaseKeeps(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		s.put(outbox.Message{Topic: "a", Key: marker}, outbox.Message{Topic: "a", Key: marker})
		erase := []string{"erase", "--key", marker, "--keys-too", "--yes"}
		if strings.HasPrefix(db, "sqlite:") {
			s.fails(0, append(erase, "--no-vacuum"), "the free space of the file")
			s.fails(0, erase, "no messages match", "vacuumed the file")
			s.wantNoTrace(marker)
			return
		}
		sampled := func() bool {
			return strings.Contains(s.text(`SELECT string_agg(most_common_vals::text, '') FROM pg_stats WHERE schemaname = 'postrider'`), marker)
		}
		execute(t, db, "ANALYZE")
		s.fails(0, erase, "(pg_stats), until the tables' owner runs ANALYZE")
		before := sampled()
		if execute(t, db, "ANALYZE"); !before || sampled() {
			t.Errorf("the statistics have the key: %t before ANALYZE, %t after it", before, sampled())
		}
	})
}
