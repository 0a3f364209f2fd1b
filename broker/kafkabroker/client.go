package kafkabroker

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// OpenClient creates a client from a URL. The URL has the same form as for OpenPublisher. Use the
// client for work other than publishing and consuming, such as creating topics. OpenClient uses the
// URL's connection parameters and ignores the topic. The options in more override those of the URL.
// OpenClient does not connect. The caller closes the client.
func OpenClient(text string, more ...kgo.Opt) (*kgo.Client, error) {
	_, opts, err := parseURL(text)
	if err != nil {
		return nil, fmt.Errorf("kafkabroker: client: %w", err)
	}
	client, err := kgo.NewClient(append(opts, more...)...)
	if err != nil {
		return nil, fmt.Errorf("kafkabroker: client: %w", err)
	}
	return client, nil
}
