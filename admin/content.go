package admin

import (
	"context"
	"errors"
	"strings"
)

// ContentReader is an optional interface of a Store. Without it, Admin reads one message at a time.
type ContentReader interface {
	// Contents calls each with the headers and the payload of the given messages, which belong to
	// one shard. The payload may be truncated, but not to fewer bytes than the argument most.
	// Messages that no longer exist are skipped. items is never empty. The items of one message on
	// several routes are adjacent, and need only one call.
	Contents(ctx context.Context, items []Item, most int, each func(seq int64, headers map[string]string, payload []byte)) error
}

// ReadContents calls store.Contents if the store implements [ContentReader], and otherwise
// store.Message for each item. It is for wrappers of stores. Applications do not need it.
func ReadContents(ctx context.Context, store Reader, items []Item, most int, each func(int64, map[string]string, []byte)) error {
	if len(items) == 0 {
		return nil
	}
	if reader, ok := store.(ContentReader); ok {
		return reader.Contents(ctx, items, most, each)
	}
	for i := range items {
		m, _, err := store.Message(ctx, items[i].Place)
		if err == nil {
			each(items[i].Seq, m.Headers, m.Payload)
		} else if !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	return nil
}

// Work is counted in looks at a message. So DefaultLook pays for reading the contents of about
// 100,000 messages, or 256 MB.
const (
	contentWork  = 20  // for the content of one message
	bytesPerWork = 128 // and for its size
	// windowWork is the work after which the rest of a window is left for later.
	windowWork = DefaultLook / 16
	// wholePayload is more than any payload has.
	wholePayload = 1 << 30
)

// sifted is the result of sift.
type sifted struct {
	kept, unread []Item
	work         int
}

// sift keeps the items whose headers and payload fit. They are of one shard, and sorted by number in
// either direction. It stops when it has enough, or after windowWork. It reads at least one message.
func (a *Admin) sift(ctx context.Context, f *Filter, items []Item, enough int) (sifted, error) {
	if !f.byContent() {
		return sifted{kept: items}, nil
	}
	most := 0
	if f.Payload != "" {
		most = wholePayload
	}
	s := sifted{unread: items}
	for batch := 4; len(s.unread) > 0 && len(s.kept) < enough && s.work < windowWork; {
		n := min(batch, len(s.unread))
		for n < len(s.unread) && s.unread[n].Seq == s.unread[n-1].Seq {
			n++
		}
		fits, size := map[int64]bool{}, 0
		err := ReadContents(ctx, a.store, s.unread[:n], most, func(seq int64, headers map[string]string, payload []byte) {
			size += len(payload)
			for name, value := range headers {
				size += len(name) + len(value)
			}
			fits[seq] = f.MatchContent(headers, payload)
		})
		if err != nil {
			return sifted{}, err
		}
		for _, m := range s.unread[:n] {
			if fits[m.Seq] {
				s.kept = append(s.kept, m)
			}
		}
		s.unread, s.work = s.unread[n:], s.work+len(fits)*contentWork+size/bytesPerWork
		if size < 1<<20 { // a statement must stay short, also with large payloads
			batch = min(4*batch, 256)
		} else {
			batch = max(batch/4, 1)
		}
	}
	return s, nil
}

// FilterContent returns the items that match the filter's Header and Payload. The items must belong to
// one shard, and be sorted by sequence number.
func (a *Admin) FilterContent(ctx context.Context, f *Filter, items []Item) (kept []Item, err error) {
	for len(items) > 0 {
		read, err := a.sift(ctx, f, items, len(items))
		if err != nil {
			return nil, err
		}
		kept, items = append(kept, read.kept...), read.unread
	}
	return kept, nil
}

// MatchContent reports whether a message matches Header and Payload.
func (f *Filter) MatchContent(headers map[string]string, payload []byte) bool {
	if f.Payload != "" {
		if _, at := findText(payload, f.Payload); at < 0 {
			return false
		}
	}
	return f.fitsHeaders(headers)
}

func (f *Filter) byContent() bool { return f.Header != "" || f.Payload != "" }

func (f *Filter) fitsHeaders(headers map[string]string) bool {
	name, value, hasValue := strings.Cut(f.Header, "=")
	for n, v := range headers {
		if strings.EqualFold(n, name) && (!hasValue || v == value) {
			return true
		}
	}
	return f.Header == ""
}

// recorded returns the filter for the audit. That outlasts the messages, and viewers read it. So
// it gets no part of a payload and no value of a header.
func (f Filter) recorded() Filter {
	if name, _, hasValue := strings.Cut(f.Header, "="); hasValue {
		f.Header = name + "=…"
	}
	if f.Payload != "" {
		f.Payload = "…"
	}
	return f
}
