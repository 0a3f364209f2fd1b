// Package waits has the facts that a store keeps about a parked message, beside its state and its error: why it
// waits, whether its give-up function is next, and whether a call has begun.
//
// Each fact is a column. Package errortext writes and reads them.
package waits

// Reason says why a message waits. The values are a stored format, and stand in SQL as literals: never change them.
type Reason string

// None means that the message's state and its error say all there is.
const None Reason = ""

// These are for a left call, which has outlived the lease on its shard; see storage.Lease.
const (
	// Running means that the call may still be running, for as long as the row is not due.
	Running Reason = "running"
	// Succeeded makes the shard's holder settle the message as sent.
	Succeeded Reason = "succeeded"
	// CutOff means that the call has outlasted the drain of a stop.
	CutOff Reason = "cut_off"
	// Undecided means that the call's end says nothing about the message, as in a failed batch.
	Undecided Reason = "undecided"
)

// These are for a message that a relay has set aside without a call.
const (
	// Turn means that its key or its flow has used its share of the memory.
	Turn Reason = "turn"
	// Outage means that its destination is unavailable.
	Outage Reason = "outage"
	// Topic means that it waits for a relay that takes its topic. It is due again whenever the lease is taken.
	Topic Reason = "topic"
	// TopicDropped means that it has failed because no relay takes its topic any more. Retention does not delete it.
	TopicDropped Reason = "topic_dropped"
)

// These say what kind of error a message has.
const (
	// Snoozed means that the error comes from outbox.Snooze.
	Snoozed Reason = "snoozed"
	// NoFunction means that the handler neither takes nor ignores its type. Until it spends attempts, it is snoozed.
	// A new lease recalls it if its relay has the function.
	NoFunction Reason = "no_function"
	// Incomplete means that its handler has committed the inbox record without all of its work.
	Incomplete Reason = "incomplete"
)

// LeftCallSQL lists, for the operator IN, the reasons for which IsLeftCall is true.
const LeftCallSQL = `('running', 'succeeded', 'cut_off', 'undecided')`

// IsLeftCall reports whether the message was in a call that has outlived the lease on its shard.
func (r Reason) IsLeftCall() bool {
	return r == Running || r == Succeeded || r == CutOff || r == Undecided
}

// IsSnooze reports whether a retrying message waits without having spent an attempt. class is that of its error.
func (r Reason) IsSnooze(class string) bool { return class == "" && (r == Snoozed || r == NoFunction) }

// Wait says why a message waits, and for whom.
type Wait struct {
	Reason Reason
	// For is the destination, for Turn and Outage, or the relay that runs the call, for Running. It may be empty.
	For string
	// Call is zero unless the reason is Running.
	Call Call
}

// Call identifies the running calls of one handover.
type Call struct {
	// Token is random. It begins with the nonce of the relay's process.
	Token string
	// Crashes is how many crashes in a row these calls may have caused before.
	Crashes int
}

// Facts are all that a store keeps about a parked message, apart from its state, its attempts and its error.
type Facts struct {
	Wait Wait
	// GiveUp is the handler's last error, if the handler has failed for good and the give-up function is next. It
	// holds beside any reason, until an operator retries the message.
	GiveUp *string
	// Begun means that the message has used an attempt, was snoozed or retried, or had a call that was interrupted.
	// A store never resets it.
	Begun bool
}
