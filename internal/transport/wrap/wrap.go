// Package wrap puts code around a publisher, without hiding its optional interfaces.
package wrap

import (
	"context"

	"github.com/postrider/postrider/outbox"
)

// Around runs in place of Publish. It must call next.Publish.
type Around func(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result

// Publisher returns a publisher that calls around. If p is an outbox.Fencer, the publishers of
// its leases call around, too.
func Publisher(p outbox.Publisher, around Around) outbox.Publisher {
	if f, ok := As[outbox.Fencer](p); ok {
		return &fencer{publisher{p, around}, f}
	}
	return &publisher{p, around}
}

type publisher struct {
	next   outbox.Publisher
	around Around
}

func (p *publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return p.around(ctx, msgs, p.next)
}

// Unwrap lets As find the optional interfaces of the wrapped publisher.
func (p *publisher) Unwrap() outbox.Publisher { return p.next }

type fencer struct {
	publisher
	fencer outbox.Fencer
}

// Fence implements outbox.Fencer.
func (f *fencer) Fence(route string, shard int) (outbox.Publisher, func()) {
	p, end := f.fencer.Fence(route, shard)
	if p == nil {
		return nil, nil
	}
	return &publisher{p, f.around}, end
}

// As finds an optional interface of a publisher, or of one that it wraps. A plain
// type assertion would not look behind a wrapper.
func As[T, W any](w W) (able T, ok bool) {
	for {
		if able, ok = any(w).(T); ok {
			return able, true
		}
		wrapper, wraps := any(w).(interface{ Unwrap() W })
		if !wraps {
			return able, false
		}
		w = wrapper.Unwrap()
	}
}
