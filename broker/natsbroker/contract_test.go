package natsbroker

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	header, err := encode(&m, "orders")
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{"data": string(m.Payload)}
	for name := range header {
		values[name] = header.Get(name)
	}
	vectors.Page(t, "NATS", values, foreignIDs)
}
