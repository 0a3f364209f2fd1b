package docs

import (
	"os"
	osexec "os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/servers/installer"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

// shop is where a reader types the manual's commands: a folder, and a database in place of those that the pages name.
type shop struct {
	t   *testing.T
	dir string
	db  string
	env []string
}

// newShop returns a shop with an empty outbox of one shard.
func newShop(t *testing.T, variables ...string) *shop {
	return shopOn(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 1}), variables...)
}

func shopOn(t *testing.T, db string, variables ...string) *shop {
	path := filepath.Dir(programs.Path(programs.Postrider)) + ":" + os.Getenv("PATH")
	env := programs.Environment(t, "PATH="+path, "POSTRIDER_DB="+db, "SHOP="+db, "POSTRIDER_HTTP=127.0.0.1:0", "no_proxy=127.0.0.1")
	return &shop{t: t, dir: t.TempDir(), db: db, env: append(env, variables...)}
}

var paidOrder = outbox.Message{Topic: "orders", Key: "4711", Type: "invoice.created", Payload: []byte(`{"total":12}`)}

var exampleDatabase = regexp.MustCompile(`(postgres|mysql)://[\w@]+\.example(:\d+)?/\w+`)

// local puts the shop's database in place of those on hosts such as db.example.
func local(script string) string {
	return exampleDatabase.ReplaceAllLiteralString(script, `"$SHOP"`)
}

func (s *shop) shell(script string) []string {
	return []string{"-eo", "pipefail", "-c", `cd "$0"; ` + local(script), s.dir}
}

// try returns a script's exit code and all its output.
func (s *shop) try(script string) (int, string) {
	code, stdout, stderr := programs.Run(s.t, s.env, "/bin/bash", s.shell(script)...)
	return code, stdout + stderr
}

// run fails the test unless the script succeeds and prints the texts.
func (s *shop) run(script string, texts ...string) string {
	s.t.Helper()
	code, out := s.try(script)
	if code != 0 {
		s.t.Fatalf("%s\nexit code %d:\n%s", script, code, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			s.t.Errorf("%s\ndoes not print %q:\n%s", script, text, out)
		}
	}
	return out
}

// start starts a command that runs until it is stopped.
func (s *shop) start(command string) *programs.Process {
	return programs.Start(s.t, s.env, "/bin/bash", s.shell("exec "+command)...)
}

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// fill gives the shop a route orders, a timer, and a message in each state that the pages act on. All have the key 4711.
func (s *shop) fill() {
	tomorrow := time.Now().Add(24 * time.Hour)
	paid := outbox.Message{Topic: "billing.paid", Key: "4711", Type: "order.refunded"}
	reminder := outbox.Message{Topic: "orders", Key: "4711", Type: "reminder", NotBefore: tomorrow}
	overdue := outbox.Message{Topic: "orders", Key: "4711", Type: "payment.overdue", NotBefore: tomorrow}
	s.enqueue(paid, paid, paid, reminder, paid) // the last message stays pending
	s.must(pgx.BeginFunc(s.t.Context(), connect(s.t, s.db), func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).Schedule(s.t.Context(), tx, outbox.Timer{Message: overdue})
	}))
	s.settle("orders", "410 Gone", outbox.StateSent, outbox.StateFailed, outbox.StateFailed, outbox.StateScheduled)
}

func (s *shop) enqueue(messages ...outbox.Message) {
	s.must(pgx.BeginFunc(s.t.Context(), connect(s.t, s.db), func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).Enqueue(s.t.Context(), tx, messages...)
	}))
}

// settle gives a route's first messages these states, as a relay would.
func (s *shop) settle(route, reason string, states ...outbox.State) {
	ctx := s.t.Context()
	store, err := poll.New(poll.Config{Pool: connect(s.t, s.db)})
	s.must(err)
	lease, err := store.Acquire(ctx, storage.Claim{Route: route, Owner: "o", TTL: programs.Patience, Topics: []string{"**"}, Hold: true})
	s.must(err)
	var outcomes []storage.Outcome
	for len(outcomes) < len(states) {
		got, err := lease.Receive(ctx, len(states)-len(outcomes))
		s.must(err)
		for _, d := range got {
			outcomes = append(outcomes, storage.Outcome{Delivery: d, State: states[len(outcomes)], Attempts: 1, Error: reason})
		}
	}
	s.must(lease.Settle(ctx, outcomes))
	s.must(lease.Close(ctx))
}

// queues makes them in an emulator, and returns the environment that leads there.
func queues(t *testing.T, names ...string) (env []string) {
	t.Helper()
	emulator := awsemulator.Start()
	t.Cleanup(emulator.Close)
	client := sqs.NewFromConfig(emulator.Config())
	for _, name := range names {
		attributes := map[string]string{}
		if strings.HasSuffix(name, ".fifo") {
			attributes["FifoQueue"] = "true"
		}
		if _, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes}); err != nil {
			t.Fatal(err)
		}
	}
	return []string{"AWS_ENDPOINT_URL=" + emulator.Endpoint, "AWS_REGION=" + awsemulator.Region, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}
}

// install makes sure that a program is there whose Debian package has the same name.
func install(t *testing.T, program string) {
	look := func() string {
		path, _ := osexec.LookPath(program)
		return path
	}
	if _, err := installer.Debian(t.Context(), look, program); err != nil {
		t.Skip(err)
	}
}
