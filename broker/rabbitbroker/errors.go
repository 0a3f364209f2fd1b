package rabbitbroker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// codeMeanings are the meanings of RabbitMQ's reply codes. These are the constants of AMQP 0-9-1
// and RabbitMQ's own use of them: https://www.rabbitmq.com/amqp-0-9-1-reference.html#constants,
// https://www.rabbitmq.com/docs/channels#error-handling.
var codeMeanings = map[int]answer.Meaning{
	amqp.ContentTooLarge:    answer.Invalid,     // 311
	amqp.NoRoute:            answer.Missing,     // 312: RabbitMQ returned the message: no queue takes it
	amqp.ConnectionForced:   answer.Unavailable, // 320: the server is stopping, or an operator closed the connection
	amqp.InvalidPath:        answer.Refused,     // 402: the virtual host
	amqp.AccessRefused:      answer.Refused,     // 403: credentials, rights
	amqp.NotFound:           answer.Missing,     // 404: the exchange, the queue
	amqp.ResourceLocked:     answer.Unavailable, // 405: the queue belongs to another connection
	amqp.PreconditionFailed: answer.Invalid,     // 406: larger than max_message_size, or an invalid property
	amqp.FrameError:         answer.Rejected,    // 501, like the three below: RabbitMQ cannot read what was sent
	amqp.SyntaxError:        answer.Rejected,    // 502
	amqp.CommandInvalid:     answer.Rejected,    // 503
	amqp.UnexpectedFrame:    answer.Rejected,    // 505
	amqp.ResourceError:      answer.Unavailable, // 506
	amqp.NotAllowed:         answer.Refused,     // 530: the virtual host does not exist, or there are too many connections
	amqp.NotImplemented:     answer.Refused,     // 540
	amqp.InternalError:      answer.Rejected,    // 541: an error in the server
}

func meaningOf(err error) answer.Meaning {
	if reply, ok := errors.AsType[*amqp.Error](err); ok {
		if v, known := codeMeanings[reply.Code]; known && (reply.Server || reply == amqp.ErrSASL) {
			return v
		}
		return answer.Unavailable // the library's own error for a broken connection
	}
	switch {
	case netconn.IsSetting(err):
		return answer.Refused
	case netconn.IsTimeout(err):
		return answer.TimedOut
	}
	return answer.Unavailable
}

// classify gives an error its class if the destination is a fixed one.
func classify(err error) error { return classifyFor(err, true) }

// classifyFor gives an error its class. fixed means that the destination does not depend on the
// message. Then a missing destination concerns all messages.
func classifyFor(err error, fixed bool) error { return meaningOf(err).Classify(err, !fixed) }

// errorOfReply returns RabbitMQ's reply. If the network ended the connection, the library also
// reports this as a reply, and errorOfReply returns an ordinary error instead.
func errorOfReply(reply *amqp.Error) error {
	if reply.Server && reply.Code == amqp.PreconditionFailed && strings.Contains(reply.Reason, "is larger than") {
		return fmt.Errorf("%w: %s", reply, wire.TooLargeAdvice)
	}
	if reply.Server {
		return reply
	}
	return fmt.Errorf("the connection was lost: %s", reply.Reason)
}

// isAboutContents reports whether RabbitMQ closed a channel or a connection because of what was
// sent there.
func isAboutContents(err error) bool {
	reply, ok := errors.AsType[*amqp.Error](err)
	if !ok || !reply.Server {
		return false
	}
	v, known := codeMeanings[reply.Code]
	return known && v != answer.Unavailable
}

// refusals decides what a refusal (basic.nack) means for its message. RabbitMQ gives no reason.
// Usually a queue is full (x-overflow: reject-publish), or its node is down. Then the messages
// wait, and spend no attempt. But if most others get through, they must not wait for a few that
// are refused. So these spend an attempt.
type refusals struct {
	// acrossKeys means that messages wait together even if they have different routing keys.
	acrossKeys bool

	mu       sync.Mutex
	all      answers             // since the first routing key began to be refused
	refusing map[string]*refusal // by routing key
}

// refusal is the time since RabbitMQ began to refuse messages with one routing key. It ends
// with a call in which no such message is refused.
type refusal struct {
	before answers // all answers before that time
	own    answers // answers since then about messages with this routing key
}

// answers counts confirmed and refused messages.
type answers struct{ passed, refused int }

func (a *answers) add(b answers) { a.passed, a.refused = a.passed+b.passed, a.refused+b.refused }

func (a answers) minus(b answers) answers { return answers{a.passed - b.passed, a.refused - b.refused} }

const (
	// enoughPassed is how many messages must pass before a refusal counts as the fault of the
	// refused message.
	enoughPassed = 10
	// maxRefusing limits the number of routing keys in refusing.
	maxRefusing = 1000
)

// mostPass reports whether most messages pass. A full queue that is being emptied takes some
// messages now and then, but not most of them.
func (a answers) mostPass() bool { return a.passed >= enoughPassed && a.passed >= 3*a.refused }

// judge gives a class to the refused messages of a Publish call.
func (r *refusals) judge(items []*item, results []outbox.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.refusing) == 0 && !slices.ContainsFunc(results, func(r outbox.Result) bool { return isRefusal(r.Err) }) {
		return
	}
	call := map[string]answers{} // by routing key
	for i, it := range items {
		var one answers
		switch err := results[i].Err; {
		case it == nil:
			continue
		case err == nil:
			one.passed = 1
		case isRefusal(err):
			one.refused = 1
		}
		key := call[it.key]
		key.add(one)
		call[it.key] = key
	}
	r.note(call)
	for i, it := range items {
		if !isRefusal(results[i].Err) {
			continue
		}
		span := r.refusing[it.key]
		sameKey, otherKeys := call[it.key].minus(answers{refused: 1}), r.all.minus(span.before).minus(span.own)
		if sameKey.mostPass() || r.acrossKeys && otherKeys.mostPass() {
			results[i].Err = outbox.Retryable(results[i].Err)
		}
	}
}

// note adds the answers of a call. Afterwards refusing has every routing key that was refused.
func (r *refusals) note(call map[string]answers) {
	if len(r.refusing) > maxRefusing {
		clear(r.refusing)
	}
	before := r.all
	for key, own := range call {
		r.all.add(own)
		span := r.refusing[key]
		switch {
		case own.refused > 0 && span == nil:
			r.refusing[key] = &refusal{before, own}
		case own.refused > 0:
			span.own.add(own)
		case own.passed > 0:
			delete(r.refusing, key)
		}
	}
}

func isRefusal(err error) bool {
	_, ok := errors.AsType[nackError](err)
	return ok
}
