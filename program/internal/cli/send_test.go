package cli

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/store/sqlitestore"
)

func shown(t *testing.T, db, id string) (m adminview.Message) {
	t.Helper()
	if err := json.Unmarshal([]byte(must(t, "", "show", "--db", db, "--json", strings.TrimSpace(id))), &m); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestSendEnqueuesExactly(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		if code, _, said := postrider("", "send", "--db", db, "--topic", "a", "--payload", "1"); code != advice.ExitUsage || !strings.Contains(said, "postrider migrate up") {
			t.Errorf("without tables: exit %d: %s", code, said)
		}
		must(t, "", "migrate", "up", "--db", db, "--shards", "2")
		send := func(stdin string, args ...string) string {
			return must(t, stdin, append([]string{"send", "--db", db, "--topic", "orders"}, args...)...)
		}
		const id, payload, raw = "019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90", `{"b": 1.0, "a":"C:\\101 ü"}`, "\xff\xfea\x00\r\n\x1b"
		ids := send("", "--id", id, "--key", "4711", "--type", "order.created", "--header", "a=b=c,d", "--header", "e=", "--payload", payload,
			"--not-before", "2020-01-02T03:04:05Z", "--expires", "2d")
		m := shown(t, db, ids)
		if ids != id+"\n" || m.Topic != "orders" || m.Key != "4711" || m.Type != "order.created" || m.ContentType != "application/json" || string(m.Payload) != payload ||
			!reflect.DeepEqual(m.Headers, map[string]string{"a": "b=c,d", "e": ""}) || m.NotBefore.Unix() != 1577934245 || m.Expires.Sub(m.CreatedAt).Round(time.Hour) != 48*time.Hour {
			t.Errorf("%s is %+v", ids, m)
		}
		file := filepath.Join(t.TempDir(), "scan")
		if err := os.WriteFile(file, []byte(raw), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, from := range []string{file, "-"} {
			id := send(raw, "--content-type", "image/png", "--payload-file", from)
			if ids += id; string(shown(t, db, id).Payload) != raw {
				t.Errorf("the payload from %s has changed", from)
			}
		}

		// What Postrider prints is valid input, and gives the same messages.
		lines := relayed(t, ids, "--db", db, "--to", "stdout:") + must(t, "", "show", "--db", db, "--json", id)
		second := "sqlite:" + filepath.Join(t.TempDir(), "second.db")
		must(t, "", "migrate", "up", "--db", second, "--shards", "1")
		last := strings.Index(lines, "{\n")
		must(t, lines[:last], "send", "--db", second, "--lines", "-")
		for id := range strings.FieldsSeq(ids) {
			got, want := shown(t, second, id), shown(t, db, id)
			if !reflect.DeepEqual([]any{got.Topic, got.Key, got.Type, got.ContentType, got.Headers, got.Payload}, []any{want.Topic, want.Key, want.Type, want.ContentType, want.Headers, want.Payload}) {
				t.Errorf("%+v became %+v", want, got)
			}
		}
		if got := must(t, lines[last:], "send", "--db", second, "--lines", "-"); got != id+"\n" {
			t.Errorf("the output of show --json gives %q", got)
		}
	})
}

func TestSendIsAllOrNothing(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db string) {
		must(t, "", "migrate", "up", "--db", db, "--shards", "1")
		if strings.HasPrefix(db, "sqlite:") {
			execSQLite(t, db, `CREATE TRIGGER refuse BEFORE INSERT ON postrider_log_0 WHEN new.topic = 'refused' BEGIN SELECT raise(ABORT, 'refused'); END`)
		} else {
			exec(t, connect(t, db), `ALTER TABLE postrider.log_0 ADD CHECK (topic <> 'refused')`)
		}
		const id = "019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90"
		good := `{"id":"` + id + `","payload":1}` + "\n" + strings.Repeat(`{"payload":1}`+"\n", 250)
		for last, want := range map[string]int{`{"payload":`: advice.ExitUsage, `{"topic":"refused","payload":1}`: advice.ExitFinding} {
			code, out, said := postrider(good+last, "send", "--db", db, "--topic", "a", "--lines", "-")
			if found, _, _ := postrider("", "show", "--db", db, id); code != want || out != "" || found == 0 || !strings.Contains(said, "nothing was enqueued") {
				t.Errorf("%s: exit %d, %.100s%s; show: exit %d", last, code, out, said, found)
			}
		}
		if ids := strings.Fields(must(t, good, "send", "--db", db, "--topic", "a", "--lines", "-")); len(ids) != 251 || shown(t, db, ids[250]).Place.Seq-shown(t, db, id).Place.Seq != 250 {
			t.Errorf("%d messages, or another order", len(ids))
		}
	})
}

func execSQLite(t *testing.T, db, statement string) {
	t.Helper()
	file, err := sqlitestore.OpenDB(sqlitestore.DSN(strings.TrimPrefix(db, "sqlite:")))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.ExecContext(t.Context(), statement); err != nil {
		t.Fatal(err)
	}
}

func TestSendNeedsOnlyTheWriterAndWaitsWithoutASession(t *testing.T) {
	db, as := withRoles(t)
	in, feed := io.Pipe()
	defer feed.Close()
	var out screen
	start(t, &process{Stdin: in, Stdout: &out, Stderr: &out}, "send", "--db", as("writer")+"&application_name=slow", "--topic", "a", "--lines", "-")
	for range 2 { // the second write returns when the command is done with the first
		_, _ = io.WriteString(feed, `{"payload":1}`+"\n")
	}
	var sessions int
	err := connect(t, db).QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'slow'`).Scan(&sessions)
	if err != nil || sessions != 0 {
		t.Errorf("%d sessions while it waits for input, %v", sessions, err)
	}
	_ = feed.Close()
	out.waitFor(t, "\n")
	shown(t, db, strings.Fields(out.String())[1])
	if code, _, said := postrider("", "send", "--db", as("viewer"), "--topic", "a", "--payload", "1"); code != advice.ExitFinding || !strings.Contains(said, "postrider_writer") {
		t.Errorf("as a viewer: exit %d: %s", code, said)
	}
}

func TestSendNamesMistakes(t *testing.T) {
	refused := func(stdin, want string, args ...string) {
		t.Helper()
		code, out, said := postrider(stdin, append([]string{"send", "--db", "sqlite:" + filepath.Join(t.TempDir(), "none.db")}, args...)...)
		if code != advice.ExitUsage || out != "" || !strings.Contains(said, want) || strings.Contains(said, "\x1b") {
			t.Errorf("%q %q: exit %d, want %q in %q", stdin, args, code, want, said)
		}
	}
	for args, want := range map[string]string{
		"--payload 1":                 "add --topic",
		"--topic a":                   "add --payload",
		"--topic a --payload hello":   "is not JSON (byte 1",
		"--topic a --payload=":        "is empty",
		"--topic a --payload \ufeff1": "byte order mark",
		"--topic a --payload {a} --content-type Application/LD+JSON;charset=utf-8": "is not JSON",
		"--topic a --payload \xe4 --content-type text/plain":                       "not valid UTF-8",
		"--topic a --payload 1 --header a":                                         "NAME=VALUE",
		"--topic a --payload 1 --id 7":                                             "not a valid UUID",
		"--topic a --payload 1 --expires soon":                                     "is not a time",
		"--topic a --payload 1 --expires 1h --not-before 2h":                       "could never be sent",
		"--topic a --payload 1 --lines -":                                          "can't be used together",
		"--lines - --id 019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90":                      "the same id",
		"--lines missing.jsonl":                                                    "missing.jsonl",
	} {
		refused("", want, strings.Split(args, " ")...)
	}
	for line, want := range map[string]string{
		`{"payload":1`:                       "it is not JSON",
		"\x1b[2J":                            "it is not JSON",
		`[{"payload":1}]`:                    "it is an array",
		`7`:                                  "it is not an object",
		`{"total":12}`:                       `the field "total" is not known`,
		`{"key":"a"}`:                        "write exactly one of payload",
		`{"payload":1,"payload_text":"2"}`:   "write exactly one of payload",
		`{"payload":1,"payload":2}`:          `"payload" appears twice`,
		`{"payload":"test"}`:                 "payload is a string",
		`{"payload_text":"hello"}`:           "the content type is application/json, but the payload is not JSON",
		`{"payload_base64":"?"}`:             "the payload is not base64",
		`{"payload":1,"key":1.5}`:            "key: write a string",
		`{"payload":1,"key":"\ud83d"}`:       `key: \ud83d is half of a character`,
		"{\"payload\":1,\"key\":\"\xe4\"}":   "it is not UTF-8",
		`{"payload":1,"headers":{"a":1}}`:    `headers: "a": write a string`,
		`{"payload":1,"headers":["a"]}`:      "headers: write an object",
		`{"payload":1,"topic":""}`:           "topic is empty",
		`{"payload":1,"not_before":"later"}`: "not before: ",
	} {
		refused("\r\n"+`{"payload":1}`+"\r\n"+line+"\r\n"+`{"payload":1}`, "standard input has an error in line 3: "+want, "--topic", "a", "--lines", "-")
	}
}

func TestLinesAsPeopleSaveThem(t *testing.T) {
	long := `"` + strings.Repeat("x", 100_000) + `"`
	plain := `{"topic":"a","key":4711,"headers":{"h":"ü🐎"},"payload":{"b": 1.0,"a":[]}}` + "\n" +
		`{"key":"\ud83d\udc0e\ufffd\\ud83d","type":null,"payload":[` + long + `]}` + "\n" +
		`{"content_type":"text/plain","payload_text":"a\r\n"}` + "\n" +
		`{"payload_text":"","created_at":"2026-11-30T12:00:00Z"}` + "\n"
	flag := map[string]string{"f": "1"}
	want := []outbox.Message{
		{Topic: "a", Key: "4711", ContentType: "application/json", Headers: map[string]string{"f": "1", "h": "ü🐎"}, Payload: []byte(`{"b": 1.0,"a":[]}`)},
		{Topic: "flag", Key: "🐎\ufffd\\ud83d", ContentType: "application/json", Headers: flag, Payload: []byte("[" + long + "]")},
		{Topic: "flag", ContentType: "text/plain", Headers: flag, Payload: []byte("a\r\n")},
		{Topic: "flag", ContentType: "application/json", Headers: flag, Payload: []byte{}},
	}
	crlf := strings.ReplaceAll(plain, "\n", "\r\n")
	var little, big bytes.Buffer
	_ = binary.Write(&little, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+crlf)))
	_ = binary.Write(&big, binary.BigEndian, utf16.Encode([]rune("\ufeff"+crlf)))
	for name, text := range map[string]string{
		"plain": plain, "CRLF": crlf, "byte order mark": "\ufeff" + plain, "UTF-16LE": little.String(), "UTF-16BE": big.String(),
		"blank lines": "\n" + strings.ReplaceAll(plain, "\n", " \n\t\n"), "no last newline": strings.TrimSpace(plain),
		"joined files":                 strings.ReplaceAll(plain, "\n", "\n\ufeff"),
		"a character across two reads": strings.Repeat(" ", minWindow-1) + "\ufeff" + plain,
	} {
		var got []outbox.Message
		err := parseLines(strings.NewReader(text), draft{Message: outbox.Message{Topic: "flag", Headers: map[string]string{"f": "1"}}}, time.Now(), func(m outbox.Message) error {
			got = append(got, m)
			return nil
		})
		same := func(a, b outbox.Message) bool { b.ID = a.ID; return reflect.DeepEqual(a, b) }
		if err != nil || !slices.EqualFunc(got, want, same) {
			t.Errorf("%s: %v, %.80v", name, err, got)
		}
	}
}

func TestSendSaysWhenTheCommitIsInDoubt(t *testing.T) {
	db := pgtest.Database(t)
	must(t, "", "migrate", "up", "--db", db, "--shards", "1")
	exec(t, connect(t, db), `CREATE FUNCTION vanish() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); PERFORM pg_sleep(60); END';
		CREATE CONSTRAINT TRIGGER vanish AFTER INSERT ON postrider.log_0 INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION vanish()`)
	const id = "019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90"
	code, out, said := postrider("", "send", "--db", db, "--topic", "a", "--payload", "1", "--id", id)
	if code != advice.ExitFinding || out != "" || !strings.Contains(said, "postrider show "+id) {
		t.Errorf("exit %d: %s%s", code, out, said)
	}
}

func TestSendHoldsLessThanItsInput(t *testing.T) {
	const count = 20_000
	var input strings.Builder
	for i := range count {
		fmt.Fprintf(&input, `{"topic":"orders","key":%d,"type":"order.created","headers":{"tenant":"7"},"not_before":"2020-01-02T03:04:05Z","payload":[%[1]d]}`+"\n", i)
	}
	liveHeap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	read := func(text string) (*spool, error) {
		return (&sendCommand{Lines: "-"}).messages(&process{Stdin: strings.NewReader(text)})
	}
	before := liveHeap()
	msgs, err := read(input.String())
	const compressor = 2 << 20
	if held := liveHeap() - before; err != nil || held > input.Len()+compressor {
		t.Fatalf("%d bytes for an input of %d: %v", held, input.Len(), err)
	}
	n := 0
	err = msgs.eachPage(func(page []outbox.Message) error {
		for _, m := range page {
			if m.Key != fmt.Sprint(n) || string(m.Payload) != "["+m.Key+"]" || m.Headers["tenant"] != "7" || m.NotBefore.Unix() != 1577934245 || !m.Expires.IsZero() || m.ID.Version() != 7 {
				return fmt.Errorf("the next is %+v", m)
			}
			n++
		}
		return nil
	})
	if err != nil || n != count {
		t.Errorf("%d messages: %v", n, err)
	}
	cut := input.String()[:3*minWindow] + "{"
	if _, err := read(cut); !strings.Contains(fmt.Sprint(err), fmt.Sprintf("line %d:", 1+strings.Count(cut, "\n"))) {
		t.Errorf("truncated input: %v", err)
	}
}

func TestSendRefusesInputAboveTheLimit(t *testing.T) {
	const line = `{"topic":"a","payload":1}`
	for input, refused := range map[string]bool{line: false, line + "\n" + line: true} {
		err := readInput(&process{Stdin: strings.NewReader(input)}, "-", int64(len(line)), func(in io.Reader) error {
			return parseLines(in, draft{}, time.Now(), new(spool).add)
		})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "has more than") {
			t.Errorf("%q: %v", input, err)
		}
	}
}

// endless repeats a text, and counts the bytes that were read.
type endless struct {
	text string
	read int
}

func (e *endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = e.text[(e.read+i)%len(e.text)]
	}
	e.read += len(p)
	return len(p), nil
}

func TestSendStopsReadingAHugeLine(t *testing.T) {
	testsize.Slow(t)
	const first = `{"topic":"a","payload":1}` + "\n"
	rest := &endless{text: "x"}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := (&sendCommand{Lines: "-"}).messages(&process{Stdin: io.MultiReader(strings.NewReader(first+`{"topic":"a","payload_text":"`), rest)})
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; !strings.Contains(fmt.Sprint(err), "line 2: it has more than") || rest.read > 100<<20 || allocated > 400<<20 {
		t.Errorf("read %d MiB, allocated %d MiB: %v", rest.read>>20, allocated>>20, err)
	}
}

func TestSendTakesTheLargestPayloadInALine(t *testing.T) {
	testsize.Soak(t)
	line := `{"topic":"a","content_type":"image/png","payload_base64":"` + base64.StdEncoding.EncodeToString(make([]byte, outbox.MaxLargePayload)) + `"}` + "\n"
	msgs, err := (&sendCommand{Lines: "-"}).messages(&process{Stdin: strings.NewReader(line + line)})
	if err != nil || len(msgs.full) != 1 || msgs.lastBytes != outbox.MaxLargePayload {
		t.Error(err)
	}
}
