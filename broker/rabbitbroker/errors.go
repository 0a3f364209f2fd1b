package rabbitbroker

import (
	"errors"
	"fmt"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/internal/transport/netfault"
	"github.com/postrider/postrider/internal/transport/pointer"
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
	case netfault.IsSetting(err):
		return answer.Refused
	case netfault.IsTimeout(err):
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
		return fmt.Errorf("%w: %s", reply, pointer.Advice)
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
