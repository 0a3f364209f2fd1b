package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/bench/contender"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/text/cmdline"
)

// TestMain lets the test binary be a contender's process, as the program is.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == runOneCommand || os.Args[1] == workerCommand || os.Args[1] == idleCommand) {
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// document runs sections in tiny sizes and returns the tables' rows by title. All
// messages must come, and those of a key in order.
func document(t *testing.T, args ...string) map[string][][]string {
	t.Helper()
	args = append(args, "--verify", "--rounds", "1", "--limit", "30s", "--set", "fsync=off", "--set", "full_page_writes=off")
	var out bytes.Buffer
	if err := run(t.Context(), args, strings.NewReader(""), &out); err != nil {
		t.Fatalf("%v\nwhat it printed until then:\n%s", err, &out)
	}
	tables, title := map[string][][]string{}, ""
	for line := range strings.Lines(out.String()) {
		line = strings.TrimSpace(line)
		if text, ok := strings.CutPrefix(line, "## "); ok {
			title = text
		}
		if strings.HasPrefix(line, "| ") && !strings.HasPrefix(line, "| ---") {
			tables[title] = append(tables[title], strings.Split(strings.Trim(line, "| "), " | "))
		}
	}
	return tables
}

// checkComparison runs the sections of the comparison page, and wants so many rows of
// throughput and of latency.
func checkComparison(t *testing.T, ids string, drains, latencies int) {
	t.Helper()
	tables := document(t, "drain", "held", "latency", "--contenders", ids, "--n", "300", "--rate", "100", "--span", "300ms")
	for title, want := range map[string]int{
		"Drain of 300 messages, the publisher takes no time":         drains,
		"Drain of 300 messages beside a transaction that stays open": drains,
		"Commit to publish at 100 messages/s":                        latencies,
	} {
		rows := tables[title]
		if len(rows) != want+1 {
			t.Errorf("%q has rows %v, want a header and %d contenders", title, rows, want)
		}
		for _, row := range rows {
			if len(row) != len(rows[0]) || strings.HasPrefix(row[1], "0 (") {
				t.Errorf("%q has the row %v, want a full one with a result", title, row)
			}
		}
	}
}

func TestComparisonWithPostriderAlone(t *testing.T) {
	checkComparison(t, "postrider,postrider_wal", 1, 2)
}

func TestComparisonWithPeers(t *testing.T) {
	testsize.Soak(t)
	ids, peers := "watermill_5000,watermill_poll,watermill_queue_5000,watermill_queue_poll,river,skip_locked_10000,skip_locked_poll", 4
	if kafkaServer() == "kafka" {
		ids, peers = ids+","+debeziumID, peers+1
	}
	checkComparison(t, ids, peers, peers)
}

func TestEveryContenderDrainsAll(t *testing.T) {
	testsize.Soak(t)
	tables := document(t, "drain", "--n", "300")
	rows := tables["Drain of 300 messages, the publisher takes no time"]
	entries := contender.Entries
	if os.Getenv("CI") == "" && !strings.Contains(fmt.Sprint(rows), "PgQ") { // only root on Debian can install it
		entries = slices.DeleteFunc(slices.Clone(entries), func(e contender.Entry) bool { return strings.HasPrefix(e.ID, "pgq") })
	}
	if kafkaServer() != "kafka" {
		entries = slices.DeleteFunc(slices.Clone(entries), func(e contender.Entry) bool { return e.ID == debeziumID })
	}
	if len(rows) != len(entries)+1 {
		t.Fatalf("%d rows, want a header and %d contenders: %v", len(rows), len(entries), tables)
	}
	for i, e := range entries {
		if row := rows[i+1]; row[0] != e.Name || row[7] != "300" {
			t.Errorf("row %d is %v, want %s with 300 messages", i+1, row, e.Name)
		}
	}
}

func TestEverySection(t *testing.T) {
	testsize.Soak(t)
	ids, debezium := "select,postrider,postrider_wal", []string{}
	if kafkaServer() == "kafka" {
		ids, debezium = ids+","+debeziumID, []string{debeziumName}
	}
	tables := document(t, "slow", "depth", "sent", "held", "relays", "producers", "commit", "latency", "trickle", "brokers", "receivers", "kafka",
		"--contenders", ids, "--n", "300", "--depths", "400", "--sent", "500", "--connections", "2",
		"--rate", "100", "--span", "300ms", "--answers", "100")
	for title, want := range map[string][]string{
		"Drain of 300 messages, the publisher takes 2ms a batch":     {"paged SELECT", "postrider"},
		"Depth of the backlog: 400":                                  {"paged SELECT", "postrider"},
		"Drain of 300 messages beside 500 published rows":            {"paged SELECT", "postrider"},
		"Drain of 300 messages beside a transaction that stays open": append([]string{"postrider"}, debezium...),
		"From PostgreSQL to Kafka":                                   append([]string{"bare loop", "postrider"}, debezium...),
		"Slow receivers of webhooks":                                 {"0s", "100ms"},
		"Two relays":                                                 {"postrider"},
		"Producers":                                                  {"order alone", "order + bare table", "order + postrider's Writer, Pgx", "order + postrider.enqueue()", "order + adopted table", "order + bare table, database/sql", "order + postrider's Writer, database/sql", "order + postrider's Writer, DirectSQL"},
		"The trigger at commit":                                      {"Writer, Pgx, 0.7.0", "Writer, Pgx", "postrider.enqueue(), 0.7.0", "postrider.enqueue()"},
		"Many messages in one transaction":                           {"30", "30", "300", "300"},
		"Commit to publish at 100 messages/s":                        append([]string{"postrider, source wal", "postrider"}, debezium...),
		"Trickle of 2 messages/s":                                    {"postrider", "postrider, source wal"},
		"Publishers beside their client libraries":                   {"kafka", "nats", "rabbitmq", "redis", "sqs", "eventbridge", "pubsub", "webhook"},
	} {
		rows := tables[title]
		if len(rows) != len(want)+1 {
			t.Errorf("%q has rows %v, want a header and one each for %v", title, rows, want)
			continue
		}
		for i, name := range want {
			row := rows[i+1]
			if row[0] != name || len(row) != len(rows[0]) {
				t.Errorf("row %d of %q is %v, want one for %s", i+1, title, row, name)
			}
			for _, cell := range row {
				if strings.HasPrefix(cell, "0 (") {
					t.Errorf("row %d of %q has a rate of nothing: %v", i+1, title, row)
				}
			}
		}
	}
}

func TestHandlers(t *testing.T) {
	testsize.Soak(t)
	var got []string
	for _, row := range document(t, "handlers", "--n", "500")["Handlers without a broker: 50 messages"] {
		got = append(got, row[0]+" "+row[5])
	}
	if want := []string{"contender messages", "bare loop 50", "postrider 50", "river 50"}; !slices.Equal(got, want) {
		t.Errorf("rows %q, want %q", got, want)
	}
}

// Old messages are deleted, or the section fails.
func TestRetention(t *testing.T) {
	testsize.Soak(t)
	if rows := document(t, "retention", "--n", "2000")["Old messages"]; len(rows) != 6 {
		t.Errorf("rows %v, want a header and 5 ways", rows)
	}
}

// One slot is enough for all, since every run drops its own.
func TestTheWriteAheadLog(t *testing.T) {
	testsize.Soak(t)
	tables := document(t, "wal", "latency", "--n", "400", "--rate", "100", "--span", "100ms", "--set", "max_replication_slots=1",
		"--contenders", "pgoutput_1,postrider_slot_1,pgoutput_10,postrider_slot_10,pgoutput_1000,postrider_slot_1000,stream,postrider_wal,postrider")
	bare, relay, stream := "pgoutput, bare", "postrider, source wal", "postrider's stream alone"
	var drained, followed []string
	for _, row := range tables["Drain of 400 messages that wait in a replication slot"] {
		drained = append(drained, row[0]+" "+row[1])
	}
	if want := []string{"contender messages a transaction", bare + " 1", relay + " 1", bare + " 10", relay + " 10", bare + " 1000", relay + " 1000"}; !slices.Equal(drained, want) {
		t.Errorf("drained are %q, want %q", drained, want)
	}
	for i, row := range tables["400 messages that commit meanwhile"] {
		followed = append(followed, row[0])
		if i > 0 && row[0] != stream && row[5] != "400" { // a busy machine may make that one late
			t.Errorf("%v, want 400 messages", row)
		}
	}
	if want := []string{"contender", bare, stream, relay, "postrider"}; !slices.Equal(followed, want) {
		t.Errorf("followed are %q, want %q", followed, want)
	}
}

func TestCheck(t *testing.T) {
	of := func(count, distinct, sum int) ran {
		return ran{count: count, outs: []outcome{{Tally: contender.Tally{Count: count, Distinct: distinct, Sum: sum}}}}
	}
	cut := of(2, 2, 3)
	cut.cut = true
	for _, c := range []struct {
		what string
		ran  ran
		task task
		all  bool
		ok   bool
	}{
		{"messages 0, 1, 2", of(3, 3, 3), task{n: 3}, true, true},
		{"messages 5, 6, 7", of(3, 3, 18), task{first: 5, n: 3}, true, true},
		{"a message too many", of(4, 4, 6), task{n: 3}, false, false},
		{"others than there were", of(3, 3, 4), task{n: 3}, false, false},
		{"cut off", cut, task{n: 3}, false, true},
		{"cut off where all are wanted", cut, task{n: 3}, true, false},
		{"nothing", of(0, 0, 0), task{n: 3}, false, false},
		{"nothing where it may stall", of(0, 0, 0), task{n: 3, stalls: true}, true, true},
	} {
		if err := c.ran.check(c.task, c.all); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

func TestFigures(t *testing.T) {
	if got := (spread{3, 1, 2}).median(); got != 2 {
		t.Errorf("the median of 3, 1, 2 is %v", got)
	}
	if got := (spread{4, 1, 2, 3}).median(); got != 2.5 {
		t.Errorf("the median of 4, 1, 2, 3 is %v", got)
	}
	if got := (spread{123_456, 1_234, 99}).rate(); got != "1.2k (99–123k)" {
		t.Errorf("the rate reads %q", got)
	}
	out := outcome{Tally: contender.Tally{Count: 300, Elapsed: 300 * time.Millisecond, ToFirst: 200 * time.Millisecond}}
	r := ran{outs: []outcome{out}, count: 300}
	if rate := r.rate(); rate != 1000 {
		t.Errorf("the rate is %v, want 1000", rate)
	}
	r.samples = []sample{
		{0, []int{0, 0}}, {time.Second, []int{100, 0}}, {2 * time.Second, []int{200, 10}}, {4 * time.Second, []int{250, 160}},
	}
	if rate, part := r.together(); rate != 100 || part != 0.25 {
		t.Errorf("together they make %v, of which the first %v; want 100 and 0.25", rate, part)
	}
}

func TestWrongArguments(t *testing.T) {
	for _, args := range [][]string{{"nonsense"}, {"drain", "--n", "0"}, {"--depths", "1,x"}, {"drain", "--rounds", "2", "slow"}, {"--set", "fsync"}, {"--cases", "nothing"}, {"drain", "--contenders", "nobody"}} {
		if _, err := parse(args); err == nil {
			t.Errorf("%v is taken", args)
		}
	}
}

func TestListOfContenders(t *testing.T) {
	var out bytes.Buffer
	if err := run(t.Context(), []string{"drain", "-contenders"}, nil, &out); err != nil || !strings.Contains(out.String(), "\npgq_1000 ") {
		t.Errorf("%v: %s", err, &out)
	}
}

// The other build runs the relay that is called "before".
func TestBefore(t *testing.T) {
	other := filepath.Join(t.TempDir(), "bench")
	if err := os.WriteFile(other, []byte("#!/bin/sh\ntouch \"$0.ran\"; exec "+cmdline.Quote(os.Args[0])+" $1"), 0o700); err != nil {
		t.Fatal(err)
	}
	rows := document(t, "depth", "--depths", "100", "--contenders", "postrider", "--before", other)["Depth of the backlog: 100"]
	if _, err := os.Stat(other + ".ran"); err != nil || len(rows) != 3 || rows[2][0] != "postrider, before" {
		t.Errorf("%v: %v", err, rows)
	}
}
