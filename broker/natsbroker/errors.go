package natsbroker

import (
	"errors"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// codeMeanings are the JetStream errors that a publisher or a consumer may see
// (https://github.com/nats-io/nats-server/blob/main/server/errors.json). For other errors the
// status decides: from 500 on the server is at fault, below 500 the request.
var codeMeanings = map[jetstream.ErrorCode]answer.Meaning{
	10002: answer.Refused,     // the account's limits are reached
	10023: answer.Refused,     // insufficient resources
	10028: answer.Refused,     // insufficient memory
	10035: answer.Refused,     // no such account
	10039: answer.Refused,     // JetStream is not enabled for the account
	10047: answer.Refused,     // insufficient storage
	10054: answer.Invalid,     // larger than the stream's max_msg_size
	10059: answer.Missing,     // no such stream
	10060: answer.Missing,     // the subject belongs to another stream than the expected one
	10076: answer.Refused,     // JetStream is not enabled
	10077: answer.Refused,     // the stream cannot store it: it is full and discards new messages, or the disk is full
	10097: answer.Invalid,     // more than 64 KiB of headers
	10109: answer.Refused,     // the stream is sealed
	10120: answer.Refused,     // the account has no JetStream limits for such a stream
	10158: answer.Unavailable, // the server is storing the same message id right now
	10167: answer.Unavailable, // too many requests
}

// clientErrors are the errors that the client itself makes.
var clientErrors = []struct {
	err error
	is  answer.Meaning
}{
	{nats.ErrMaxPayload, answer.Invalid},
	{nats.ErrBadHeaderMsg, answer.Invalid},
	{nats.ErrBadSubject, answer.Invalid},
	{nats.ErrPermissionViolation, answer.Refused},
	{nats.ErrAuthorization, answer.Refused},
	{nats.ErrAuthExpired, answer.Refused},
	{nats.ErrAuthRevoked, answer.Refused},
	{nats.ErrAccountAuthExpired, answer.Refused},
	{nats.ErrSecureConnRequired, answer.Refused},
	{nats.ErrSecureConnWanted, answer.Refused},
	{nats.ErrNkeysNotSupported, answer.Refused},
	{nats.ErrHeadersNotSupported, answer.Refused},
	{nats.ErrTimeout, answer.TimedOut},
	{jetstream.ErrAsyncPublishTimeout, answer.TimedOut},
	{jetstream.ErrTooManyStalledMsgs, answer.TimedOut},
	{jetstream.ErrNoStreamResponse, answer.Missing},
	{jetstream.ErrInvalidJSAck, answer.Missing}, // the answer did not come from a stream
}

func meaningOf(err error) answer.Meaning {
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		return meaningOfReply(api)
	}
	if js, ok := errors.AsType[jetstream.JetStreamError](err); ok && js.APIError() != nil {
		return meaningOfReply(js.APIError())
	}
	for _, f := range clientErrors {
		if errors.Is(err, f.err) {
			return f.is
		}
	}
	switch {
	case netconn.IsSetting(err):
		return answer.Refused
	case netconn.IsTimeout(err):
		return answer.TimedOut
	case errors.Is(err, nats.ErrTLS): // a server that wants another certificate closes the connection without giving a reason
		return answer.Refused
	}
	return answer.Unavailable
}

func meaningOfReply(reply *jetstream.APIError) answer.Meaning {
	if v, ok := codeMeanings[reply.ErrorCode]; ok {
		return v
	}
	if reply.Code >= 500 {
		return answer.Unavailable
	}
	return answer.Rejected
}

// unsentErrors are errors that prove that the message was not sent.
var unsentErrors = []error{
	nats.ErrMaxPayload, nats.ErrBadHeaderMsg, nats.ErrBadSubject, nats.ErrHeadersNotSupported,
	errDisconnected, nats.ErrConnectionClosed, jetstream.ErrTooManyStalledMsgs,
}

// unmaskDisconnect replaces an error that misleads. While the client has no connection, it
// reports a full reconnect buffer, though it has no buffer at all.
func unmaskDisconnect(err error) error {
	if errors.Is(err, nats.ErrReconnectBufExceeded) {
		return errDisconnected
	}
	return err
}

// errDisconnected means that the connection is broken and the client is reconnecting.
var errDisconnected = errors.New("the connection is broken")

// classify gives an error its class. If derived is true, the subject came from the message.
// Then a missing stream is the fault of this message alone, and the error is permanent.
func classify(err error, derived bool) error {
	unsent := slices.ContainsFunc(unsentErrors, func(e error) bool { return errors.Is(err, e) })
	if err = meaningOf(err).Classify(err, derived); unsent {
		return outbox.Unsent(err)
	}
	return err
}
