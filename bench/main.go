// Command bench measures this project and its peers on one PostgreSQL server of
// its own, in turns, and prints a Markdown document:
//
//	go run ./bench                            # all sections
//	go run ./bench drain --n 200000 --rounds 3
//	go run ./bench drain --contenders select,postrider
//
// Sections drain, latency and kafka make the comparison in docs/reference/comparison.md.
// Debezium needs Java and Maven, and is left out without Java.
//
// Section wal is about the write-ahead log: how fast a backlog is drained that
// waits in a replication slot, at 1, 10 and 1000 messages a transaction, and what
// commits meanwhile, by a bare reader of pgoutput and by this project.
//
// Section brokers has each publisher beside a bare loop over its client library.
//
// Section receivers has a relay in front of webhooks that answer late, or refuse some messages.
//
// Section fairness measures quiet traffic beside hot keys, busy tenants, a replay and refused messages.
//
// Section workers has handlers in Node.js and Python beside pg-boss and procrastinate.
//
// Section calls has handlers without a transaction, beside Graphile Worker.
//
// Section idle has what installations without messages cost their database, beside River and pg-boss.
// Section wake has the latency of their first message, beside River and Graphile Worker.
// Section commit has what producers pay for the trigger at commit.
//
// Section enqueue has what a message adds to a transaction in Node.js and Python.
// Section bulk has 10,000 typed messages beside one INSERT.
// Section encode has a large typed payload in Python beside json.dumps.
//
// Section sustained has the highest rate that writers and one relay keep up together.
//
// Section batches has batch handlers with a bulk insert: Node.js beside pg-boss, Go and Python beside single messages.
//
// Section capture has updates of a captured table beside explicit enqueues, a bulk update and a backfill.
//
// Section timers has the cost of scheduling, how late timers fire beside many that wait, and a burst beside live messages.
//
// Section mysql starts MySQL and MariaDB, and measures producers, a backlog and latency on each.
//
// Each contender runs as a process of its own, so that its memory and processor
// time are its own. Progress goes to the standard error. Nothing is asserted.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/postrider/postrider/bench/contender"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdin, os.Stdout)
	stop()
	if errors.Is(err, flag.ErrHelp) {
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdin io.Reader, stdout io.Writer) error {
	if len(args) > 0 && args[0] == runOneCommand {
		return runOne(ctx, stdin, stdout)
	}
	if len(args) == 2 && args[0] == workerCommand {
		return runGoWorker(ctx, args[1], stdin, stdout)
	}
	if len(args) == 2 && args[0] == idleCommand {
		return runIdle(ctx, args[1])
	}
	if asksForIDs(args) {
		return listIDs(stdout)
	}
	o, err := parse(args)
	if err != nil {
		return err
	}
	return measure(ctx, o, stdout)
}

// asksForIDs reports whether the flag contenders has no value.
func asksForIDs(args []string) bool {
	at := slices.IndexFunc(args, func(arg string) bool { return strings.Trim(arg, "-=") == "contenders" })
	return at >= 0 && (at == len(args)-1 || strings.HasPrefix(args[at+1], "-"))
}

// knownContenders has the id and name of all that --contenders can select.
func knownContenders() []contender.Entry {
	all := slices.Clone(contender.All)
	for _, c := range idleContenders("") {
		if _, err := contender.Find(c.id); err != nil {
			all = append(all, contender.Entry{ID: c.id, Name: c.name})
		}
	}
	return all
}

func listIDs(w io.Writer) error {
	for _, e := range knownContenders() {
		if _, err := fmt.Fprintf(w, "%-22s%s\n", e.ID, e.Name); err != nil {
			return err
		}
	}
	return nil
}

// options of a whole run.
type options struct {
	sections      []section
	n             int           // messages of a drain
	depths        []int         // messages of a drain whose depth is compared
	sent          int           // published rows
	connections   []int         // of producers
	routes        []int         // of one relay
	answers       []int         // milliseconds that receivers of webhooks take
	batch         int           // messages of a batch handler's transaction, at most
	rate          int           // messages per second whose latency is measured
	span          time.Duration // how long producers and latency are measured
	idle          time.Duration // how long an idle contender is measured
	installations int           // of each contender in section wake
	silences      int           // of each installation in section wake
	rounds        int           // how often each contender runs
	limit         time.Duration // after which a run of a slow contender is cut off
	verify        bool          // that all messages come, and in order
	contenders    []string      // ids; empty: those of the section
	before        string        // another build of this program
	release       string        // another build of postrider
	cases         []string      // of section fairness; empty: all
	profiles      string        // a folder
	settings      map[string]string
}

func parse(args []string) (options, error) {
	o := options{settings: map[string]string{}}
	for len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		i := slices.IndexFunc(sections, func(s section) bool { return s.name == args[0] })
		if i < 0 {
			return o, fmt.Errorf("no section is called %q; there are %s", args[0], sectionNames())
		}
		o.sections, args = append(o.sections, sections[i]), args[1:]
	}
	if len(o.sections) == 0 {
		o.sections = sections
	}
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.IntVar(&o.n, "n", 200_000, "messages of a drain; section mysql takes half, workers, calls and bulk a twentieth, and batches up to a quarter")
	flags.IntVar(&o.batch, "batch", 100, "the batch size in section batches")
	flags.IntVar(&o.rounds, "rounds", 3, "how often each contender runs")
	flags.IntVar(&o.installations, "installations", 25, "how many of each contender wait at the same time in section wake, each with its own database")
	flags.IntVar(&o.silences, "silences", 2, "how many silences section wake measures, instead of rounds")
	numbers(flags, &o.depths, "depths", "5000,200000,1000000", "`numbers` of messages of a drain in section depth")
	numbers(flags, &o.connections, "connections", "8,32", "`numbers` of connections in the sections producers and commit")
	numbers(flags, &o.answers, "answers", "200,1000,3000,20000", "`milliseconds` that an answer takes in section receivers")
	numbers(flags, &o.routes, "routes", "1,100,1000", "`numbers` of routes in section routes")
	flags.IntVar(&o.sent, "sent", 5_000_000, "published rows in section sent")
	flags.IntVar(&o.rate, "rate", 2000, "messages per second in section latency; section mysql takes half, and section sustained begins with it")
	flags.DurationVar(&o.span, "span", 3*time.Second, "how long producers and latency are measured; section trickle takes three times as long")
	flags.DurationVar(&o.idle, "idle", time.Minute, "how long section idle measures, after a silence that is a sixth longer; section wake is silent for this long, and section routes takes a sixth")
	flags.BoolVar(&o.verify, "verify", false, "fail when not all messages come, or one overtakes another of its key where the contender promises an order")
	flags.DurationVar(&o.limit, "limit", 5*time.Second, "after which a slow contender's run is cut off")
	flags.StringVar(&o.before, "before", "", "an earlier build of this `program`; its relay runs in the same rounds, where contenders are processes")
	flags.StringVar(&o.release, "release", "", "an earlier build of the `program` postrider, for the sections idle, wake and fairness; cases with tenants need tenant_header")
	flags.Func("cases", "only these `names` of section fairness, with commas between: "+strings.Join(neighbourNames(), ", "), func(text string) error {
		o.cases = strings.Split(text, ",")
		for _, name := range o.cases {
			if !slices.Contains(neighbourNames(), name) {
				return fmt.Errorf("no case is called %q; there are %s", name, strings.Join(neighbourNames(), ", "))
			}
		}
		return nil
	})
	flags.StringVar(&o.profiles, "profiles", "", "a `folder` for a profile of each run")
	contenders := flags.String("contenders", "", "only these contenders, by `ids` with commas between; without a value it lists the ids")
	flags.Func("set", "a `name=value` of the server's settings; may be repeated", func(text string) error {
		name, value, ok := strings.Cut(text, "=")
		if !ok {
			return fmt.Errorf("%q is not written name=value", text)
		}
		o.settings[name] = value
		return nil
	})
	flags.SetOutput(io.Discard) // main says what is wrong
	if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(os.Stderr, "bench [section...] [flags]\nsections: %s\n", sectionNames())
		flags.SetOutput(os.Stderr)
		flags.PrintDefaults()
		return o, err
	} else if err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("%q: sections come before flags", flags.Arg(0))
	}
	if o.n <= 0 || o.batch <= 0 || o.sent <= 0 || o.rate <= 0 || o.rounds <= 0 || o.installations <= 0 || o.silences <= 0 || o.span <= 0 || o.idle <= 0 || o.limit <= 0 {
		return o, errors.New("numbers and times must be positive")
	}
	if strings.Contains(o.release, "/") { // workers run in another directory
		var err error
		if o.release, err = filepath.Abs(o.release); err != nil {
			return o, err
		}
	}
	if *contenders != "" {
		o.contenders = strings.Split(*contenders, ",")
		for _, id := range o.contenders {
			if !slices.ContainsFunc(knownContenders(), func(e contender.Entry) bool { return e.ID == id }) {
				return o, fmt.Errorf("no contender is called %q; --contenders without a value lists them", id)
			}
		}
	}
	return o, nil
}

// numbers adds a flag for positive numbers with commas between.
func numbers(flags *flag.FlagSet, to *[]int, name, standard, usage string) {
	set := func(text string) error {
		*to = nil
		for part := range strings.SplitSeq(text, ",") {
			n, err := strconv.Atoi(part)
			if err != nil || n <= 0 {
				return fmt.Errorf("%q is no positive number", part)
			}
			*to = append(*to, n)
		}
		return nil
	}
	if err := set(standard); err != nil {
		panic(err) // it is written above
	}
	flags.Func(name, usage+", with commas between; default "+standard, set)
}

// section is one question and its tables.
type section struct {
	name string
	run  func(b *bench, ctx context.Context) error
}

var sections = []section{
	{"drain", (*bench).drainSection},
	{"slow", (*bench).slowSection},
	{"depth", (*bench).depthSection},
	{"sent", (*bench).sentSection},
	{"held", (*bench).heldSection},
	{"relays", (*bench).relaysSection},
	{"producers", (*bench).producersSection},
	{"enqueue", (*bench).enqueueSection},
	{"bulk", (*bench).bulkSection},
	{"encode", (*bench).encodeSection},
	{"sustained", (*bench).sustainedSection},
	{"latency", (*bench).latencySection},
	{"trickle", (*bench).trickleSection},
	{"idle", (*bench).idleSection},
	{"wake", (*bench).wakeSection},
	{"commit", (*bench).commitSection},
	{"routes", (*bench).routesSection},
	{"wal", (*bench).walSection},
	{"retention", (*bench).retentionSection},
	{"handlers", (*bench).handlersSection},
	{"workers", (*bench).workersSection},
	{"calls", (*bench).callsSection},
	{"batches", (*bench).batchesSection},
	{"timers", (*bench).timersSection},
	{"verify", (*bench).verifySection},
	{"capture", (*bench).captureSection},
	{"brokers", (*bench).brokersSection},
	{"receivers", (*bench).receiversSection},
	{"kafka", (*bench).kafkaSection},
	{"busykey", (*bench).busyKeySection},
	{"fairness", (*bench).fairnessSection},
	{"mysql", (*bench).mysqlSection},
}

func sectionNames() string {
	names := make([]string, len(sections))
	for i, s := range sections {
		names[i] = s.name
	}
	return strings.Join(names, ", ")
}
