package mysqlstore

import (
	"context"
	"database/sql/driver"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/backoff"
)

// socket closes itself if a read or a write makes no progress, and the server confirms that the session is
// running no statement. So a stalled proxy stops no shard, and slow statements and lock waits take their time.
type socket struct {
	net.Conn
	connector *connector
	session   atomic.Value // its connection_id(), once the login has ended
	dropped   atomic.Bool

	endStatement context.CancelFunc // see watchStatement
}

// socketKey passes a *socket from Connect to the dial function.
type socketKey struct{}

// watchSockets makes the dial function connect the socket of its context. It sets none, because that would bypass
// mysql.RegisterDialContext, whose functions the driver does not expose.
func watchSockets(config *mysql.Config) {
	dial := config.DialFunc
	if dial == nil {
		return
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

func (s *socket) Read(p []byte) (int, error) {
	defer s.watch(s.drop)()
	return s.Conn.Read(p)
}

func (s *socket) Write(p []byte) (int, error) {
	defer s.watch(s.drop)()
	return s.Conn.Write(p)
}

func (s *socket) drop() { _ = s.Close() }

// watchStatement is for a connection without a dial function. It watches the wait for the start of a response.
func (s *socket) watchStatement(ctx context.Context) (_ context.Context, stop func()) {
	if s.Conn != nil {
		return ctx, func() {}
	}
	s.endStatement()
	ctx, s.endStatement = context.WithCancel(ctx) // its rows need the context until the next statement
	return ctx, s.watch(s.endStatement)
}

// watch calls drop if the connection proves dead before stop is called.
func (s *socket) watch(drop func()) (stop func()) {
	limit := time.Duration(s.connector.silence.Load())
	if limit == 0 || s.session.Load() == nil {
		return func() {}
	}
	since := time.Now()
	waiting, cancel := context.WithCancel(context.Background())
	timer := time.AfterFunc(limit, func() {
		for s.mayBeWorking(waiting, since) {
			if !backoff.Pause(waiting, limit) {
				return
			}
		}
		if backoff.Pause(waiting, limit/4) { // the statement may just have ended
			s.dropped.Store(true)
			drop()
		}
	})
	return func() {
		timer.Stop()
		cancel()
	}
}

// workingSQL needs no privilege for the user's own sessions. In these states, the server waits for the network
// ("General Thread States" in the manuals of MySQL and MariaDB). A pooler may have chosen another session, so any
// statement of the same age counts.
const workingSQL = `SELECT 1 FROM information_schema.processlist
	WHERE (id = ? OR (db = database() AND time > 0 AND abs(time - ?) <= 2)) AND id <> connection_id() AND command <> 'Sleep'
	AND coalesce(state, '') NOT IN ('Sending to client', 'Receiving from client', 'Writing to net', 'Reading from net') LIMIT 1`

// mayBeWorking asks on a new connection, because all those of the pool may be waiting. Only the server's answer
// makes it false: if the relay cannot connect, it could not replace the connection either.
func (s *socket) mayBeWorking(ctx context.Context, since time.Time) bool {
	s.connector.asking.Lock()
	defer s.connector.asking.Unlock()
	ctx, cancel := context.WithTimeout(ctx, s.connector.timeout)
	defer cancel()
	conn, err := s.connector.Connector.Connect(ctx)
	if err != nil {
		return true
	}
	defer conn.Close()
	args := []driver.NamedValue{{Ordinal: 1, Value: s.session.Load()}, {Ordinal: 2, Value: time.Since(since).Seconds()}}
	rows, err := conn.(driverConn).QueryContext(ctx, workingSQL, args)
	if err != nil {
		return true
	}
	defer rows.Close()
	row := make([]driver.Value, 1)
	if err := rows.Next(row); err != nil {
		return err != io.EOF
	}
	_ = rows.Next(row) // Close would read the end without a timeout
	return true
}
