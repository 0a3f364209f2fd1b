package natsbroker

import (
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
)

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
