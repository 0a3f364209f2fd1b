package natsbroker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/brokerurl"
)

var form = brokerurl.Form{Scheme: "nats", Port: "4222", TLSScheme: "tls", TLSPort: "4222"}

// Parameters of a URL.
const (
	paramCredsFile = "creds_file"
	paramNKeyFile  = "nkey_file"
	paramStream    = "stream"

	paramGroup       = "group"
	paramDeadLetters = "dead_letters"
)

// OpenPublisher creates a Publisher from a URL and returns it with its Close method. The package
// comment describes the URL. OpenPublisher does not connect: if the server is unavailable, Publish
// returns the error.
func OpenPublisher(text string) (*Publisher, func() error, error) {
	u, server, err := parse(text, paramStream)
	if err != nil {
		err = fmt.Errorf("natsbroker: publisher: %w", err)
	}
	if u == nil {
		return nil, nil, err
	}
	p, wrong := NewPublisher(PublisherConfig{Server: server, Subject: u.Path, Stream: u.Value(paramStream)})
	if err := errors.Join(err, wrong); err != nil {
		return nil, nil, err
	}
	p.to = brokerurl.Shown(text)
	return p, p.Close, nil
}

// OpenConsumer creates a Consumer from a URL and cfg. The URL names the server, so cfg.Server must
// be empty. It may also name the subject, stream, group and dead-letter subject. All other settings
// come from cfg. The returned function does nothing, since Consume closes what it opens.
func OpenConsumer(text string, cfg ConsumerConfig) (*Consumer, func() error, error) {
	u, server, err := parse(text, paramStream, paramGroup, paramDeadLetters)
	if err != nil {
		return nil, nil, fmt.Errorf("natsbroker: consumer: %w", err)
	}
	if cfg.Server.URLs != "" || len(cfg.Server.Options) > 0 {
		return nil, nil, errors.New("natsbroker: consumer: give either a URL or a server in the configuration, not both; NewConsumer takes the server")
	}
	cfg.Server = server
	if cfg.Subject == "" {
		cfg.Subject = u.Path
	}
	err = errors.Join(u.Fill(paramStream, &cfg.Stream), u.Fill(paramGroup, &cfg.Group), u.Fill(paramDeadLetters, &cfg.DeadLetters))
	if cfg.Subject != u.Path && u.Path != "" {
		err = errors.Join(err, fmt.Errorf("the URL's subject %q is not the %q of the configuration", u.Path, cfg.Subject))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("natsbroker: consumer: %w", err)
	}
	c, err := NewConsumer(cfg)
	if err != nil {
		return nil, nil, err
	}
	return c, func() error { return nil }, nil
}

// Dial connects to the server of a URL. The URL has the same form as for OpenPublisher. Use Dial
// for work other than publishing and consuming, such as creating streams. It uses the URL's
// connection parameters and ignores the subject. The options in more override those of the URL. The
// caller closes the connection.
func Dial(text string, more ...nats.Option) (*nats.Conn, error) {
	_, server, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("natsbroker: %w", err)
	}
	conn, err := nats.Connect(server.URLs, slices.Concat([]nats.Option{nats.Timeout(connectTimeout)}, server.Options, more)...)
	if err != nil {
		return nil, fmt.Errorf("natsbroker: connect to %s: %w", server.hosts(), err)
	}
	return conn, nil
}

// parse reads a URL and returns it with the server that it names.
func parse(text string, params ...string) (u *brokerurl.URL, s Server, err error) {
	if u, err = form.Parse(text, append(params, paramCredsFile, paramNKeyFile)...); err != nil {
		return nil, s, err
	}
	for i, addr := range u.Addrs {
		if i > 0 {
			s.URLs += ","
		}
		s.URLs += "nats://" + addr
	}
	secure, err := u.TLSConfig()
	if secure != nil {
		s.Options = append(s.Options, nats.Secure(secure))
	}
	login, ready, loginErr := credentials(u)
	if login != nil {
		s.Options = append(s.Options, login)
	}
	if login != nil || netconn.Detour != nil {
		s.Options = append(s.Options, nats.SetCustomDialer(dialer{net.Dialer{Timeout: connectTimeout}, ready}))
	}
	return u, s, errors.Join(err, loginErr)
}

// credentials returns the option with which to log in, or nil if the URL has no credentials.
// ready reports whether the credentials can be read now.
func credentials(u *brokerurl.URL) (login nats.Option, ready func() error, err error) {
	creds, nkey := u.Value(paramCredsFile), u.Value(paramNKeyFile)
	others := u.User != "" || u.HasPassword()
	switch {
	case creds != "" && nkey != "" || others && creds+nkey != "":
		return nil, nil, fmt.Errorf("the URL has several ways to log in: use only one of user and password, %s= and %s=", paramCredsFile, paramNKeyFile)
	case creds != "":
		ready = func() error { return readable(paramCredsFile, creds) }
		return nats.UserCredentials(creds), ready, ready()
	case nkey != "":
		ready = func() error { return readable(paramNKeyFile, nkey) }
		if err = ready(); err != nil {
			return nil, nil, err
		}
		if login, err = nats.NkeyOptionFromSeed(nkey); err != nil {
			return nil, nil, fmt.Errorf("%s: %s has no seed: %w", paramNKeyFile, nkey, err)
		}
		return login, ready, nil
	case !others:
		return nil, nil, nil
	case !u.HasPassword(): // other clients write a token like this
		return nil, nil, errors.New("the URL has a user and no password: a token is written as a password without a user, nats://:TOKEN@host, or comes from a file by password_file=")
	}
	password, err := u.Password()
	if err != nil {
		return nil, nil, err
	}
	get := func() string {
		text, _ := password() // ready has reported the error
		return text
	}
	ready = func() error {
		_, err := password()
		return err
	}
	if u.User == "" {
		return nats.TokenHandler(get), ready, nil
	}
	return nats.UserInfoHandler(func() (string, string) { return u.User, get() }), ready, nil
}

// readable checks a file before the client reads it, which it does without a limit.
func readable(param, file string) error {
	if _, err := clean.ReadFile(file); err != nil {
		return fmt.Errorf("%s: %w", param, err)
	}
	return nil
}

// dialer checks that the credentials can be read before it connects. If they cannot, the client
// would connect without them.
type dialer struct {
	net.Dialer
	ready func() error // nil without credentials
}

// Dial implements nats.CustomDialer.
func (d dialer) Dial(network, address string) (net.Conn, error) {
	if d.ready != nil {
		if err := d.ready(); err != nil {
			return nil, &netconn.NoPassword{Err: err}
		}
	}
	return netconn.DetourOr(d.DialContext)(context.Background(), network, address)
}
