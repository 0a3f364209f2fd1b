package pubsubbroker

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/vectors"
)

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	sent, err := encode(&m)
	if err != nil {
		t.Fatal(err)
	}
	sent.Attributes["data"] = string(sent.Data)
	vectors.Page(t, "Pub/Sub", sent.Attributes, foreignIDs)
}
