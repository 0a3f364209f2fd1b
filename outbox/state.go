package outbox

// State is the state of a message on one route.
type State string

const (
	StatePending   State = "pending"   // waits for the result of its first attempt
	StateSent      State = "sent"      // the broker has acknowledged it
	StateRetrying  State = "retrying"  // rejected; the relay retries it later
	StateBlocked   State = "blocked"   // waits behind an earlier message of its key
	StateScheduled State = "scheduled" // its NotBefore is in the future
	StateFailed    State = "failed"    // it gets no further attempt; stays in the store with its error
	StateExpired   State = "expired"   // its Expires passed before it was sent
	StateDiscarded State = "discarded" // cancelled by an operator
)
