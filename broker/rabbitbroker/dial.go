package rabbitbroker

import (
	"context"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"
)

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
