package redisbroker

import (
	"fmt"

	"github.com/redis/go-redis/v9"
)

// OpenClient creates a client from a URL. The URL has the same form as for OpenPublisher. Use the
// client for work other than publishing and consuming, such as looking at streams. OpenClient uses
// the URL's connection parameters. It does not connect. The caller closes the client.
func OpenClient(text string) (*redis.Client, error) {
	_, options, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("redisbroker: client: %w", err)
	}
	return redis.NewClient(options), nil
}
