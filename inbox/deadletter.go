package inbox

import (
	"context"
	"time"

	"github.com/postrider/postrider/outbox"
)

// DeadLetter is a message that a broker moved aside because its consumer failed to handle
// it.
type DeadLetter struct {
	// BrokerID is the broker's ID of the dead letter.
	BrokerID string
	// Message is the message as it was enqueued, as far as it can be decoded.
	Message outbox.Message
	// Undecodable says why Message could not be decoded in full. It is nil if it could.
	Undecodable error
	// Source is the queue, topic or stream that the message came from. Redrive moves it back
	// there. It is empty if the broker does not report it.
	Source string
	// Reason says why the consumer gave up on the message. It is empty if the broker does not keep
	// the reason.
	Reason string
	// Receives counts how often the broker has delivered the dead letter. Calls of List count too.
	// It is 0 if the broker does not count.
	Receives int
	// At is the time at which the message was sent or became a dead letter, depending on
	// the broker.
	At time.Time
}

// DeadLetters gives operators access to a broker's dead letters. The packages under broker/
// implement it. It is safe for concurrent use.
type DeadLetters interface {
	// List returns dead letters; most is the maximum number. more reports whether there are
	// others. The letters stay where they are, but some brokers hide them from other readers for a
	// while.
	List(ctx context.Context, most int) (letters []DeadLetter, more bool, err error)
	// Redrive moves dead letters back to their source. It sends each message first, and deletes
	// the dead letter once the broker has the message, so a Redrive that crashes loses nothing,
	// but may leave a message in both places. A message that was moved is not moved again by the
	// next Redrive.
	//
	// Redrive returns when nothing is left to move. The error says why it had to stop
	// earlier.
	Redrive(ctx context.Context, r Redrive) (Redriven, error)
}

// Redrive says which dead letters to move, and where. The zero value moves all of them.
type Redrive struct {
	// To is the destination to move them to. The default is empty: each goes to its Source.
	To string
	// Pick reports whether to move a dead letter. The default is nil: all are moved.
	Pick func(*DeadLetter) bool
	// Most is the maximum number of dead letters to move. The default is 0: no limit.
	Most int
	// Rate is the maximum number of dead letters to move per second. The default is 0: no
	// limit.
	Rate float64
	// Done is called after each dead letter. err is nil if it was moved. Otherwise err says
	// why it stays. The default is nil: nothing is called.
	Done func(d *DeadLetter, err error)
}

// Redriven counts what a Redrive did.
type Redriven struct {
	Moved int // dead letters that were moved
	// Left counts the dead letters that Pick did not choose.
	Left int
	// Failed counts the dead letters that stay because of an error. Done received each
	// error.
	Failed int
}
