// Package deployment runs relay processes with changing configurations against one database and one
// webhook receiver. It drives them by SQL and the command line, so it also works with released binaries.
package deployment

import (
	"cmp"
	"database/sql"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// Deployment is one outbox with two shards.
type Deployment struct {
	T      *testing.T
	Binary string // for the next command
	URL    string // for the next command
	SQL    *sql.DB
	Tables string // the prefix of the tables' names
	// RouteSettings is added to each route of the next Config, such as ", order: none".
	RouteSettings string

	writer     *outbox.Writer[*sql.Tx]
	receiver   string
	keyFile    string
	parameters string // added to the receiver's URL

	mu       sync.Mutex
	enqueued []outbox.Message
	arrived  map[string][]int                  // by route: indexes of enqueued, with repeats
	answer   func(outbox.Message) (status int) // nil accepts everything
	held     chan struct{}                     // if not nil, answers wait until it is closed
}

// New returns a deployment on a database as it is.
func New(t *testing.T, url string) *Deployment {
	d := &Deployment{T: t, Binary: programs.Postrider, URL: url, Tables: "postrider_", arrived: map[string][]int{}}
	var err error
	if path, ok := strings.CutPrefix(url, "sqlite:"); ok {
		d.writer = outbox.NewWriter(sqlitestore.SQL{})
		d.SQL, err = sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)&_txlock=immediate")
	} else if mysqlurl.Is(url) {
		config, err := mysqlurl.Parse(url)
		d.must(err)
		d.writer, d.SQL = outbox.NewWriter(mysqlstore.SQL{}), mysqltest.Open(t, config)
	} else {
		d.writer, d.Tables = outbox.NewWriter(pgstore.SQL{}), "postrider."
		d.SQL, err = sql.Open("pgx", url)
	}
	d.must(err)
	server := httptest.NewServer(http.HandlerFunc(d.receive))
	t.Cleanup(func() { server.Close(); _ = d.SQL.Close() })
	d.receiver, d.keyFile = server.URL, d.file("whsec_"+base64.StdEncoding.EncodeToString([]byte(uuid.NewString())))
	return d
}

func (d *Deployment) must(err error) {
	d.T.Helper()
	if err != nil {
		d.T.Fatal(err)
	}
}

func (d *Deployment) file(text string) string {
	path := filepath.Join(d.T.TempDir(), "file")
	d.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (d *Deployment) receive(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	n, err := strconv.Atoi(string(body))
	if err != nil { // it is a check of the destination
		return
	}
	d.mu.Lock()
	answer, enqueued := d.answer, d.enqueued
	d.mu.Unlock()
	if answer != nil {
		if status := answer(enqueued[n]); status != http.StatusOK {
			w.WriteHeader(status)
			return
		}
	}
	d.mu.Lock()
	d.arrived[r.URL.Path[1:]] = append(d.arrived[r.URL.Path[1:]], n)
	held := d.held
	d.mu.Unlock()
	if held != nil {
		select {
		case <-held:
		case <-r.Context().Done():
		}
	}
}

// Answer sets how the receiver answers. A message has arrived when answer returns 200.
func (d *Deployment) Answer(answer func(outbox.Message) (status int)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.answer = answer
}

// Hold keeps the receiver from answering until release is called.
func (d *Deployment) Hold() (release func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	held := make(chan struct{})
	d.held = held
	return func() { close(held) }
}

// Config returns the flag for a configuration file. Each route is written as "name: topic, topic".
func (d *Deployment) Config(routes ...string) string {
	text := "routes:\n"
	for _, route := range routes {
		name, topics, _ := strings.Cut(route, ":")
		text += fmt.Sprintf("- {name: %s, topics: [%s], to: '%s/%[1]s#secret_file=%[4]s&timeout=2m&allow=127.0.0.1%s'%s}\n", name, topics, d.receiver, d.keyFile, d.parameters, d.RouteSettings)
	}
	return "--config=" + d.file(text)
}

// Run runs a command, and checks its exit code and that its output has some texts.
func (d *Deployment) Run(want int, command string, texts ...string) string {
	d.T.Helper()
	code, out, log := programs.Run(d.T, programs.Environment(d.T), d.Binary, append(strings.Fields(command), "--db", d.URL)...)
	if code != want || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out+log, text) }) {
		d.T.Fatalf("%s: exit code %d, want %d and %q\n%s%s", command, code, want, texts, out, log)
	}
	return out
}

// Start starts a relay, and waits until it has joined the others and recorded its topics.
func (d *Deployment) Start(flags string) *programs.Process {
	p := programs.Start(d.T, programs.Environment(d.T), d.Binary, append(strings.Fields("relay --http 127.0.0.1:0 "+flags), "--db", d.URL)...)
	// Only status knows which routes still lack their cursors. It is dear, so it runs when it will probably agree.
	owner := fmt.Sprintf("-%d-", p.ID())
	d.Await("the relay has joined", func() bool {
		if d.number("SELECT count(*) FROM @member WHERE owner LIKE '%"+owner+"%'") == 0 {
			return false
		}
		s := d.Status()
		return !slices.ContainsFunc(s.Routes, func(r admin.RouteStatus) bool { return len(r.Shards) < s.Shards }) &&
			slices.ContainsFunc(s.Relays, func(r admin.RelayStatus) bool { return strings.Contains(r.Owner, owner) })
	})
	// Tests also start relays that cannot send, so other reasons for not being ready do not count.
	readyz := "http://" + p.Said(" http=") + "/readyz"
	d.Await("the relay has recorded its topics", func() bool {
		response, err := http.Get(readyz)
		d.must(err)
		defer response.Body.Close()
		reasons, err := io.ReadAll(response.Body)
		d.must(err)
		return !strings.Contains(string(reasons), "starting")
	})
	return p
}

// Await waits for a condition.
func (d *Deployment) Await(what string, holds func() bool) {
	d.T.Helper()
	programs.Eventually(d.T, what, nil, func() error { return programs.Unless(holds(), "not yet") })
}

// Status returns the output of status.
func (d *Deployment) Status() (s admin.Status) {
	d.must(json.Unmarshal([]byte(d.Run(0, "status --json")), &s))
	return s
}

// Count returns how many messages list finds.
func (d *Deployment) Count(filter string) (n int) {
	for after := ""; ; {
		var page admin.Page
		// Run keeps only the ends of a long output.
		list := exec.CommandContext(d.T.Context(), programs.Path(d.Binary), append(strings.Fields("list --json --limit 10000 "+filter+after), "--db", d.URL)...)
		list.Env, list.Stderr = programs.Environment(d.T), d.T.Output()
		out, err := list.Output()
		d.must(err)
		d.must(json.Unmarshal(out, &page))
		if n += len(page.Messages); page.Next == nil {
			return n
		}
		after = " --after " + adminview.After(page.Next)
	}
}

// Enqueue commits n messages with each topic, in turns, on ten keys unless like has one.
// It is safe for concurrent use.
func (d *Deployment) Enqueue(n int, like outbox.Message, topics ...string) {
	msgs := slices.Repeat([]outbox.Message{like}, n*len(topics))
	for i := range msgs {
		msgs[i].Topic, msgs[i].Key = topics[i%len(topics)], cmp.Or(like.Key, strconv.Itoa(i/len(topics)%10))
	}
	d.Commit(msgs)
}

// Commit enqueues messages in one transaction, with payloads of its own. It is safe for concurrent use.
func (d *Deployment) Commit(msgs []outbox.Message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	first := len(d.enqueued)
	for _, m := range msgs {
		m.Payload = []byte(strconv.Itoa(len(d.enqueued)))
		d.enqueued = append(d.enqueued, m)
	}
	d.Write(d.enqueued[first:])
}

// Write enqueues messages unchanged, for a receiver of the test's own.
func (d *Deployment) Write(msgs []outbox.Message) {
	ctx := d.T.Context()
	if err := sqltx.InTx(ctx, d.SQL, func(tx *sql.Tx) error { return d.writer.Enqueue(ctx, tx, msgs...) }); err != nil {
		d.T.Error(err)
	}
}

// Arrived returns how many requests the route has sent.
func (d *Deployment) Arrived(route string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.arrived[route])
}

// AwaitInOrder waits until the route has sent all messages of these topics, and checks the order of their keys.
func (d *Deployment) AwaitInOrder(route string, topics ...string) {
	d.T.Helper()
	programs.Eventually(d.T, "all messages arrive", nil, func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		missing, last := map[int]bool{}, map[string]int{}
		for i, m := range d.enqueued {
			if slices.Contains(topics, m.Topic) {
				missing[i] = true
			}
		}
		for _, i := range d.arrived[route] {
			if key := d.enqueued[i].Key; missing[i] {
				if delete(missing, i); i < last[key] {
					d.T.Fatalf("message %d of key %s came after %d", i, key, last[key])
				}
				last[key] = i
			}
		}
		return programs.Unless(len(missing) == 0, "%d are missing", len(missing))
	})
}

// Exec runs a statement. An @ stands for Tables.
func (d *Deployment) Exec(statement string) {
	d.T.Helper()
	_, err := d.SQL.ExecContext(d.T.Context(), strings.ReplaceAll(statement, "@", d.Tables))
	d.must(err)
}

// Age moves a time column of all stored messages two days back.
func (d *Deployment) Age(column string) {
	d.Status() // on MySQL, this moves new messages to the message tables
	twoDays := "172800000000"
	if d.Tables == "postrider." {
		twoDays = "interval '2 days'"
	}
	for shard := range 2 {
		d.Exec(fmt.Sprintf("UPDATE @log_%d SET %s = %[2]s - %s", shard, column, twoDays))
	}
}

// Stored returns the number of messages in the message tables.
func (d *Deployment) Stored() int {
	return d.number("SELECT (SELECT count(*) FROM @log_0) + (SELECT count(*) FROM @log_1)")
}

// number returns the one value of a query. An @ stands for Tables.
func (d *Deployment) number(query string) (n int) {
	d.T.Helper()
	d.must(d.SQL.QueryRowContext(d.T.Context(), strings.ReplaceAll(query, "@", d.Tables)).Scan(&n))
	return n
}
