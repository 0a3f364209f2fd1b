package relay

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/aside"
)

// sizesOf returns the built-in limits of a relay that runs with ctx.
func sizesOf(ctx context.Context) contract.Sizes {
	s := contract.SizesOf(ctx)
	orDefault(&s.BatchBytes, batchBytes)
	orDefault(&s.RunBytes, runBytes)
	orDefault(&s.ReloadBytes, PageBytes)
	orDefault(&s.SettleRows, rowsTogether)
	orDefault(&s.ListPage, listPage)
	orDefault(&s.Destinations, mostKnown)
	orDefault(&s.Fragments, aside.ParkFragments)
	return s
}

func sizeOf(m *outbox.Message) int64 {
	return int64(len(m.Payload) + len(m.Key) + len(m.Topic) + len(m.Type) + len(m.ContentType) + headersSize(m))
}

func headersSize(m *outbox.Message) (n int) {
	for name, value := range m.Headers {
		n += len(name) + len(value)
	}
	return n
}

// hugeHeaders is the largest size of headers that are published. It exceeds outbox.MaxHeaders,
// because SQL can write such messages. The migrations of both stores have the same limit.
const hugeHeaders = 1 << 20

// failHeaders fails a message whose headers are too large, and frees their
// memory.
func failHeaders(d *Delivery) bool {
	n := headersSize(&d.Message)
	if n <= hugeHeaders || d.State != outbox.StatePending {
		return false
	}
	d.State, d.Error = outbox.StateFailed, fmt.Sprintf("headers have %d bytes, at most %d are allowed", n, hugeHeaders)
	d.Message.Headers = nil
	return true
}
