package storefindings

import (
	"fmt"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// MessageTable words the harmful changes to a shard's message table in PostgreSQL. Each Text is one
// complete sentence, because errors and logs quote it too. A parameter script is the SQL that fixes the problem.
type MessageTable struct {
	Shard int
	// Name and Sequence are quoted for SQL.
	Name, Sequence string
}

const canMiss = ", so relays can miss messages"

// The last step of a problem says what its SQL does.
const (
	runSQL      = "Run this SQL as the owner of the tables."
	runAlter    = runSQL + " It changes no message."
	runRenumber = runSQL + " It deletes no message, and makes relays send the affected ones, some perhaps twice." + enqueueWaits
	runCopy     = runSQL + " It deletes no message, and copies the missing ones to the message table." + enqueueWaits

	enqueueWaits = " Enqueueing can wait while it runs."
)

// harms returns a problem in spite of which relays continue. The title has a %d for the shard.
// The steps are sentences.
func (t MessageTable) harms(title, text, script string, steps ...string) admin.Damage {
	p := admin.Damage{Shard: t.Shard, Title: fmt.Sprintf(title, t.Shard), Text: text, Mend: script}
	for _, step := range steps {
		p.Next = phrase.Advise(p.Next, phrase.Say(step))
	}
	return p
}

// stops returns a problem that stops the shard.
func (t MessageTable) stops(title, text, script string, steps ...string) admin.Damage {
	p := t.harms(title, text, script, steps...)
	p.Stops = true
	return p
}

const sequenceOptions = " INCREMENT 1 NO MAXVALUE CACHE 1 NO CYCLE"

// SequenceAltered reports a sequence whose numbers may not be consecutive.
func (t MessageTable) SequenceAltered(increment, cache int64, cycle bool) admin.Damage {
	text := fmt.Sprintf("sequence %s was altered (increment %d, cache %d, cycle %t)"+canMiss, t.Sequence, increment, cache, cycle)
	return t.stops("the sequence of shard %d has unsafe options", text, "ALTER SEQUENCE "+t.Sequence+sequenceOptions, runAlter)
}

const runsOut = "shard %d will run out of sequence numbers"

// SequenceLimited reports a sequence with a lower maximum.
func (t MessageTable) SequenceLimited(largest int64) admin.Damage {
	text := fmt.Sprintf("sequence %s ends at %d, and after that number nothing can be enqueued", t.Sequence, largest)
	return t.harms(runsOut, text, "ALTER SEQUENCE "+t.Sequence+" AS bigint"+sequenceOptions, runAlter)
}

// SequenceExhausted reports a sequence that is close to its maximum.
func (t MessageTable) SequenceExhausted(left int64, script string) admin.Damage {
	text := fmt.Sprintf("sequence %s has only %d values left, and after those nothing can be enqueued", t.Sequence, left)
	return t.harms(runsOut, text, script, runRenumber)
}

func (t MessageTable) setDefault(column, expression string) string {
	return fmt.Sprintf("ALTER TABLE %s ALTER %s SET DEFAULT %s", t.Name, column, expression)
}

// NoDefault reports a column that should have the default want.
func (t MessageTable) NoDefault(column, want string) admin.Damage {
	text := fmt.Sprintf("column %s of %s has no default, so nothing can be enqueued", column, t.Name)
	return t.harms("enqueueing fails on shard %d", text, t.setDefault(column, want), runAlter)
}

// WrongDefault reports a column whose default is got, and should be want.
func (t MessageTable) WrongDefault(column, got, want string) admin.Damage {
	text := fmt.Sprintf("column %s of %s has the wrong default (%s)"+canMiss, column, t.Name, got)
	return t.stops("a column default of shard %d was changed", text, t.setDefault(column, want), runAlter)
}

const invalidNumbers = "shard %d has messages with invalid sequence numbers"

// NumbersTooLow reports rows whose sequence numbers are below 1.
func (t MessageTable) NumbersTooLow(lowest int64, script string) admin.Damage {
	text := fmt.Sprintf("some messages in %s are not sent, because their sequence numbers are below 1 (the lowest is %d)", t.Name, lowest)
	return t.harms(invalidNumbers, text, script, runRenumber)
}

// NumbersTooHigh reports rows whose sequence numbers are far above the sequence.
func (t MessageTable) NumbersTooHigh(highest int64, script string) admin.Damage {
	text := fmt.Sprintf("some messages in %s are not sent, because their values of seq (up to %d) did not come from the sequence", t.Name, highest)
	return t.harms(invalidNumbers, text, script, runRenumber)
}

// SequenceBehindRows reports rows whose numbers the sequence is going to reach.
func (t MessageTable) SequenceBehindRows(last, highest int64, script string) admin.Damage {
	text := fmt.Sprintf("the sequence of %s is at %d, but messages have sequence numbers up to %d, so enqueueing will fail when it reaches them", t.Name, last, highest)
	return t.stops("the sequence of shard %d is behind its messages", text, script, runRenumber)
}

// SequenceBehindRoute reports a sequence that is behind the position of a route.
func (t MessageTable) SequenceBehindRoute(route string, last, position int64, script string) admin.Damage {
	text := fmt.Sprintf("sequence %s is at %d, but route %s has already read up to %d, so the route would skip new messages", t.Sequence, last, route, position)
	p := t.stops("the sequence of shard %d is behind the route's position", text, script, runRenumber)
	p.Route = route
	return p
}

// NumbersReused reports new messages with sequence numbers that a route has passed.
func (t MessageTable) NumbersReused(route string, lowest int64, script string) admin.Damage {
	text := fmt.Sprintf("sequence numbers from %d on were used twice, after TRUNCATE, setval or an INSERT that set seq, so unsent messages look as if they were sent", lowest)
	p := t.stops("some messages of shard %d were missed, but are still stored", text, script,
		runRenumber+" It cannot bring back rows that a TRUNCATE has removed.")
	p.Route = route
	return p
}

// Replaced reports that something else, such as "a view", has the table's name.
func (t MessageTable) Replaced(by, script string) admin.Damage {
	text := fmt.Sprintf("%s is %s, not the message table"+canMiss, t.Name, by)
	return t.stops("the message table of shard %d was replaced", text, script,
		runSQL+" It deletes no message. It renames the replacement, and puts the message table back if that still exists."+enqueueWaits)
}

// RowsHidden reports that row level security applies to the role that has inspected the table.
func (t MessageTable) RowsHidden() admin.Damage {
	text := fmt.Sprintf("row level security hides rows of %s from this role"+canMiss, t.Name)
	return t.stops("this role cannot see all messages of shard %d", text, "ALTER TABLE "+t.Name+" DISABLE ROW LEVEL SECURITY",
		runSQL+" Every role that can read the table then sees all its rows.")
}

// Inherited reports a child table.
func (t MessageTable) Inherited(child, script string) admin.Damage {
	text := fmt.Sprintf("table %s inherits from %s"+canMiss+" (before the fix, drop any trigger or rule that inserts into that table)", child, t.Name)
	return t.stops("the message table of shard %d has a child table", text, script,
		"First drop any trigger or rule that inserts into "+child+".", runCopy)
}

// Subscribed reports a logical replication subscription that writes to the table. quoted is its name
// in SQL.
func (t MessageTable) Subscribed(subscription, quoted, schema string) admin.Damage {
	text := fmt.Sprintf("subscription %s writes to %s, so the other server can still add messages (before the fix, let it catch up, and remove schema %s from the publication on that server)",
		subscription, t.Name, schema)
	return t.stops("logical replication still writes to shard %d", text, "ALTER SUBSCRIPTION "+quoted+" REFRESH PUBLICATION",
		"First stop enqueueing on the other server, and let the subscription catch up. Messages that it has not copied would never arrive here.",
		"Then remove schema "+schema+" from the publication on the other server.",
		"Last, run this SQL on this server, as the owner of the subscription. If the publication is FOR ALL TABLES, drop the subscription instead, once your application has moved.")
}

// TableReset reports a message table of SQLite or MySQL whose numbers have begun again. It needs no
// SQL from the operator.
func TableReset(route string, shard int, last, position int64) admin.Damage {
	p := MessageTable{Shard: shard}.stops("the sequence numbers of shard %d have restarted",
		TableResetText(route, shard, last, position)+", and no relay has repaired that yet", "",
		"Start a relay for the route. It repairs this automatically, and may send some messages again.",
		"The repair cannot restore deleted rows. If unsent messages were deleted from the table, enqueue them again.")
	p.Route = route
	return p
}

// TableResetText is the beginning of the text of TableReset.
func TableResetText(route string, shard int, last, position int64) string {
	return fmt.Sprintf("the message table of shard %d was reset or replaced: its last sequence number is %d, but route %q has already read up to %d", shard, last, route, position)
}
