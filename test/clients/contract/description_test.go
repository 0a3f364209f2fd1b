//go:build unix

package contract

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// description sets up a worker. It arrives as JSON in the variable WORKER. The workers also run with the packages of
// the latest release, so they use a newer option only if the description asks for it.
type description struct {
	Handlers []handler `json:"handlers"`
	// Events are the event types that each typed topic declares, beside the messages without a type.
	Events  []string `json:"events"`
	Pool    int      `json:"pool"`     // the size of the application's pool; 8
	LeaseMS int      `json:"lease_ms"` // 15 s
	DrainMS int      `json:"drain_ms"` // the product's default
	// Separate makes one call for each handler. The first gets the port.
	Separate bool `json:"separate"`
	// Wait asks the call to wait for its database. Go always waits.
	Wait bool `json:"wait"`
	// Pooler turns prepared statements off.
	Pooler bool `json:"pooler"`
	// Pings makes Python's sync pools test a connection before they lend it, as Go's does.
	Pings bool `json:"pings"`
	// LingerMS is how long asyncio's loop runs on after the worker has stopped.
	LingerMS int `json:"linger_ms"`
	// SQL gives Go's handlers of the kind inTransaction a *sql.Tx.
	SQL bool `json:"sql"`
	// Psycopg2 gives the worker with threads that driver, without a pool.
	Psycopg2 bool `json:"psycopg2"`
	// RelayPool gives Go's relay a pool of its own, as a child always has.
	RelayPool bool `json:"relay_pool"`
	// Framework starts the worker with threads in an application context of Flask, and that for asyncio in one of
	// Quart. Django gets its default connections: no pool, and CONN_MAX_AGE 0.
	Framework bool `json:"framework"`
	// RunSteps are the steps for the runs of schedules, whose payloads have only a time.
	RunSteps []step `json:"run_steps"`
	// CallerTrace is the id of a trace that is current when the worker is started.
	CallerTrace string `json:"caller_trace"`
	DatabaseURL string `json:"database_url"` // the URL of the scenario's database
	Release     string `json:"-"`            // the commit of its package and binary; this checkout
	// Gates is a folder with a file for each open gate. By default, each worker has its own.
	Gates string `json:"gates"`

	// These are filled in when the worker starts.
	Binary string `json:"binary"`
	HTTP   string `json:"http"`
}

type handler struct {
	Name        string `json:"name"`
	Topic       string `json:"topic"`        // the name
	Concurrency int    `json:"concurrency"`  // 1
	TimeoutMS   int    `json:"timeout_ms"`   // 10 minutes
	MaxAttempts int    `json:"max_attempts"` // 10
	RetryMS     int    `json:"retry_ms"`     // the time between attempts; 50 ms
	Kind        kind   `json:"kind"`         // the variant's
	Event       string `json:"event"`        // the one of Events that it takes; the messages without a type
	BatchSize   int    `json:"batch_size"`   // 100
	Continue    string `json:"continue"`     // the old name; none
	// Ignore lists the types of its topic that need no function. It is for typed handlers.
	Ignore []string `json:"ignore"`
	// GiveUp adds a give-up function. In events, receipts and effects its name is giveUpOf(Name).
	GiveUp bool `json:"give_up"`
	// Cron adds a schedule.
	Cron     string `json:"cron"`
	TimeZone string `json:"time_zone"`
}

func giveUpOf(handler string) string { return "give up " + handler }

// kind says how a handler is declared. Go's worker cannot mix untyped handlers with the others.
type kind string

const (
	untyped       kind = "" // takes raw messages
	inTransaction kind = "handle"
	call          kind = "call"
	batch         kind = "batch"
	// task is a backend of django.tasks with one queue. Its topic must be its name, and its messages have no key.
	task kind = "task"
)

func (d description) withDefaults() description {
	d.Pool = cmp.Or(d.Pool, 8)
	d.LeaseMS = cmp.Or(d.LeaseMS, 15_000)
	d.Events = append([]string{}, d.Events...) // a list in JSON, also if empty
	d.Handlers = slices.Clone(d.Handlers)
	for i := range d.Handlers {
		h := &d.Handlers[i]
		h.Topic = cmp.Or(h.Topic, h.Name)
		h.Concurrency = cmp.Or(h.Concurrency, 1)
		h.MaxAttempts = cmp.Or(h.MaxAttempts, 10)
		h.RetryMS = cmp.Or(h.RetryMS, 50)
		h.BatchSize = cmp.Or(h.BatchSize, 100)
	}
	return d
}

// payload is what a message asks of its handler. A worker prints "started HANDLER KEY" before the
// steps, and "ended HANDLER KEY" after them, also after an error. A batch takes the steps of each of its
// messages in turn. A call or a task has no transaction, so its statements use the application's pool.
type payload struct {
	N     int    `json:"n"`
	Steps []step `json:"steps"`
	// GiveUp has the steps of the give-up function.
	GiveUp []step `json:"give_up,omitempty"`
}

type step struct {
	Do  string `json:"do"`
	Arg string `json:"arg"`
}

var (
	// insert adds the handler's name, the key and N to the table effects.
	insert = step{Do: "insert"}
	// commit commits the handler's transaction, in the way that its driver offers.
	commit = step{Do: "commit"}
	// usePool runs a query on a second connection of the application's pool.
	usePool = step{Do: "pool"}
	// postpone snoozes the message for an hour.
	postpone = step{Do: "postpone"}
	// killProcess ends the worker with SIGKILL.
	killProcess = step{Do: "kill"}
	// reportContext prints "context KEY TRACE VALUE", and then changes the value. The caller of the
	// worker has set it to "caller", in the language's kind of context. With Framework, the value is also in
	// g, or in a setting of Django's connection.
	reportContext = step{Do: "context"}
)

func fail(text string) step { return step{"fail", text} }

// failUntil fails with the gate's name as the error, unless the test has opened that gate.
func failUntil(gate string) step { return step{"closed", gate} }

// reject fails with a permanent error.
func reject(text string) step { return step{"reject", text} }

func execute(statement string) step { return step{"execute", statement} }

// waitFor waits until the test opens a gate, or the handler is cancelled.
func waitFor(gate string) step { return step{"wait", gate} }

// hangUntil waits until the test opens a gate, and ignores cancellation.
func hangUntil(gate string) step { return step{"hang", gate} }

// outlast waits until the handler is cancelled, prints "cancelled KEY", and then acts like hangUntil.
func outlast(gate string) step { return step{"outlast", gate} }

// streamUntil acts like waitFor in code that the driver calls: the destination of a COPY, the iterator of
// executemany, or the callback of a batch.
func streamUntil(gate string) step { return step{"stream", gate} }

// snoozeUntil snoozes the message for 200 ms, unless the test has opened a gate.
func snoozeUntil(gate string) step { return step{"snooze", gate} }

// sleep ends early if the handler is cancelled.
func sleep(d time.Duration) step { return step{"sleep", strconv.FormatInt(d.Milliseconds(), 10)} }

// block stops the event loop, or holds Python's interpreter lock. Go has nothing like it.
func block(d time.Duration) step { return step{"block", strconv.FormatInt(d.Milliseconds(), 10)} }
