package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/test/internal/ministack"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pypi"
)

// orderSystem is examples/node at work. Its programs have only the privileges that its README names.
type orderSystem struct {
	db                   *pgxpool.Pool
	sqs                  *sqs.Client
	api, relay, consumer *programs.Process
	apiURL               string
	apiRole, billingRole string
}

// The example runs by the commands of its README, and bears the failures that the README lists.
func TestTheOrderSystem(t *testing.T) {
	t.Parallel()
	s := followReadme(t)
	t.Run("an order and its message, or neither", s.bothOrNeither)
	t.Run("a failure holds back only its own order", s.orderAfterFailure)
	t.Run("poison", s.poison)
	t.Run("database unavailable", s.outage)
	running := []*programs.Process{s.api, s.relay, s.consumer}
	for _, p := range running {
		p.End(syscall.SIGINT)
	}
	for i, p := range running {
		if p.Code() != 0 {
			t.Errorf("program %d: exit code %d after Ctrl-C", i+1, p.Code())
		}
	}
}

// followReadme runs each command of the README's transcripts, and compares the output.
func followReadme(t *testing.T) *orderSystem {
	emulator, err := ministack.Start(t.Context())
	if errors.Is(err, pypi.ErrNoPython) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = emulator.Close() })
	s := &orderSystem{db: emptyDatabase(t), sqs: sqs.New(sqs.Options{
		Region: "us-east-1", BaseEndpoint: &emulator.Endpoint, Credentials: credentials.NewStaticCredentialsProvider("any", "any", ""),
	})}
	dir, owner := npm.Project(t, example), s.db.Config().ConnString()
	schema, err := os.ReadFile(example + "/schema.sql")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "schema.sql"), schema, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	env := programs.Environment(t, "POSTRIDER_DB="+owner, "POSTRIDER_HTTP=127.0.0.1:0", "PORT=0", "PSQLRC="+os.DevNull, "no_proxy=127.0.0.1",
		"AWS_ENDPOINT_URL="+emulator.Endpoint, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=any", "AWS_SECRET_ACCESS_KEY=any",
		"PATH="+filepath.Dir(programs.Path(programs.Postrider))+":"+os.Getenv("PATH"))
	readme, err := os.ReadFile(example + "/README.md")
	if err != nil {
		t.Fatal(err)
	}
	const shownURL = "http://127.0.0.1:3000"
	var billing string
	for _, block := range regexp.MustCompile("(?s)```(console|text)\n(.*?)```").FindAllStringSubmatch(string(readme), -1) {
		if block[1] == "text" {
			awaitLines(t, s.consumer, block[2])
			continue
		}
		for _, step := range strings.Split("\n"+block[2], "\n$ ")[1:] {
			command, shown, _ := strings.Cut(step, "\n")
			shell := []string{"-c", `unset HOST; cd "$0" && exec ` + strings.ReplaceAll(command, shownURL, s.apiURL), dir}
			start := func(db string) *programs.Process {
				p := programs.Start(t, append(env, "DATABASE_URL="+db), "/bin/sh", shell...)
				awaitLines(t, p, strings.ReplaceAll(shown, ":3000", ":…"))
				return p
			}
			switch {
			case command == "node api.js":
				writer, consumer := logins(t, s.db)
				s.apiRole, s.billingRole, billing = `"`+writer.User.Username()+`"`, `"`+consumer.User.Username()+`"`, consumer.String()
				s.exec(t, `GRANT SELECT, INSERT, UPDATE ON orders TO `+s.apiRole+`; GRANT INSERT ON ledger TO `+s.billingRole)
				s.api = start(writer.String())
				s.apiURL = s.api.Said("listening on ")
			case command == "node consumer.js":
				s.consumer = start(billing)
			case strings.HasPrefix(command, "postrider relay "):
				s.relay = start(owner)
			default:
				if strings.HasPrefix(command, "postrider replay ") {
					// The consumer can be faster than the relay's record that it has sent the messages.
					programs.Eventually(t, "both are sent", nil, func() error {
						_, out, _ := programs.Run(t, env, programs.Postrider, "list")
						return programs.Unless(strings.Count(out, " sent ") == 2, "%s", out)
					})
				}
				code, out, stderr := programs.Run(t, append(env, "DATABASE_URL="+owner), "/bin/sh", shell...)
				if err := hasLines(out, shown); err != nil || code != 0 {
					t.Fatalf("%s: exit code %d, %v\n%s", command, code, err, stderr)
				}
			}
		}
	}
	return s
}

func (s *orderSystem) bothOrNeither(t *testing.T) {
	const order = `{"id":"a","customer":"C:\\101 é","amountCents":1}`
	s.post(t, "/orders", order, 201)
	s.post(t, "/orders", order, 409)
	for _, bad := range []string{``, `{`, `[]`, `{"id":"b"}`, `{"id":"b","customer":"\u0000","amountCents":1}`, `{"id":"b","customer":"\uffff","amountCents":1}`,
		`{"id":"b","customer":"c","amountCents":1e10}`, `{"id":"` + strings.Repeat("k", 1025) + `","customer":"c","amountCents":1}`} {
		s.post(t, "/orders", bad, 400)
	}
	for _, id := range []string{"4711", "unknown", "%00"} {
		s.post(t, "/orders/"+id+"/cancel", "", 404)
	}
	// Without the writer's role the enqueue fails, after the order's INSERT.
	writer := strings.Replace(s.apiRole, "_shop", "_writer", 1)
	s.exec(t, `REVOKE `+writer+` FROM `+s.apiRole)
	s.post(t, "/orders", `{"id":"b","customer":"c","amountCents":1}`, 500)
	s.exec(t, `GRANT `+writer+` TO `+s.apiRole)

	s.exec(t, `CREATE VIEW messages AS TABLE postrider.log_0 UNION ALL TABLE postrider.log_1 UNION ALL TABLE postrider.log_2 UNION ALL TABLE postrider.log_3`)
	s.await(t, `SELECT string_agg(id, ' ' ORDER BY id) FROM orders`, "4711 a")
	s.await(t, `SELECT string_agg(concat_ws(' ', topic, key, type, content_type, headers->>'source', convert_from(payload, 'UTF8')), '; ') FROM messages WHERE key <> '4711'`,
		"orders a order.created application/json shop "+order)
	s.await(t, `SELECT string_agg(customer, '; ') FROM ledger WHERE order_id = 'a'`, `C:\101 é`)
}

func (s *orderSystem) orderAfterFailure(t *testing.T) {
	s.maxReceiveCount(t, 1000)
	s.exec(t, `ALTER TABLE ledger ADD CONSTRAINT refused CHECK (cents <> 77)`)
	s.post(t, "/orders", `{"id":"held","customer":"c","amountCents":77}`, 201)
	s.post(t, "/orders/held/cancel", "", 200)
	awaitLines(t, s.consumer, `attempt 2 of … "refused"`)
	s.post(t, "/orders", `{"id":"other","customer":"c","amountCents":5}`, 201)
	const booked = `SELECT coalesce(string_agg(cents::text, ' ' ORDER BY entry), '') FROM ledger WHERE order_id IN ('held', 'other')`
	s.await(t, booked, "5")
	s.exec(t, `ALTER TABLE ledger DROP CONSTRAINT refused`)
	s.await(t, booked, "5 77 -77")
}

// Neither a payload that is no JSON nor another program's message stops the consumer or the key.
func (s *orderSystem) poison(t *testing.T) {
	s.maxReceiveCount(t, 2)
	s.exec(t, `SELECT postrider.enqueue(topic => 'orders', key => 'p', type => 'order.created', payload => 'no JSON')`)
	_, err := s.sqs.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: s.queue(t, "orders.fifo"), MessageBody: aws.String("hello"), MessageGroupId: aws.String("p"), MessageDeduplicationId: aws.String("1"),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.post(t, "/orders", `{"id":"p","customer":"c","amountCents":9}`, 201)
	s.await(t, `SELECT coalesce(string_agg(cents::text, ' '), '') FROM ledger WHERE order_id = 'p'`, "9")
	s.awaitWaiting(t, "dead-orders.fifo", "2")
}

// A message waits in the queue, without a delivery, until the consumer can reach its database.
func (s *orderSystem) outage(t *testing.T) {
	s.exec(t, `ALTER ROLE `+s.billingRole+` NOLOGIN`)
	programs.Eventually(t, "the consumer notices", nil, func() error {
		s.exec(t, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '`+strings.Trim(s.billingRole, `"`)+`'`)
		return hasLines(s.consumer.Output.String(), "trying again … not permitted to log in")
	})
	s.post(t, "/orders", `{"id":"late","customer":"c","amountCents":3}`, 201)
	s.awaitWaiting(t, "orders.fifo", "1")
	tries := strings.Count(s.consumer.Output.String(), "trying again")
	awaitLines(t, s.consumer, strings.Repeat("trying again …\n", tries+2))
	s.exec(t, `ALTER ROLE `+s.billingRole+` LOGIN`)
	s.await(t, `SELECT count(*)::text FROM ledger WHERE order_id = 'late'`, "1")
	if hasLines(s.consumer.Output.String(), "attempt … not permitted to log in") == nil {
		t.Error("the outage has cost a delivery")
	}
}

func (s *orderSystem) post(t *testing.T, path, body string, status int) {
	t.Helper()
	resp, err := (&http.Client{Timeout: programs.Patience}).Post(s.apiURL+path, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if answer, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !json.Valid(answer) {
		t.Errorf("POST %s %.80s: %s %s, want %d and JSON", path, body, resp.Status, answer, status)
	}
}

func (s *orderSystem) exec(t *testing.T, sql string) {
	t.Helper()
	if _, err := s.db.Exec(t.Context(), sql); err != nil {
		t.Fatalf("%v in\n%s", err, sql)
	}
}

// await waits until the query returns the text.
func (s *orderSystem) await(t *testing.T, query, want string) {
	t.Helper()
	programs.Eventually(t, query, nil, func() error {
		var got string
		err := s.db.QueryRow(t.Context(), query).Scan(&got)
		return errors.Join(err, programs.Unless(got == want, "%q, want %q", got, want))
	})
}

func (s *orderSystem) queue(t *testing.T, name string) *string {
	t.Helper()
	out, err := s.sqs.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		t.Fatal(err)
	}
	return out.QueueUrl
}

func (s *orderSystem) attribute(t *testing.T, queue string, name types.QueueAttributeName) string {
	t.Helper()
	out, err := s.sqs.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: s.queue(t, queue), AttributeNames: []types.QueueAttributeName{name}})
	if err != nil {
		t.Fatal(err)
	}
	return out.Attributes[string(name)]
}

func (s *orderSystem) awaitWaiting(t *testing.T, queue, want string) {
	t.Helper()
	programs.Eventually(t, "messages in "+queue, nil, func() error {
		got := s.attribute(t, queue, types.QueueAttributeNameApproximateNumberOfMessages)
		return programs.Unless(got == want, "%s, want %s", got, want)
	})
}

// maxReceiveCount changes that number in the example's redrive policy.
func (s *orderSystem) maxReceiveCount(t *testing.T, n int) {
	t.Helper()
	var policy map[string]any
	if err := json.Unmarshal([]byte(s.attribute(t, "orders.fifo", types.QueueAttributeNameRedrivePolicy)), &policy); err != nil {
		t.Fatal(err)
	}
	policy["maxReceiveCount"] = fmt.Sprint(n)
	text, _ := json.Marshal(policy)
	_, err := s.sqs.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: s.queue(t, "orders.fifo"), Attributes: map[string]string{"RedrivePolicy": string(text)}})
	if err != nil {
		t.Fatal(err)
	}
}

func awaitLines(t *testing.T, p *programs.Process, shown string) {
	t.Helper()
	programs.Eventually(t, "the output", &p.Output.News, func() error { return hasLines(p.Output.String(), shown) })
}

// hasLines returns nil if the output has the shown lines in their order. "…" stands for any text.
func hasLines(output, shown string) error {
	pattern := "(?m)"
	for line := range strings.Lines(shown) {
		if line = strings.TrimSpace(line); line != "…" {
			pattern += "^ *" + strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*") + " *$(?s:.*)"
		}
	}
	return programs.Unless(regexp.MustCompile(pattern).MatchString(output), "want\n%s\nbut it printed\n%s", shown, output)
}
