package eventbridgebroker

import (
	"fmt"

	"github.com/postrider/postrider/internal/transport/brokerurl"
)

// ParseURL parses eventbridge://BUS?source=SOURCE. BUS is a name or an ARN, and the source is
// optional. Add the client to the result, and pass it to NewPublisher.
func ParseURL(text string) (PublisherConfig, error) {
	u, err := brokerurl.ParseName("eventbridge", text, "source")
	if err != nil {
		return PublisherConfig{}, fmt.Errorf("eventbridgebroker: publisher: %w", err)
	}
	return PublisherConfig{Bus: u.Path, Source: u.Value("source")}, nil
}
