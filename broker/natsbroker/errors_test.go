package natsbroker

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

func reply(status int, code jetstream.ErrorCode) error {
	return &jetstream.APIError{Code: status, ErrorCode: code, Description: "so"}
}

// What JetStream, the client and the network say. That it is so is seen on a real server in
// test/brokers/nats, for all that it can be brought to say.
func TestClasses(t *testing.T) {
	for _, c := range []struct {
		name   string
		err    error
		want   answer.Meaning
		unsent bool
	}{
		{"too large for the stream", reply(400, 10054), answer.Invalid, false},
		{"too many headers", reply(400, 10097), answer.Invalid, false},
		{"another stream", reply(400, 10060), answer.Missing, false},
		{"no stream", jetstream.ErrStreamNotFound, answer.Missing, false},
		{"nobody answers", jetstream.ErrNoStreamResponse, answer.Missing, false},
		{"a service answers", jetstream.ErrInvalidJSAck, answer.Missing, false},
		{"the stream is full", reply(503, 10077), answer.Refused, false},
		{"the stream is sealed", reply(400, 10109), answer.Refused, false},
		{"the account is full", reply(400, 10002), answer.Refused, false},
		{"no JetStream", jetstream.ErrJetStreamNotEnabled, answer.Refused, false},
		{"no JetStream for the account", jetstream.ErrJetStreamNotEnabledForAccount, answer.Refused, false},
		{"the same at the same time", reply(409, 10158), answer.Unavailable, false},
		{"too many requests", reply(429, 10167), answer.Unavailable, false},
		{"no leader", reply(503, 10008), answer.Unavailable, false},
		{"offline", reply(500, 10118), answer.Unavailable, false},
		{"some other refusal", reply(400, 10999), answer.Rejected, false},
		{"too large for the server", nats.ErrMaxPayload, answer.Invalid, true},
		{"no right", fmt.Errorf("%w: x", nats.ErrPermissionViolation), answer.Refused, false},
		{"wrong password", nats.ErrAuthorization, answer.Refused, false},
		{"the JWT has expired", nats.ErrAuthExpired, answer.Refused, false},
		{"the user was revoked", nats.ErrAuthRevoked, answer.Refused, false},
		{"TLS is wanted", nats.ErrSecureConnRequired, answer.Refused, false},
		{"no headers", nats.ErrHeadersNotSupported, answer.Refused, true},
		{"the acknowledgement was lost", jetstream.ErrAsyncPublishTimeout, answer.TimedOut, false},
		{"the window is full", jetstream.ErrTooManyStalledMsgs, answer.TimedOut, true},
		{"no answer", nats.ErrTimeout, answer.TimedOut, false},
		{"the time is over", context.DeadlineExceeded, answer.TimedOut, false},
		{"not connected", unmaskDisconnect(nats.ErrReconnectBufExceeded), answer.Unavailable, true},
		{"closed", nats.ErrConnectionClosed, answer.Unavailable, true},
		{"the connection broke", nats.ErrDisconnected, answer.Unavailable, false},
		{"nobody is there", nats.ErrNoServers, answer.Unavailable, false},
		{"the end", io.EOF, answer.Unavailable, false},
		{"write", &net.OpError{Op: "write", Err: errors.New("broken pipe")}, answer.Unavailable, false},
		{"read", &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, answer.TimedOut, false},
		{"no such host", &net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}, answer.Refused, false},
		{"another certificate is wanted", fmt.Errorf("%w: %w", nats.ErrTLS, io.EOF), answer.Refused, false},
		{"TLS is slow", fmt.Errorf("%w: %w", nats.ErrTLS, os.ErrDeadlineExceeded), answer.TimedOut, false},
		{"unknown authority", x509.UnknownAuthorityError{}, answer.Refused, false},
	} {
		err := fmt.Errorf("around it: %w", c.err)
		if got := meaningOf(err); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
		if got := outbox.IsUnsent(classify(err, false)); got != c.unsent {
			t.Errorf("%s: unsent is %t", c.name, got)
		}
	}
}

func TestSubjectOf(t *testing.T) {
	for text, want := range map[string]string{
		`nats: permissions violation: Permissions Violation for Publish to "orders.new"`:      "orders.new",
		`nats: permissions violation: Permissions Violation for Publish to "é.\"🐎\u0085\\.a"`: "é.\"🐎\u0085\\.a",
		`nats: permissions violation`: "",
	} {
		if got := subjectOf(errors.New(text)); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestCovers(t *testing.T) {
	for pattern, subjects := range map[string]map[string]bool{
		"a.b":   {"a.b": true, "a": false, "a.b.c": false, "a.c": false},
		"a.*":   {"a.b": true, "a": false, "a.b.c": false, "b.b": false},
		"*.b":   {"a.b": true, "a.c": false},
		"a.>":   {"a.b": true, "a.b.c": true, "a": false, "b.c": false},
		">":     {"a": true, "a.b": true},
		"a.*.c": {"a.b.c": true, "a.b": false, "a.b.d": false},
	} {
		for subject, want := range subjects {
			if got := covers(pattern, subject); got != want {
				t.Errorf("%s of %s: %t", subject, pattern, got)
			}
		}
	}
}
