package simulation

import (
	"math"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/admin"
)

// history is what applications, receivers and operators have seen in a run. Its times count from the
// start of the run, and are not scaled.
type history struct {
	messages     []*message
	byID         map[uuid.UUID]*message
	routes       []*routeHistory
	relays       []*lifetime
	disturbances []span // faults and handovers, which may delay any message
}

const forever = time.Duration(math.MaxInt64 / 2)

type span struct{ from, to time.Duration }

func (s span) overlaps(other span) bool { return s.from <= other.to && other.from <= s.to }

func (s span) contains(at time.Duration) bool { return s.from <= at && at <= s.to }

type message struct {
	id                 uuid.UUID
	name, topic, key   string
	notBefore, expires time.Duration // 0: not set
	tx                 *transaction
	index              int        // in its transaction
	erased             *span      // when an erasure ran
	on                 []delivery // by route
}

type transaction struct {
	span
	rollback bool
}

func (m *message) committed() bool { return !m.tx.rollback && m.tx.to != forever }

// delivery is what has happened to a message on one route.
type delivery struct {
	attempts []*attempt
	actions  []*action
	first    *attempt      // the first that arrived, apart from replays
	readAt   time.Duration // when a lease last handed it out
}

// attempt is one message in one call to a receiver.
type attempt struct {
	span
	by      *lifetime
	answer  answer
	replay  int64
	arrival int           // counts the arrivals of the run from 1; 0: it has not arrived
	readAt  time.Duration // of the delivery, when the attempt began
}

// action is an operator's action that has changed a message.
type action struct {
	span
	kind admin.Action
	undo bool // the message was discarded, so a retry restores its schedule
}

type routeHistory struct {
	began     time.Duration            // when it had a position on each shard
	shards    map[int]bool             // that have a position
	retired   bool                     // an operator has removed it
	renamed   map[string]bool          // its former names
	leasedAt  map[string]time.Duration // last, by name
	recreated bool                     // a relay took a lease under a former name
	pauses    map[string][]span        // by name
	outages   map[string][]span        // by topic; "" stands for all
}

// lifetime is one relay process.
type lifetime struct {
	span     // until it has exited
	name     string
	routes   []route
	serving  span            // from joining the roster until it is told to stop
	refused  answer          // what it gets for each message if it is misconfigured
	once     bool            // it calls RunOnce
	faults   []span          // when it may have lost a lease, or an outcome
	acquired []time.Duration // when it took leases
	exitErr  error
	busy     [][]span // by route: calls that used up its concurrency or its memory
}

// answer is a receiver's response to one message.
type answer string

const (
	unanswered  answer = ""
	accepted    answer = "accepted"
	long        answer = "long" // accepted after more than a lease
	retryable   answer = "500"
	snoozed     answer = "snooze" // for snoozeDelay
	permanent   answer = "400"
	lostAck     answer = "lost ack" // it arrives, but the relay gets a retryable error
	gateway     answer = "502"
	forbidden   answer = "403"
	hang        answer = "timeout"
	unavailable answer = "503"
	throttled   answer = "429"
	unreachable answer = "connection refused" // the check fails, too
	replaced    answer = "fenced"
	panicked    answer = "panic"
	crashed     answer = "crash"
)

const snoozeDelay = 5 * time.Second

// ambiguous reports whether either the message or the destination may be at fault.
func (a answer) ambiguous() bool { return a == gateway || a == forbidden || a == hang }

// costs reports whether guarantee 6 lets the answer count as an attempt.
func (a answer) costs() bool {
	return a.ambiguous() || a == retryable || a == permanent || a == lostAck || a == panicked || a == crashed
}

func (m *message) String() string { return m.name + "(" + m.topic + "," + m.key + ")" }
