package relay

import (
	"context"
	"sync"
	"time"
)

// PageBytes limits the size of what Receive returns at once. A store ends a page after the
// message with which the page reaches this size. The limit matters when messages are
// suddenly larger than the ones before.
const PageBytes = 8 << 20

// stallTick is how often a waiting reserve calls stalled.
const stallTick = 50 * time.Millisecond

// budget limits the messages of one route that are in flight. The relay reserves room for a
// page before it receives the page. It estimates the size from earlier messages, and counts
// the real size afterwards.
type budget struct {
	maxMessages int
	maxBytes    int64
	slotBytes   int64
	pageBytes   int64  // the most that is reserved for one page
	stalled     func() // called again and again while there is no room; may be nil

	mu       sync.Mutex
	messages int   // in flight or reserved
	bytes    int64 // in flight
	reserved int64 // bytes
	gate     readGate
	waiting  int           // number of callers that wait in reserve
	told     time.Time     // when stalled was called last
	freed    chan struct{} // closed and replaced when room becomes free while callers wait
}

// room is what reserve has reserved for one page.
type room struct {
	messages int
	bytes    int64
}

// newBudget limits the bytes that one page may reserve. Pages that still wait for messages
// take at most half of all bytes, and the other half is left for messages in flight.
func newBudget(messages int, bytes int64, shards int) *budget {
	bytes = max(bytes, 1)
	return &budget{
		maxMessages: messages, maxBytes: bytes, pageBytes: max(bytes/int64(2*max(shards, 1)), 1),
		slotBytes: max(bytes/int64(messages), 1), freed: make(chan struct{}),
	}
}

// reserve waits until there is room for up to want messages of about the given size, and
// reserves it. It waits for a useful amount of room, not for a single message. It returns
// no room if ctx ends first.
func (b *budget) reserve(ctx context.Context, want int, size int64) room {
	size = max(size, 1)
	want = int(min(int64(want), max(b.pageBytes/size, 1)))
	useful := max(min(want, b.maxMessages/8), 1)
	for {
		b.mu.Lock()
		if r := b.fit(want, size); r.messages >= useful {
			b.messages += r.messages
			b.reserved += r.bytes
			b.mu.Unlock()
			return r
		}
		freed := b.freed
		b.waiting++
		now := time.Now()
		tell := b.stalled != nil && now.Sub(b.told) >= stallTick/2
		if tell {
			b.told = now
		}
		b.mu.Unlock()
		if tell {
			b.stalled()
		}
		b.wait(ctx, freed)
		if ctx.Err() != nil {
			return room{}
		}
	}
}

// fit returns the room that is free for up to want messages. The caller holds mu.
func (b *budget) fit(want int, size int64) room {
	if b.gate.shut {
		return room{}
	}
	messages, bytes := b.maxMessages, b.maxBytes
	if b.gate.spare {
		messages, bytes = messages-messages/8, bytes-bytes/8
	}
	n := min(int64(messages-b.messages), (bytes-b.bytes-b.reserved)/size, int64(want))
	if n < 1 && b.bytes == 0 && b.messages < b.maxMessages {
		n = 1 // a message larger than the limit must get through, too
	}
	n = max(n, 0)
	return room{int(n), min(n*size, b.pageBytes)}
}

// wait returns when room becomes free, when ctx ends, or after stallTick. The caller has raised waiting.
func (b *budget) wait(ctx context.Context, freed <-chan struct{}) {
	var tick <-chan time.Time
	if b.stalled != nil {
		timer := time.NewTimer(stallTick)
		defer timer.Stop()
		tick = timer.C
	}
	select {
	case <-freed:
	case <-tick:
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting--
}

// received replaces a reservation by what has really come in.
func (b *budget) received(r room, messages int, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reserved -= r.bytes
	b.bytes += bytes
	b.messages += messages - r.messages
	if messages < r.messages || bytes < r.bytes {
		b.wake()
	}
}

// release frees the room of messages that are no longer in flight.
func (b *budget) release(messages int, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.messages -= messages
	b.bytes -= bytes
	if messages > 0 || bytes > 0 {
		b.wake()
	}
}

// readGate restricts reserve.
type readGate struct {
	shut  bool // the route must not receive anything for now
	spare bool // an eighth of the room is left for tryReserve
}

func (b *budget) setGate(g readGate) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gate = g
	b.wake()
}

// tryReserve adds one message to a reservation if there is room, or with force.
func (b *budget) tryReserve(r *room, size int64, force bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !force && (b.messages >= b.maxMessages || b.bytes+b.reserved+size > b.maxBytes) {
		return false
	}
	b.messages, b.reserved = b.messages+1, b.reserved+size
	r.messages, r.bytes = r.messages+1, r.bytes+size
	return true
}

// awaitRelease waits like reserve, but only once.
func (b *budget) awaitRelease(ctx context.Context) {
	b.mu.Lock()
	freed := b.freed
	b.waiting++
	b.mu.Unlock()
	b.wait(ctx, freed)
}

// slots returns how many average parts of the room so many bytes take, at least one.
func (b *budget) slots(bytes int64) int {
	if bytes <= b.slotBytes {
		return 1
	}
	return int((bytes-1)/b.slotBytes) + 1
}

// wake makes waiting callers of reserve look again. The caller holds mu.
func (b *budget) wake() {
	if b.waiting > 0 {
		close(b.freed)
		b.freed = make(chan struct{})
	}
}
