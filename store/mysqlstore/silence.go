package mysqlstore

import (
	"cmp"
	"context"
	"database/sql/driver"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/backoff"
)

// socket closes itself if a read or a write makes no progress, unless the server confirms that the session is
// running a statement. So a stalled proxy stops no shard, and slow statements and lock waits take their time.
type socket struct {
	net.Conn
	connector *connector
	session   atomic.Value // its connection_id(), once the login has ended
	dropped   atomic.Bool
}

// socketKey passes a *socket from Connect to the dial function.
type socketKey struct{}

// watchSockets sets a dial function that connects the socket of its context.
func watchSockets(config *mysql.Config) {
	dial := config.DialFunc
	if dial == nil {
		if hasRegisteredDialer(config.Net) {
			return
		}
		dial = new(net.Dialer).DialContext
	}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		s, watched := ctx.Value(socketKey{}).(*socket)
		if err != nil || !watched {
			return conn, err
		}
		s.Conn = conn
		if raw, ok := conn.(syscall.Conn); ok { // the driver checks idle connections with it
			return struct {
				*socket
				syscall.Conn
			}{s, raw}, nil
		}
		return s, nil
	}
}

// hasRegisteredDialer reports whether a DialFunc would bypass a function of mysql.RegisterDialContext, such as a
// tunnel. The driver does not expose those, so this compares the errors of two dials that are already cancelled.
func hasRegisteredDialer(network string) bool {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	probe := mysql.NewConfig()
	probe.Net, probe.Addr = cmp.Or(network, "tcp"), "127.0.0.1:-1"
	base, err := mysql.NewConnector(probe)
	if err == nil {
		_, err = base.Connect(ctx)
	}
	_, plain := new(net.Dialer).DialContext(ctx, probe.Net, probe.Addr)
	return fmt.Sprint(err) != fmt.Sprint(plain)
}

func (s *socket) Read(p []byte) (int, error)  { return s.watch(s.Conn.Read, p) }
func (s *socket) Write(p []byte) (int, error) { return s.watch(s.Conn.Write, p) }

func (s *socket) watch(transfer func([]byte) (int, error), p []byte) (int, error) {
	if limit := time.Duration(s.connector.silence.Load()); limit > 0 && s.session.Load() != nil {
		waiting, cancel := context.WithCancel(context.Background())
		defer cancel()
		defer time.AfterFunc(limit, func() { s.dropUnlessWorking(waiting, limit) }).Stop()
	}
	return transfer(p)
}

func (s *socket) dropUnlessWorking(waiting context.Context, limit time.Duration) {
	for s.isWorking(waiting, limit) {
		if !backoff.Pause(waiting, limit) {
			return
		}
	}
	if backoff.Pause(waiting, limit/4) { // the statement may just have ended
		s.dropped.Store(true)
		_ = s.Close()
	}
}

// workingSQL needs no privilege for the user's own sessions. In these states, the server waits for the network
// ("General Thread States" in the manuals of MySQL and MariaDB).
const workingSQL = `SELECT 1 FROM information_schema.processlist WHERE id = ? AND id <> connection_id() AND command <> 'Sleep'
	AND coalesce(state, '') NOT IN ('Sending to client', 'Receiving from client', 'Writing to net', 'Reading from net') LIMIT 1`

// isWorking asks on a new connection, because all those of the pool may be waiting.
func (s *socket) isWorking(ctx context.Context, timeout time.Duration) bool {
	s.connector.asking.Lock()
	defer s.connector.asking.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := s.connector.Connector.Connect(ctx)
	if err != nil {
		return false
	}
	defer conn.Close()
	rows, err := conn.(driverConn).QueryContext(ctx, workingSQL, []driver.NamedValue{{Ordinal: 1, Value: s.session.Load()}})
	if err != nil {
		return false
	}
	defer rows.Close()
	row := make([]driver.Value, 1)
	return rows.Next(row) == nil && rows.Next(row) == io.EOF // Close would read the end without a timeout
}
