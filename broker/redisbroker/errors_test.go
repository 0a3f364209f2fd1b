package redisbroker

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
	"github.com/postrider/postrider/outbox"
)

// reply is an error that Redis answered.
type reply string

func (r reply) Error() string { return string(r) }
func (reply) RedisError()     {}

// What Redis and the network say. That it is so is seen on a real server in test/brokers/redis,
// for all that it can be brought to say.
func TestClasses(t *testing.T) {
	for _, c := range []struct {
		name   string
		err    error
		want   answer.Meaning
		unsent bool
	}{
		{"loading", reply("LOADING Redis is loading the dataset in memory"), answer.Unavailable, false},
		{"a script hangs", reply("BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."), answer.Unavailable, false},
		{"replica", reply("READONLY You can't write against a read only replica."), answer.Unavailable, false},
		{"no primary", reply("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."), answer.Unavailable, false},
		{"cluster down", reply("CLUSTERDOWN The cluster is down"), answer.Unavailable, false},
		{"slot moves", reply("TRYAGAIN Multiple keys request during rehashing of slot"), answer.Unavailable, false},
		{"few replicas", reply("NOREPLICAS Not enough good replicas to write."), answer.Unavailable, false},
		{"too many clients", reply("ERR max number of clients reached"), answer.Unavailable, false},
		{"no group", reply("NOGROUP No such key 'orders' or consumer group 'mail' in XREADGROUP with GROUP option"), answer.Unavailable, false},
		{"memory", reply("OOM command not allowed when used memory > 'maxmemory'."), answer.Refused, false},
		{"disk", reply("MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk."), answer.Refused, false},
		{"no password", reply("NOAUTH Authentication required."), answer.Refused, true},
		{"wrong password", reply("WRONGPASS invalid username-password pair or user is disabled."), answer.Refused, true},
		{"no right", reply("NOPERM this user has no permissions to run the 'xadd' command"), answer.Refused, false},
		{"no password, and much to send", reply("ERR Protocol error: unauthenticated multibulk length"), answer.Refused, false},
		{"protected mode", reply("DENIED Redis is running in protected mode"), answer.Refused, false},
		{"a password to nobody", reply("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"), answer.Refused, false},
		{"no such database", reply("ERR DB index is out of range"), answer.Refused, false},
		{"too old", reply("ERR unknown command 'XADD', with args beginning with: "), answer.Refused, false},
		{"a cluster's node", reply("MOVED 3999 127.0.0.1:6381"), answer.Refused, false},
		{"no stream", redis.Nil, answer.Missing, false},
		{"a string", reply("WRONGTYPE Operation against a key holding the wrong kind of value"), answer.Missing, false},
		{"ids used up", reply("ERR The stream has exhausted the last possible ID, unable to add more items"), answer.Missing, false},
		{"too large", reply("ERR Protocol error: invalid bulk length"), answer.Invalid, false},
		{"too large for a node", reply("ERR Elements are too large to be stored"), answer.Invalid, false},
		{"unknown", reply("ERR something else"), answer.Rejected, false},
		{"unknown code", reply("NEWCODE something else"), answer.Rejected, false},

		{"no password to read", &netconn.NoPassword{Err: os.ErrNotExist}, answer.Refused, true},
		{"unknown authority", x509.UnknownAuthorityError{}, answer.Refused, true},
		{"wrong name", x509.HostnameError{Certificate: &x509.Certificate{}, Host: "h"}, answer.Refused, true},
		{"the server refuses our certificate", &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}, answer.Refused, true},
		{"no such host", &net.DNSError{IsNotFound: true}, answer.Refused, true},
		{"the name server is away", &net.DNSError{IsTemporary: true, IsNotFound: true}, answer.Unavailable, true},
		{"the name server is slow", &net.DNSError{IsTimeout: true}, answer.Unavailable, true},
		{"refused connection", &net.OpError{Op: "dial", Err: errors.New("connection refused")}, answer.Unavailable, true},
		{"no free connection", redis.ErrPoolTimeout, answer.TimedOut, true},
		{"closed client", redis.ErrClosed, answer.Unavailable, true},
		{"cut", io.EOF, answer.Unavailable, false},
		{"reset", &net.OpError{Op: "read", Err: errors.New("connection reset by peer")}, answer.Unavailable, false},
		{"no answer", &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, answer.TimedOut, false},
		{"deadline", context.DeadlineExceeded, answer.TimedOut, false},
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

func TestTooLargeIsSaidPlainly(t *testing.T) {
	if err := classify(reply("ERR Protocol error: invalid bulk length"), false); !strings.Contains(err.Error(), "is larger than") {
		t.Error(err)
	}
}
