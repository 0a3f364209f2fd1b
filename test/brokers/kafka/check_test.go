package kafka_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/postrider/postrider/test/internal/brokertest"
)

// Whether messages can be published is told without publishing one, and no topic is made.
func TestCheck(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	topic, gone := r.topic(1, nil), newName()
	if found := brokertest.Check(t, r.publisher(topic)); found.Partly {
		t.Errorf("%+v", found)
	}
	if found := brokertest.Check(t, r.publisher("{topic}")); !found.Partly {
		t.Errorf("%+v", found)
	}
	for range 2 {
		brokertest.CheckFails(t, r.publisher(gone), brokertest.Halted, gone)
	}
	away := r.publisher(topic, kgo.SeedBrokers(brokertest.ClosedAddr(t)))
	begun := time.Now()
	brokertest.CheckFails(t, away, brokertest.Unavailable, "refused")
	if took := time.Since(begun); took > 10*time.Second {
		t.Errorf("it took %v to say so", took)
	}
}
