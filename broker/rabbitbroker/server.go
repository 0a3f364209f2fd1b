package rabbitbroker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/answer"
)

const (
	defaultVHost = "/"
	// defaultHeartbeat is the value that most RabbitMQ clients use. A connection counts as lost
	// if it is silent for one and a half times as long.
	defaultHeartbeat      = 10 * time.Second
	defaultConnectTimeout = 10 * time.Second
	// maxHeartbeat is the limit of the protocol, which has two bytes for it.
	maxHeartbeat = 65535 * time.Second
	locale       = "en_US" // RabbitMQ has no other
)

// Server holds the settings for connecting to RabbitMQ. A publisher and a consumer have separate
// connections. While RabbitMQ is short of memory, it stops reading from connections that publish.
type Server struct {
	// Addrs are the nodes of the cluster, each as host:port. Required. One reachable node is
	// enough.
	Addrs []string
	// VHost is the virtual host. The default is "/".
	VHost string
	// User and Password are for SASL PLAIN. Password is called for each connection, so the
	// password may change. By default there is none.
	User     string
	Password func() (string, error)
	// External means that the certificate in TLS identifies the client (SASL EXTERNAL). The server
	// needs the plugin rabbitmq_auth_mechanism_ssl for this.
	External bool
	// TLS is the configuration for TLS. By default the connection is not encrypted. Without a
	// ServerName, the server's certificate must be for the host in Addrs.
	TLS *tls.Config
	// Heartbeat is the time between heartbeats, in whole seconds. The default is 10 seconds.
	Heartbeat time.Duration
	// ConnectTimeout limits connecting to one node, including the login. The default is 10
	// seconds.
	ConnectTimeout time.Duration
	// Name is the connection's name in RabbitMQ's lists. The default is postrider.
	Name string
}

// withDefaults returns the server with its defaults filled in. Its error lists all mistakes.
func (s Server) withDefaults() (Server, error) {
	var errs []error
	if len(s.Addrs) == 0 {
		errs = append(errs, errors.New("a server address is required"))
	}
	for _, addr := range s.Addrs {
		if host, port, err := net.SplitHostPort(addr); err != nil || host == "" || port == "" {
			errs = append(errs, fmt.Errorf("address %q is not host:port", addr))
		}
	}
	s.VHost = cmp.Or(s.VHost, defaultVHost)
	if len(s.VHost) > maxShortString {
		errs = append(errs, fmt.Errorf("the virtual host has %d bytes, at most %d are allowed", len(s.VHost), maxShortString))
	}
	s.Heartbeat = cmp.Or(s.Heartbeat, defaultHeartbeat)
	if s.Heartbeat < time.Second || s.Heartbeat > maxHeartbeat || s.Heartbeat%time.Second != 0 {
		errs = append(errs, fmt.Errorf("heartbeat: %v is not in whole seconds between 1s and %v", s.Heartbeat, maxHeartbeat))
	}
	s.ConnectTimeout = cmp.Or(s.ConnectTimeout, defaultConnectTimeout)
	if s.ConnectTimeout < 0 {
		errs = append(errs, fmt.Errorf("connect timeout: %v is negative", s.ConnectTimeout))
	}
	if s.External && s.TLS == nil {
		errs = append(errs, errors.New("external authentication needs TLS with a client certificate"))
	}
	s.Name = cmp.Or(s.Name, "postrider")
	return s, errors.Join(errs...)
}

// connect connects to one of the nodes. It starts with a random one. Its error has a class.
func (s *Server) connect(ctx context.Context) (*link, error) {
	var last error
	first := rand.IntN(len(s.Addrs))
	for i := range s.Addrs {
		addr := s.Addrs[(first+i)%len(s.Addrs)]
		l, err := s.connectTo(ctx, addr)
		if err == nil {
			return l, nil
		}
		last = classify(fmt.Errorf("rabbitbroker: connect to %s, virtual host %q: %w", addr, s.VHost, err))
		if ctx.Err() != nil {
			return nil, answer.ClassifyContextEnd(ctx, last)
		}
	}
	return nil, last
}

func (s *Server) connectTo(ctx context.Context, addr string) (*link, error) {
	auth, err := s.authentication()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.ConnectTimeout)
	defer cancel()
	conn, err := netconn.DetourOr(new(net.Dialer).DialContext)(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	// The library takes no context. So if ctx ends, the connection is closed, and calls that
	// wait for it return. Their errors then only say that it is closed, so ctx gives the reason.
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	opened, stream, err := s.logIn(conn, addr, auth)
	if err == nil && stop() {
		return newLink(opened, stream), nil
	}
	conn.Close()
	return nil, cmp.Or(ctx.Err(), err)
}

// logIn starts TLS on conn if the server needs it, and opens the AMQP connection. stream is what
// that connection reads and writes. To make logIn return early, close conn.
func (s *Server) logIn(conn net.Conn, addr string, auth amqp.Authentication) (opened *amqp.Connection, stream net.Conn, err error) {
	stream = conn
	if s.TLS != nil {
		if stream, err = s.startTLS(conn, addr); err != nil {
			return nil, nil, err
		}
	}
	recording := &errRecordingConn{Conn: stream}
	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName(s.Name)
	opened, err = amqp.Open(recording, amqp.Config{
		SASL: []amqp.Authentication{&authWithReason{auth, properties}}, Vhost: s.VHost, Heartbeat: s.Heartbeat, Locale: locale, Properties: properties,
	})
	if err != nil {
		return nil, nil, recording.explain(err)
	}
	return opened, stream, nil
}

func (s *Server) authentication() (amqp.Authentication, error) {
	if s.External {
		return &amqp.ExternalAuth{}, nil
	}
	auth := &amqp.PlainAuth{Username: s.User}
	if s.Password != nil {
		password, err := s.Password()
		if err != nil {
			return nil, &netconn.NoPassword{Err: err}
		}
		auth.Password = password
	}
	return auth, nil
}

func (s *Server) startTLS(conn net.Conn, addr string) (net.Conn, error) {
	cfg := s.TLS.Clone()
	if cfg.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		cfg.ServerName = host
	}
	secure := tls.Client(conn, cfg)
	return secure, secure.Handshake()
}

// authWithReason is an authentication that asks RabbitMQ to report wrong credentials. Otherwise
// RabbitMQ closes the connection without a reason, which looks like a network failure. The
// library sets the client's capabilities just before it calls Response. So Response can still
// add one.
type authWithReason struct {
	amqp.Authentication
	properties amqp.Table
}

func (o *authWithReason) Response() string {
	if capabilities, ok := o.properties["capabilities"].(amqp.Table); ok {
		capabilities["authentication_failure_close"] = true
	}
	return o.Authentication.Response()
}

// errRecordingConn remembers why reading ended. During a login, the library takes every end of
// the connection for wrong credentials.
type errRecordingConn struct {
	net.Conn
	mu      sync.Mutex
	readErr error
}

func (c *errRecordingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.mu.Lock()
		if c.readErr == nil {
			c.readErr = err
		}
		c.mu.Unlock()
	}
	return n, err
}

// explain returns the network's error if RabbitMQ gave no reason.
func (c *errRecordingConn) explain(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reply, ok := errors.AsType[*amqp.Error](err); ok && reply.Server || c.readErr == nil {
		return err
	}
	return c.readErr
}
