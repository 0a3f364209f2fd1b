package redisbroker

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// codeMeanings are the words with which Redis begins its errors
// (https://redis.io/docs/latest/develop/reference/protocol-spec/#simple-errors). Redis defines
// them in createSharedObjects in server.c, in cluster.c and in acl.c.
var codeMeanings = map[string]answer.Meaning{
	"LOADING":     answer.Unavailable, // the server has just started
	"BUSY":        answer.Unavailable, // a script is running for too long
	"READONLY":    answer.Unavailable, // the server is a replica: a failover is under way or has happened
	"MASTERDOWN":  answer.Unavailable, // the server is a replica without its primary
	"CLUSTERDOWN": answer.Unavailable,
	"TRYAGAIN":    answer.Unavailable, // a slot is moving to another node
	"NOREPLICAS":  answer.Unavailable, // there are fewer replicas than min-replicas-to-write
	"NOGROUP":     answer.Unavailable, // the consumer creates the group again
	"UNBLOCKED":   answer.Unavailable, // during a wait for entries, the stream was deleted or the server became a replica

	"OOM":       answer.Refused, // maxmemory is reached, and Redis may evict nothing
	"MISCONF":   answer.Refused, // Redis cannot write its snapshot to disk
	"NOAUTH":    answer.Refused,
	"WRONGPASS": answer.Refused,
	"NOPERM":    answer.Refused,
	"DENIED":    answer.Refused, // protected mode
	"MOVED":     answer.Refused, // the server belongs to a cluster, but the client is for a single server
	"ASK":       answer.Refused,
	"CROSSSLOT": answer.Refused,

	"WRONGTYPE": answer.Missing,
}

// textMeanings are the beginnings of errors that have no word of their own, only ERR.
var textMeanings = []struct {
	begin string
	is    answer.Meaning
}{
	{"max number of clients reached", answer.Unavailable},
	{"invalid password", answer.Refused},
	{"AUTH", answer.Refused},
	{"Client sent AUTH", answer.Refused},
	{"DB index is out of range", answer.Refused},
	{"invalid DB index", answer.Refused},
	{"SELECT is not allowed in cluster mode", answer.Refused},
	{unauthenticated, answer.Refused},
	{"unknown command", answer.Refused}, // Redis is too old, or the command was renamed there
	{"The stream has exhausted the last possible ID", answer.Missing},
	{"Elements are too large to be stored", answer.Invalid},
	{tooLarge, answer.Invalid},
	{protocolError + "invalid multibulk length", answer.Invalid}, // more than 1,048,576 fields and values
}

const (
	// protocolError begins the errors after which Redis closes the connection.
	protocolError = "Protocol error: "
	// tooLarge is the error for a value above proto-max-bulk-len.
	tooLarge = protocolError + "invalid bulk length"
	// unauthenticated replaces NOAUTH if a client that is not logged in sends a large request.
	unauthenticated = protocolError + "unauthenticated"
)

// missingStream is the error for a stream that does not exist, with MustExist.
type missingStream struct{ stream string }

func (e *missingStream) Error() string {
	return errorPrefix(e.stream) + " does not exist, and must_exist does not allow Postrider to create it: correct the name, create the stream, or remove must_exist"
}

// Unwrap returns Redis's answer to XADD with NOMKSTREAM.
func (e *missingStream) Unwrap() error { return redis.Nil }

func isUnauthenticated(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && strings.HasPrefix(reply.Error(), "ERR "+unauthenticated)
}

func meaningOf(err error) answer.Meaning {
	if errors.Is(err, redis.Nil) { // XADD with NOMKSTREAM
		return answer.Missing
	}
	if reply, ok := errors.AsType[redis.Error](err); ok {
		return meaningOfReply(reply.Error())
	}
	if netconn.IsSetting(err) {
		return answer.Refused
	}
	if netconn.IsTimeout(err) || errors.Is(err, redis.ErrPoolTimeout) {
		return answer.TimedOut
	}
	return answer.Unavailable
}

func meaningOfReply(text string) answer.Meaning {
	code, rest, _ := strings.Cut(text, " ")
	if v, ok := codeMeanings[code]; ok {
		return v
	}
	for _, t := range textMeanings {
		if code == "ERR" && strings.HasPrefix(rest, t.begin) {
			return t.is
		}
	}
	return answer.Rejected
}

// isUnsent reports whether the command was not sent, because there was no connection or no
// login.
func isUnsent(err error) bool {
	if reply, ok := errors.AsType[redis.Error](err); ok {
		switch code, _, _ := strings.Cut(reply.Error(), " "); code {
		case "NOAUTH", "WRONGPASS":
			return true
		}
		return false
	}
	return netconn.IsUnconnected(err) ||
		errors.Is(err, redis.ErrPoolTimeout) || errors.Is(err, redis.ErrPoolExhausted) || errors.Is(err, redis.ErrClosed)
}

// isBroken reports whether the connection ended before the answer came.
func isBroken(err error) bool {
	if _, ok := errors.AsType[redis.Error](err); ok || isUnsent(err) {
		return false
	}
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// endsConnection reports whether Redis closes the connection after this error. go-redis does not
// notice that.
func endsConnection(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && strings.HasPrefix(reply.Error(), "ERR "+protocolError)
}

// classify gives an error its class. If derived is true, the stream's name came from the
// message. Then a missing stream is the fault of this message alone, and the error is
// permanent.
func classify(err error, derived bool) error {
	if reply, ok := errors.AsType[redis.Error](err); ok && reply.Error() == "ERR "+tooLarge {
		err = fmt.Errorf("%w: the message is larger than the server's proto-max-bulk-len", err)
	}
	unsent := isUnsent(err)
	if err = meaningOf(err).Classify(err, derived); unsent {
		return outbox.Unsent(err)
	}
	return err
}
