package rabbitbroker

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	p, err := encode(&m)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{"message_id": p.MessageId, "content_type": p.ContentType, "type": p.Type, "body": string(p.Body)}
	for name, value := range p.Headers {
		values[name] = value.(string)
	}
	vectors.Page(t, "RabbitMQ", values, foreignIDs)
}
