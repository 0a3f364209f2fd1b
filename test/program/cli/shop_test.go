package cli_test

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// shop is a database with the tables, and a queue behind a proxy.
type shop struct {
	t     *testing.T
	db    string
	queue string
	proxy *awsproxy.Server
	sqs   *sqs.Client // to the emulator itself
	url   *string     // of the queue
}

// newShop creates the tables in a database, and returns its shop.
func newShop(t *testing.T, db string) *shop {
	t.Helper()
	world{}.run(t, "migrate", "up", "--db", db).wantExit(0)
	return openShop(t, db)
}

// openShop returns the shop of a database that has the tables.
func openShop(t *testing.T, db string) *shop {
	t.Helper()
	emulator := awsemulator.Start()
	t.Cleanup(emulator.Close)
	proxy, err := awsproxy.Start(emulator.Endpoint, testsize.Seed(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	s := &shop{
		t: t, db: db, proxy: proxy, sqs: sqs.NewFromConfig(emulator.Config()),
		queue: fmt.Sprintf("cli-%d", time.Now().UnixNano()),
	}
	made, err := s.sqs.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &s.queue})
	if err != nil {
		t.Fatal(err)
	}
	s.url = made.QueueUrl
	return s
}

func (s *shop) world() world { return world{env: []string{"AWS_ENDPOINT_URL=" + s.proxy.URL}} }

// relay starts a relay, and returns it with its monitor's URL once it serves.
func (s *shop) relay(args ...string) (p *process, monitor string) {
	s.t.Helper()
	p = s.world().start(s.t, append([]string{"relay", "--db", s.db, "--to", "sqs://" + s.queue, "--http", "127.0.0.1:0", "--lease", "3s"}, args...)...)
	return p, p.monitor()
}

// monitor is the URL of a relay's monitor, once it serves.
func (p *process) monitor() string {
	p.t.Helper()
	line := p.awaitLog("postrider relay starts")
	address := regexp.MustCompile(`http"?[=:]"?(127\.0\.0\.1:\d+)`).FindStringSubmatch(line)
	if address == nil {
		p.t.Fatalf("no address in %s", line)
	}
	return "http://" + address[1]
}

func (s *shop) enqueue(n int) {
	s.t.Helper()
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = outbox.Message{Topic: "orders", Key: fmt.Sprint(i), Payload: fmt.Appendf(nil, `{"n":%d}`, i)}
	}
	if path, ok := strings.CutPrefix(s.db, "sqlite:"); ok {
		s.enqueueSQLite(path, msgs)
	} else {
		s.enqueuePostgres(msgs)
	}
}

func (s *shop) enqueuePostgres(msgs []outbox.Message) {
	s.t.Helper()
	conn, err := pgx.Connect(s.t.Context(), s.db)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close(context.WithoutCancel(s.t.Context()))
	err = pgx.BeginFunc(s.t.Context(), conn, func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).Enqueue(s.t.Context(), tx, msgs...)
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) enqueueSQLite(path string, msgs []outbox.Message) {
	s.t.Helper()
	db, err := sql.Open("sqlite", sqlitestore.DSN(path))
	if err != nil {
		s.t.Fatal(err)
	}
	defer db.Close()
	tx, err := db.BeginTx(s.t.Context(), nil)
	if err == nil {
		if err = outbox.NewWriter(sqlitestore.SQL{}).Enqueue(s.t.Context(), tx, msgs...); err == nil {
			err = tx.Commit()
		}
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// receive takes n messages from the queue and returns how often each came.
func (s *shop) receive(n int) map[string]int {
	s.t.Helper()
	got := make(map[string]int)
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	for len(got) < n {
		out, err := s.sqs.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: s.url, MaxNumberOfMessages: 10, WaitTimeSeconds: 1})
		if err != nil {
			s.t.Fatalf("%d of %d messages: %v", len(got), n, err)
		}
		for _, m := range out.Messages {
			got[aws.ToString(m.Body)]++
		}
	}
	return got
}

func (s *shop) inQueue() string {
	s.t.Helper()
	out, err := s.sqs.GetQueueAttributes(s.t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: s.url, AttributeNames: []types.QueueAttributeName{"All"}})
	if err != nil {
		s.t.Fatal(err)
	}
	return out.Attributes["ApproximateNumberOfMessages"]
}

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	resp, err := programs.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// await asks until the answer is as wanted.
func await(t *testing.T, url string, status int, text string) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for {
		code, body := get(t, url)
		if code == status && strings.Contains(body, text) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s still says %d %s, not %d with %s", url, code, end(body), status, text)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
