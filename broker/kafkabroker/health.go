package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/consume"
)

// unreachableTimeout is how long all brokers may be unreachable before Publish returns the
// error. That is long enough for a broker to restart. Without it, Publish would wait for the end
// of its context.
const unreachableTimeout = 2 * time.Second

// proof is how often in a row a sign of a wrong setting must come. A broker that restarts can give
// the same sign once or twice.
const proof = 3

// health is a hook of the client. It notes whether brokers can be reached. The client itself
// tries for ever and does not report why it fails. A wrong password would look like a slow
// broker.
type health struct {
	failing atomic.Bool // something failed, and no advertised broker has answered since
	tokens  *tokenLogin // nil: the login needs none

	mu                sync.Mutex
	failingSince      time.Time           // the first failure after the last success
	lastFailure       time.Time           // the last failure
	err               error               // the error of the last failure
	closedDuringLogin map[int32]bool      // brokers that closed the connection during a login, by node id
	log               *consume.TroubleLog // nil: failures are not logged

	// closedAtOnce counts the connections that closed at a request for metadata, since the last
	// answer or failed connection. A listener with SASL tells its versions to everybody, and closes
	// the connection at any other request: see handleKafkaRequest in
	// https://github.com/apache/kafka/blob/trunk/clients/src/main/java/org/apache/kafka/common/security/authenticator/SaslServerAuthenticator.java
	closedAtOnce int
	// rounds counts how often an advertised broker failed after a seed had answered, since the last
	// answer of an advertised broker. The client asks a seed only after it has tried all of these.
	rounds       int
	seed         int32 // the seed that answered last
	seedAnswered bool  // it did so after the last failure of an advertised broker
}

// settingError is an error of the network that a wrong setting causes. For example, Kafka usually
// says why a login fails (SASL_AUTHENTICATION_FAILED), but it may just close the connection.
type settingError struct{ error }

func (e *settingError) Unwrap() error { return e.error }

func wrongAddresses(err error) error {
	return &settingError{fmt.Errorf("the cluster answers, but no broker does at the address that it advertises: check advertised.listeners: %w", err)}
}

func connectError(host string, port int32, err error) error {
	return fmt.Errorf("connect to %s: %w", net.JoinHostPort(host, fmt.Sprint(port)), err)
}

// isClosed reports whether the other side closed the connection.
func isClosed(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) }

// isLost reports whether a request lost its connection. If several requests use a connection that
// closes, only the first gets the cause. The others get an error that the client would retry.
func isLost(err error) bool {
	return isClosed(err) || kgo.IsRetryableBrokerErr(err) && !netconn.IsTimeout(err)
}

// isSeed reports whether the address comes from the caller, and not from the cluster.
func isSeed(broker kgo.BrokerMetadata) bool { return broker.NodeID < 0 }

var (
	_ kgo.HookBrokerConnect = (*health)(nil)
	_ kgo.HookBrokerRead    = (*health)(nil)
	_ kgo.HookNewClient     = (*health)(nil)
)

// OnNewClient implements kgo.HookNewClient.
func (h *health) OnNewClient(client *kgo.Client) {
	mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	for _, mechanism := range mechanisms {
		if tokens, ok := mechanism.(*tokenLogin); ok {
			h.tokens = tokens
		}
	}
}

// OnBrokerConnect implements kgo.HookBrokerConnect. Errors of TLS and SASL arrive here too.
func (h *health) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if errors.Is(err, context.Canceled) {
		return // the caller does not need the connection any more
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		if h.closedAtOnce < proof {
			h.reached(broker)
		}
		return
	}
	if _, network := errors.AsType[*net.OpError](err); !network && h.tokens != nil && h.tokens.refused != nil {
		h.tokens.refused() // brokers refuse a token in several ways
	}
	if h.closedDuringLogin[broker.NodeID] {
		delete(h.closedDuringLogin, broker.NodeID)
		err = &settingError{fmt.Errorf("the broker closed the connection during the login: check user, password and mechanism: %w", err)}
	}
	err = connectError(broker.Host, broker.Port, err)
	h.closedAtOnce = 0
	switch {
	case !isSeed(broker):
		if h.seedAnswered {
			h.rounds, h.seedAnswered = h.rounds+1, false
		}
		if h.rounds >= proof {
			err = wrongAddresses(err)
		}
	case broker.NodeID == h.seed: // the whole cluster is down
		h.rounds, h.seedAnswered = 0, false
	case h.rounds >= proof:
		return // one seed that is down does not change the cause
	}
	h.failed(err)
}

// OnBrokerRead implements kgo.HookBrokerRead. An answer that comes before the login is complete
// does not prove that the connection works.
func (h *health) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil && !h.failing.Load() {
		return // the usual case
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch key := kmsg.Key(key); {
	case key == kmsg.ApiVersions:
	case key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate:
		h.closedAtOnce = 0
		if err != nil {
			if h.closedDuringLogin == nil {
				h.closedDuringLogin = map[int32]bool{}
			}
			h.closedDuringLogin[broker.NodeID] = true
		}
	case err == nil:
		h.closedAtOnce = 0
		h.reached(broker)
	case key == kmsg.Metadata && isClosed(err):
		h.failing.Store(true)
		if h.closedAtOnce++; h.closedAtOnce >= proof {
			err = fmt.Errorf("the broker closes each connection at the first request, as it does if it requires a SASL login: add a user and sasl= to the URL: %w", err)
			h.failed(&settingError{connectError(broker.Host, broker.Port, err)})
		}
	}
}

// failed notes a failure. The caller holds the mutex.
func (h *health) failed(err error) {
	h.lastFailure, h.err = time.Now(), err
	if h.failingSince.IsZero() {
		h.failingSince = h.lastFailure
	}
	h.failing.Store(true)
	if h.log != nil {
		h.log.Failed(classify(err, false))
	}
}

// reached notes a success. The caller holds the mutex.
func (h *health) reached(broker kgo.BrokerMetadata) {
	if isSeed(broker) {
		h.seed, h.seedAnswered = broker.NodeID, true
	} else {
		h.rounds, h.seedAnswered = 0, false
	}
	if h.rounds < proof { // messages go only to advertised brokers
		h.markReachable()
	}
}

// markReachable ends a trouble. The caller holds the mutex.
func (h *health) markReachable() {
	if h.log != nil && h.err != nil {
		h.log.Worked()
	}
	h.failingSince, h.lastFailure, h.err = time.Time{}, time.Time{}, nil
	h.failing.Store(h.closedAtOnce > 0 || h.rounds > 0)
}

// loginMissing reports whether enough connections have closed at their first request.
func (h *health) loginMissing() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closedAtOnce >= proof
}

// trouble returns why no broker could be reached since start. It returns nil if one could be
// reached, or if the client did not try. A wrong setting counts even then, since the client's
// next try can take longer than a call. So does a login that waits for its token.
func (h *health) trouble(start time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lastFailure.Before(start) && h.rounds < proof && h.closedAtOnce < proof {
		return h.tokens.trouble()
	}
	return h.err
}

// down returns why no broker can be reached, if this has lasted for longer than
// unreachableTimeout. Otherwise it returns nil.
func (h *health) down(start time.Time) error {
	err := h.trouble(start)
	if err == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	since := h.failingSince
	if since.Before(start) {
		since = start
	}
	if h.failingSince.IsZero() || time.Since(since) < unreachableTimeout {
		return nil
	}
	return err
}
