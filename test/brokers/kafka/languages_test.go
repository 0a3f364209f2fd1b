package kafka_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/broker/kafkabroker"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/brokertest"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/sqlwait"
)

// The points at which a consumer is killed.
const (
	inHandler    = "handler" // the handler has made its change
	inCommit     = "commit"  // the server works on the COMMIT, and finishes it after the kill
	beforeOffset = "offset"  // the transaction is committed, and Kafka does not know it
)

// effects has no constraint against duplicates. Its trigger lets the test hold up a COMMIT.
const effects = `
CREATE TABLE effects (n bigserial, language text, id uuid, topic text, key text, type text, content_type text, headers jsonb, payload bytea);
CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(hashtext(NEW.id::text)); RETURN NULL; END';
CREATE CONSTRAINT TRIGGER hold AFTER INSERT ON effects INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hold()`

// A consumer with the package for Node.js is killed 20 times. Then one in Go takes over its inbox.
func TestKilledConsumerInNode(t *testing.T) {
	t.Parallel()
	r := &rig{onlyApache(t).Access, nil, newName(), t}
	node, err := exec.LookPath("node")
	if err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(npm.Project(t, "testdata"), "consumer.js")
	killAndTakeOver(t, r, "node", func(_ int, env []string) *programs.Process {
		r.removeMembers()
		return programs.Start(t, env, node, script)
	})
}

// The same in Python, where three Kafka clients take turns.
func TestKilledConsumerInPython(t *testing.T) {
	t.Parallel()
	r := &rig{onlyApache(t).Access, nil, newName(), t}
	python := pyclient.Python(t)
	script, err := filepath.Abs("testdata/consumer.py")
	if err != nil {
		t.Fatal(err)
	}
	killAndTakeOver(t, r, "python", func(life int, env []string) *programs.Process {
		// Three lives in a row have the same client, so each client is killed at each point.
		return programs.Start(t, env, python, script, []string{"confluent-kafka", "kafka-python", "aiokafka"}[life/3%3])
	})
}

// killAndTakeOver lets each life of a consumer get two messages further, and kills it at the second.
func killAndTakeOver(t *testing.T, r *rig, language string, start func(life int, env []string) *programs.Process) {
	const kills, forGo = 20, 6
	url := pgtest.Database(t)
	db, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	if _, err := pgstore.MigrateInbox(t.Context(), db, pgstore.Options{}); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(t.Context(), effects); err != nil {
		t.Fatal(err)
	}
	topic, msgs := r.topic(1, nil), assorted(t, 2*kills+forGo)
	publisher := r.publisher(topic)
	for _, m := range msgs { // one call would not keep the order of different keys
		brokertest.Publish(t, publisher, m)
	}
	holder, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close(context.Background())
	hold := func(sql string, args ...any) {
		if _, err := holder.Exec(t.Context(), sql, args...); err != nil {
			t.Fatal(err)
		}
	}

	next := 0 // the first message whose offset is not committed
	for life := range kills {
		// The last life ends in the handler, so Go finds a message half done.
		at, point := 2*life+1, []string{beforeOffset, inHandler, inCommit}[life%3]
		if point == inCommit {
			hold(`SELECT pg_advisory_lock(hashtext($1))`, msgs[at].ID.String())
		}
		p := start(life, programs.Environment(t, "BROKER="+r.Seeds()[0], "TOPIC="+topic, "GROUP="+r.name, "DATABASE_URL="+url,
			"STOP_ID="+msgs[at].ID.String(), "STOP_AT="+point,
			"PYTHONDONTWRITEBYTECODE=", "NODE_EXTRA_CA_CERTS=")) // if set, these slow down each start
		// Each life but the first begins with a redelivery.
		if first := p.Said("received "); first != msgs[next].ID.String() {
			t.Fatalf("life %d begins with %s, want message %d, %s", life, first, next, msgs[next].ID)
		}
		if point == inCommit {
			sqlwait.Some(t, programs.Patience, url, "the COMMIT waits", `SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'`)
		} else {
			p.Said("waiting at " + point)
		}
		p.Kill()
		hold(`SELECT pg_advisory_unlock_all()`)
		next = at
	}

	// Go reads the topic from its start, as a new group with the old name of the inbox.
	r.name = newName()
	var seen brokertest.Tally
	handle := inbox.New(pgstore.Inbox{DB: db}, "billing", inbox.Options{}).Handler(func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effects (language, id, topic, key, type, content_type, headers, payload) VALUES ('go', $1, $2, $3, $4, $5, $6, $7)`,
			m.ID, m.Topic, m.Key, m.Type, m.ContentType, m.Headers, m.Payload)
		return err
	})
	stop := r.consume(kafkabroker.ConsumerConfig{Topics: []string{topic}}, func(ctx context.Context, m outbox.Message) error {
		seen.Note(m)
		return handle(ctx, m)
	})
	r.nothingLeft(topic)
	if err := stop(); err != nil {
		t.Error(err)
	}

	type effect struct {
		Language string
		Message  outbox.Message
	}
	var want []effect
	for i, m := range msgs {
		if seen.Times(m) == 0 {
			t.Errorf("Go did not receive message %d", i)
		}
		if i == next {
			language = "go"
		}
		want = append(want, effect{language, m})
	}
	rows, _ := db.Query(t.Context(), `SELECT language, id, topic, coalesce(key, ''), coalesce(type, ''), content_type, headers, payload FROM effects ORDER BY id`)
	got, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (e effect, err error) {
		m := &e.Message
		err = row.Scan(&e.Language, &m.ID, &m.Topic, &m.Key, &m.Type, &m.ContentType, &m.Headers, &m.Payload)
		return e, err
	})
	if err != nil {
		t.Fatal(err)
	}
	byID := cmpopts.SortSlices(func(a, b effect) bool { return a.Message.ID.String() < b.Message.ID.String() })
	if diff := cmp.Diff(want, got, byID, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("effects (-want +got):\n%s", diff)
	}
}

// assorted returns messages of five kinds, which clients deliver in different shapes.
func assorted(t *testing.T, n int) []outbox.Message {
	msgs := brokertest.Orders(t, n)
	for i := range msgs {
		switch m := &msgs[i]; i % 5 {
		case 1:
			m.Payload, m.ContentType = []byte{0, 0xff, '\\', 0xc3}, "application/octet-stream"
		case 2:
			m.Payload, m.Key, m.Type = nil, "", ""
		case 3:
			m.Key, m.Headers = "Größe 📦", map[string]string{"tenant": "é", "empty": "", "größe": "1"}
		case 4:
			m.Headers = map[string]string{"content-type": "the user's own", "tenant": "a"} // they travel as one JSON object
		}
	}
	return msgs
}

// removeMembers takes killed consumers out of the group, so that the next one need not wait for the
// end of their sessions. KafkaJS has neither static membership nor manual assignment.
func (r *rig) removeMembers() {
	r.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(r.Seeds()...))
	if err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()
	programs.Eventually(r.t, "the group is empty", nil, func() error {
		describe := kmsg.NewPtrDescribeGroupsRequest()
		describe.Groups = []string{r.name}
		described, err := describe.RequestWith(r.t.Context(), client)
		if err != nil {
			return err
		}
		group := described.Groups[0]
		if len(group.Members) == 0 {
			if group.ErrorCode == kerr.GroupIDNotFound.Code {
				return nil
			}
			return kerr.ErrorForCode(group.ErrorCode)
		}
		leave := kmsg.NewPtrLeaveGroupRequest()
		leave.Group = r.name
		for _, m := range group.Members {
			leave.Members = append(leave.Members, kmsg.LeaveGroupRequestMember{MemberID: m.MemberID})
		}
		if _, err := leave.RequestWith(r.t.Context(), client); err != nil {
			return err
		}
		return fmt.Errorf("it had %d members", len(group.Members))
	})
}
