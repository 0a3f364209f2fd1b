package kafkabroker

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

func TestClasses(t *testing.T) {
	dial := func(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }
	for _, c := range []struct {
		err  error
		want answer.Meaning
	}{
		{kerr.UnknownTopicOrPartition, answer.Missing},
		{kerr.InvalidTopicException, answer.Missing},
		{kerr.TopicAuthorizationFailed, answer.Refused},
		{kerr.SaslAuthenticationFailed, answer.Refused},
		{kerr.MessageTooLarge, answer.Invalid},
		{kerr.InvalidRecord, answer.Invalid},
		{kerr.CorruptMessage, answer.Rejected},
		{kerr.UnknownServerError, answer.Rejected},
		{kerr.InvalidRequest, answer.Rejected}, // not in the table, not retriable
		{kerr.ThrottlingQuotaExceeded, answer.Unavailable},
		{kerr.NotEnoughReplicas, answer.Unavailable},
		{kerr.KafkaStorageError, answer.Unavailable},
		{kerr.OutOfOrderSequenceNumber, answer.Unavailable},
		{kerr.RebalanceInProgress, answer.Unavailable},
		{kerr.RequestTimedOut, answer.TimedOut},
		{kgo.ErrRecordTimeout, answer.TimedOut},
		{kgo.ErrClientClosed, answer.Unavailable},
		{io.EOF, answer.Unavailable},
		{dial(&net.DNSError{Err: "no such host", Name: "kafka.example", IsNotFound: true}), answer.Refused},
		{dial(os.NewSyscallError("connect", syscall.ECONNREFUSED)), answer.Unavailable},
		{&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}, answer.Refused},
		{x509.HostnameError{Certificate: &x509.Certificate{}, Host: "x"}, answer.Refused},
		{&net.OpError{Op: "remote error", Err: tls.AlertError(42)}, answer.Refused},
		{tls.RecordHeaderError{Msg: "no TLS"}, answer.Refused},
	} {
		if got := meaningOf(fmt.Errorf("around it: %w", c.err)); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

// Every code of Kafka's that speaks of rights or credentials is an operator's.
func TestRightsAreRefused(t *testing.T) {
	for code := int16(-1); code < 200; code++ {
		err := kerr.ErrorForCode(code)
		e, ok := errors.AsType[*kerr.Error](err)
		if !ok {
			continue
		}
		rights := len(e.Message) > 20 && e.Message[len(e.Message)-20:] == "AUTHORIZATION_FAILED" || code == kerr.SaslAuthenticationFailed.Code
		if rights && meaningOf(err) != answer.Refused {
			t.Errorf("%s is %d", e.Message, meaningOf(err))
		}
	}
}

func TestEnd(t *testing.T) {
	late, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	<-late.Done()
	cancelled, cancelNow := context.WithCancel(t.Context())
	cancelNow()
	for _, c := range []struct {
		ctx            context.Context
		trouble        error
		timeout, alarm bool
	}{
		{late, nil, true, false},
		{cancelled, nil, false, false},
		{late, io.EOF, false, false}, // no broker can be reached: no message is to blame
		{late, kerr.SaslAuthenticationFailed, false, true},
		{late, os.ErrDeadlineExceeded, true, false}, // of a dial
	} {
		err := classifyContextEnd(c.ctx, "x", c.trouble)
		if outbox.ClassOf(err) != outbox.ClassUnavailable || outbox.IsTimeout(err) != c.timeout || outbox.IsAlarm(err) != c.alarm || !errors.Is(err, c.ctx.Err()) {
			t.Errorf("%v, %v: %v, time-out %t, alarm %t", c.ctx.Err(), c.trouble, err, outbox.IsTimeout(err), outbox.IsAlarm(err))
		}
	}
}

// A broker that closes the connection in the middle of a login does not like the login;
// other brokers' troubles are their own.
func TestHealthOfALogin(t *testing.T) {
	h := &health{}
	before := time.Now()
	h.OnBrokerRead(kgo.BrokerMetadata{NodeID: 1}, kmsg.SASLAuthenticate.Int16(), 0, 0, 0, io.EOF)
	for node, want := range map[int32]answer.Meaning{1: answer.Refused, 2: answer.Unavailable} {
		h.OnBrokerConnect(kgo.BrokerMetadata{NodeID: node}, 0, nil, io.EOF)
		if err := h.trouble(before); meaningOf(err) != want || !errors.Is(err, io.EOF) {
			t.Errorf("broker %d: %v", node, err)
		}
	}
	h.markReachable()
	h.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 1}, 0, nil, context.Canceled)
	if err := h.trouble(before); err != nil {
		t.Errorf("a connection that nobody wants any more is a trouble: %v", err)
	}
}

// Reaching a broker ends a trouble; one that is old is none.
func TestHealth(t *testing.T) {
	h := &health{}
	before := time.Now()
	h.OnBrokerConnect(kgo.BrokerMetadata{Host: "kafka.example", Port: 9092}, 0, nil, io.EOF)
	if err := h.trouble(before); !errors.Is(err, io.EOF) {
		t.Errorf("trouble: %v", err)
	}
	if err := h.trouble(time.Now().Add(time.Second)); err != nil {
		t.Errorf("a trouble of before counts: %v", err)
	}
	if err := h.down(before); err != nil {
		t.Errorf("it is given up at once: %v", err)
	}
	h.failingSince = h.failingSince.Add(-unreachableTimeout)
	if err := h.down(before.Add(-unreachableTimeout)); !errors.Is(err, io.EOF) {
		t.Errorf("it is not given up: %v", err)
	}
	if err := h.down(before); err != nil {
		t.Errorf("who has just begun gives up: %v", err)
	}
	h.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.ApiVersions.Int16(), 0, 0, 0, nil)
	if err := h.trouble(before); err == nil {
		t.Error("a broker that tells its version and lets nobody in is well")
	}
	h.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.Metadata.Int16(), 0, 0, 0, nil)
	if err := h.trouble(before); err != nil {
		t.Errorf("a broker answers: %v", err)
	}
}
