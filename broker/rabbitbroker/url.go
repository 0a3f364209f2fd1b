package rabbitbroker

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/transport/brokerurl"
)

var form = brokerurl.Form{Scheme: "amqp", Port: "5672", TLSScheme: "amqps", TLSPort: "5671"}

// guest is the user of a new RabbitMQ server. Its password is the same word. It may log in only
// from the server's own machine.
const guest = "guest"

// Parameters of a URL.
const (
	paramAuth      = "auth"
	paramHeartbeat = "heartbeat"
	paramName      = "name"

	paramExchange   = "exchange"
	paramRoutingKey = "routing_key"
	paramUnrouted   = "unrouted"
	paramQueue      = "queue"

	authPlain, authExternal        = "plain", "external"
	unroutedError, unroutedDropped = "error", "dropped"
)

// OpenPublisher creates a Publisher from a URL and returns it with its Close method. The package
// comment describes the URL. OpenPublisher does not connect: if the server is unavailable, Publish
// returns the error.
func OpenPublisher(text string) (*Publisher, func() error, error) {
	u, server, err := parse(text, paramExchange, paramRoutingKey, paramUnrouted)
	if u == nil {
		return nil, nil, fmt.Errorf("rabbitbroker: publisher: %w", err)
	}
	errs := []error{err}
	cfg := PublisherConfig{Server: server, Exchange: u.Value(paramExchange), RoutingKey: u.Value(paramRoutingKey)}
	if cfg.Exchange == "" && cfg.RoutingKey == "" {
		errs = append(errs, fmt.Errorf("the URL needs %s= or, for the default exchange, %s= with the name of the queue", paramExchange, paramRoutingKey))
	}
	switch u.Value(paramUnrouted) {
	case "", unroutedError:
	case unroutedDropped:
		cfg.Unrouted = true
	default:
		errs = append(errs, u.Wrong(paramUnrouted, "is neither "+unroutedError+" nor "+unroutedDropped))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, nil, fmt.Errorf("rabbitbroker: publisher: %w", err)
	}
	p, err := NewPublisher(cfg)
	if err != nil {
		return nil, nil, err
	}
	p.to = brokerurl.Shown(text)
	return p, p.Close, nil
}

// OpenConsumer creates a Consumer from a URL and cfg. The URL names the server, so cfg.Server must
// be empty. It may also name the queue. All other settings come from cfg. The returned function does
// nothing, since Consume closes what it opens.
func OpenConsumer(text string, cfg ConsumerConfig) (*Consumer, func() error, error) {
	u, server, err := parse(text, paramQueue)
	if err != nil {
		return nil, nil, fmt.Errorf("rabbitbroker: consumer: %w", err)
	}
	if !reflect.ValueOf(cfg.Server).IsZero() {
		return nil, nil, errors.New("rabbitbroker: consumer: give either a URL or a server in the configuration, not both; NewConsumer takes the server")
	}
	cfg.Server = server
	if err := u.Fill(paramQueue, &cfg.Queue); err != nil {
		return nil, nil, fmt.Errorf("rabbitbroker: consumer: %w", err)
	}
	c, err := NewConsumer(cfg)
	if err != nil {
		return nil, nil, err
	}
	return c, func() error { return nil }, nil
}

// Dial connects to the server of a URL. The URL has the same form as for OpenPublisher. Use Dial
// for work other than publishing and consuming, such as declaring exchanges and queues. It uses the
// URL's connection parameters. The caller closes the connection.
func Dial(ctx context.Context, text string) (*amqp.Connection, error) {
	_, server, err := parse(text)
	if err == nil {
		server, err = server.withDefaults()
	}
	if err != nil {
		return nil, fmt.Errorf("rabbitbroker: %w", err)
	}
	l, err := server.connect(ctx)
	if err != nil {
		return nil, err
	}
	return l.conn, nil
}

// parse reads a URL and returns it with the server that it names.
func parse(text string, params ...string) (u *brokerurl.URL, s Server, err error) {
	if u, err = form.Parse(text, append(params, paramAuth, paramHeartbeat, paramName)...); err != nil {
		return nil, s, err
	}
	s.Addrs, s.VHost, s.Name = u.Addrs, u.Path, u.Value(paramName)
	errs := []error{brokerurl.Read(u, paramHeartbeat, "a time such as 10s, not 0: without a heartbeat a connection that hangs is not noticed", heartbeat, &s.Heartbeat)}
	s.TLS, err = u.TLSConfig()
	return u, s, errors.Join(append(errs, err, credentials(u, &s))...)
}

// heartbeat also accepts a number without a unit, in seconds, as other clients do.
func heartbeat(text string) (time.Duration, error) {
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	return brokerurl.Duration(text)
}

func credentials(u *brokerurl.URL, s *Server) (err error) {
	external := u.Value(paramAuth) == authExternal
	if auth := u.Value(paramAuth); auth != "" && auth != authPlain && !external {
		return u.Wrong(paramAuth, "is neither "+authPlain+" nor "+authExternal)
	}
	if s.Password, err = u.Password(); err != nil {
		return err
	}
	switch s.User = u.User; {
	case external && (s.Password != nil || !u.TLS || !u.HasCertificate()):
		return u.Wrong(paramAuth, "means login with a certificate: it needs amqps:// and cert_file=, and no user or password")
	case external:
		s.External = true
	case s.Password == nil:
		s.User, s.Password = guest, func() (string, error) { return guest, nil }
	case s.User == "":
		return errors.New("the URL has a password and no user")
	}
	return nil
}
