package rabbitbroker

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
)

// What RabbitMQ and the network say. That it is so is seen on a real server in
// test/brokers/rabbit, for all that it can be brought to say.
func TestClasses(t *testing.T) {
	reply := func(code int) error { return &amqp.Error{Code: code, Reason: "no", Server: true} }
	own := func(code int) error { return &amqp.Error{Code: code, Reason: "no"} }
	for _, c := range []struct {
		name string
		err  error
		want answer.Meaning
	}{
		{"content too large", reply(amqp.ContentTooLarge), answer.Invalid},
		{"no route", reply(amqp.NoRoute), answer.Missing},
		{"closed by an operator", reply(amqp.ConnectionForced), answer.Unavailable},
		{"invalid path", reply(amqp.InvalidPath), answer.Refused},
		{"access refused", reply(amqp.AccessRefused), answer.Refused},
		{"no exchange", reply(amqp.NotFound), answer.Missing},
		{"locked", reply(amqp.ResourceLocked), answer.Unavailable},
		{"precondition", reply(amqp.PreconditionFailed), answer.Invalid},
		{"frame error", reply(amqp.FrameError), answer.Rejected},
		{"syntax error", reply(amqp.SyntaxError), answer.Rejected},
		{"command invalid", reply(amqp.CommandInvalid), answer.Rejected},
		{"channel error", reply(amqp.ChannelError), answer.Unavailable},
		{"unexpected frame", reply(amqp.UnexpectedFrame), answer.Rejected},
		{"resource error", reply(amqp.ResourceError), answer.Unavailable},
		{"not allowed", reply(amqp.NotAllowed), answer.Refused},
		{"not implemented", reply(amqp.NotImplemented), answer.Refused},
		{"internal error", reply(amqp.InternalError), answer.Rejected},
		{"a code of 2031", reply(799), answer.Unavailable},
		{"a broken connection, in the library's words", own(amqp.FrameError), answer.Unavailable},
		{"a closed connection, in the library's words", amqp.ErrClosed, answer.Unavailable},
		{"cut off while it logs in", amqp.ErrCredentials, answer.Unavailable},
		{"no mechanism", amqp.ErrSASL, answer.Refused},
		{"nack", nackError{}, answer.Unavailable},
		{"no password", &netconn.NoPassword{Err: os.ErrNotExist}, answer.Refused},
		{"unknown authority", x509.UnknownAuthorityError{}, answer.Refused},
		{"wrong name", x509.HostnameError{Certificate: &x509.Certificate{}, Host: "h"}, answer.Refused},
		{"the server refuses our certificate", &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}, answer.Refused},
		{"no such host", &net.DNSError{IsNotFound: true}, answer.Refused},
		{"the name server is away", &net.DNSError{IsTemporary: true, IsNotFound: true}, answer.Unavailable},
		{"the name server is slow", &net.DNSError{IsTimeout: true}, answer.Unavailable},
		{"refused connection", &net.OpError{Op: "dial", Err: errors.New("connection refused")}, answer.Unavailable},
		{"cut", io.ErrUnexpectedEOF, answer.Unavailable},
		{"no answer", os.ErrDeadlineExceeded, answer.TimedOut},
		{"connecting takes too long", context.DeadlineExceeded, answer.TimedOut},
	} {
		err := fmt.Errorf("around it: %w", c.err)
		if got := meaningOf(err); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}
