package outbox

import (
	"context"
	"maps"
)

// headerFunc adds headers to a map; see Writer.WithHeaders.
type headerFunc func(ctx context.Context, headers map[string]string)

// WithHeaders returns a Writer that adds headers from the context to every message. It does not
// change w. If add is nil, it returns w.
//
// Each Enqueue calls add once, with a map to fill. Calls may run concurrently. A message's own
// header takes precedence over an added one with the same name. Added headers count towards the
// limits of Message.Validate. If w adds headers already, add runs after that.
//
// With tracing.Headers as add, each message carries the context of its trace.
func (w *Writer[Tx]) WithHeaders(add func(ctx context.Context, headers map[string]string)) *Writer[Tx] {
	if add == nil {
		return w
	}
	earlier := w.addHeaders
	all := headerFunc(func(ctx context.Context, headers map[string]string) {
		if earlier != nil {
			(*earlier)(ctx, headers)
		}
		add(ctx, headers)
	})
	return &Writer[Tx]{inserter: w.inserter, addHeaders: &all, large: w.large}
}

// headersFrom returns the headers that w adds in this context.
func (w *Writer[Tx]) headersFrom(ctx context.Context) map[string]string {
	if w.addHeaders == nil {
		return nil
	}
	headers := map[string]string{}
	(*w.addHeaders)(ctx, headers)
	return headers
}

// mergeHeaders returns the headers of both maps, and changes neither. Those of own win.
func mergeHeaders(added, own map[string]string) map[string]string {
	if len(added) == 0 {
		return own
	}
	all := maps.Clone(added)
	maps.Copy(all, own)
	return all
}
