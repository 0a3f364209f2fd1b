package sqsbroker

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// blockedGroups remembers messages of FIFO groups that were given back because an earlier
// message of their group had failed.
//
// SQS delivers as many messages of a group as it can, and counts each delivery. So the messages
// behind a failing one would be delivered with it again and again, and become dead letters
// though no handler ever saw them. To prevent this, a request asks for a single message while
// such a group may come. SQS then delivers the failing message and keeps the rest of its group:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/FIFO-queues-understanding-logic.html
type blockedGroups struct {
	mu     sync.Mutex
	groups map[string]*blockedGroup
	// requests has a channel for each running request for several messages. Its end closes the channel.
	requests map[chan struct{}]bool
}

type blockedGroup struct {
	messages  map[string]bool // messages behind the failing one, by their SQS ids
	visibleAt time.Time       // when SQS may deliver the first of them
}

// groupForgetAfter is the time after which blockedGroups forgets a group if none of its messages
// has come. Another consumer probably has them then.
const groupForgetAfter = time.Minute

// block notes that the first of these messages has failed, and that all of them come again after
// the delay. A request for several messages that is under way could still get all of them. So block
// waits for the end of such requests, and returns what is left of the delay.
func (b *blockedGroups) block(given []*heldMessage, delay time.Duration) time.Duration {
	begun := time.Now()
	for _, ended := range b.add(given, delay) {
		<-ended
	}
	if delay < 0 {
		return delay
	}
	return max(0, delay-time.Since(begun).Truncate(time.Second))
}

// add notes the group, and returns the requests that do not know of it.
func (b *blockedGroups) add(given []*heldMessage, delay time.Duration) []chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	name := given[0].group()
	g := b.groups[name]
	if g == nil {
		if len(given) == 1 {
			return nil
		}
		g = &blockedGroup{messages: map[string]bool{}}
		b.groups[name] = g
	}
	for _, h := range given[1:] {
		g.messages[h.id()] = true
	}
	g.visibleAt = time.Now().Add(delay)
	return slices.Collect(maps.Keys(b.requests))
}

// handled notes that a message was handled.
func (b *blockedGroups) handled(h *heldMessage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	name := h.group()
	g := b.groups[name]
	if g == nil {
		return
	}
	g.visibleAt = time.Now()
	if delete(g.messages, h.id()); len(g.messages) == 0 {
		delete(b.groups, name)
	}
}

// limit returns how many messages a request may ask for, and how long it may wait for them. Call
// end when the request has ended.
func (b *blockedGroups) limit(n int, wait time.Duration) (most int, longest time.Duration, end func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, g := range b.groups {
		left := time.Until(g.visibleAt)
		// The request must end before the group comes. SQS counts in whole seconds.
		ends := (left - time.Second/2).Truncate(time.Second)
		switch {
		case left < -groupForgetAfter:
			delete(b.groups, name)
		case ends < time.Second:
			n = 1
		default:
			wait = min(wait, ends)
		}
	}
	if n == 1 {
		return n, wait, func() {}
	}
	ended := make(chan struct{})
	b.requests[ended] = true
	return n, wait, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.requests, ended)
		close(ended)
	}
}
