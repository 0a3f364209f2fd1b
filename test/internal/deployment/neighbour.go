package deployment

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/outbox"
)

// The topics of a backlog, and of the messages that must not wait for it.
const Noisy, Quiet = "noisy", "quiet"

// Messages returns n messages on some keys. The header "tenant" has their topic.
func Messages(topic string, n, keys int) []outbox.Message {
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = outbox.Message{Topic: topic, Key: fmt.Sprint(topic, "-", i%keys), Headers: map[string]string{"tenant": topic}}
	}
	return msgs
}

// Neighbour is a receiver that takes a second for each Noisy message.
type Neighbour struct {
	Served  atomic.Int64 // Noisy messages
	Release func()       // ends the delay

	slow context.Context
}

// SlowNeighbour installs a Neighbour. Later configurations allow eight calls, so that a small backlog
// lasts for more than a minute.
func (d *Deployment) SlowNeighbour() *Neighbour {
	n := new(Neighbour)
	n.slow, n.Release = context.WithCancel(d.T.Context())
	d.parameters = "&max_calls=8"
	d.Answer(n.Answer)
	return n
}

// Answer accepts a message.
func (n *Neighbour) Answer(m outbox.Message) (status int) {
	if m.Topic == Noisy {
		backoff.Pause(n.slow, time.Second)
		n.Served.Add(1)
	}
	return http.StatusOK
}

// AwaitQuiet waits for all Quiet messages. They must arrive before two thirds of the neighbour's backlog.
func (d *Deployment) AwaitQuiet(route string, n *Neighbour, backlog int) {
	d.T.Helper()
	d.AwaitInOrder(route, Quiet)
	if served := int(n.Served.Load()); served > backlog*2/3 {
		d.T.Fatalf("the quiet messages waited for %d of the neighbour's %d", served, backlog)
	}
}
