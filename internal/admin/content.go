package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/storage/stored"
)

// ContentReader reads the contents of many messages at once.
type ContentReader interface {
	// Contents calls each with the headers and the payload of the given messages, which belong to
	// one shard. The payload may be truncated, but not to fewer bytes than the argument most.
	// Messages that no longer exist are skipped. items is never empty. The items of one message on
	// several routes are adjacent, and need only one call.
	Contents(ctx context.Context, items []Item, most int, each func(seq int64, headers map[string]string, payload []byte)) error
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
		err := a.store.Contents(ctx, s.unread[:n], most, func(seq int64, headers map[string]string, payload []byte) {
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

// jsonEscapes finds escapes that follow each other, because one character may take two.
var jsonEscapes = regexp.MustCompile(`\\(?:u[[:xdigit:]]{4}|["\\/bfnrt])(?:\\u[[:xdigit:]]{4})*`)

// findText looks for a text in a payload, in upper or lower case. If the stored bytes lack it, it
// resolves JSON's escapes: many encoders write & or é that way. It returns the form that has the
// text, and about where. Otherwise it returns the payload and -1.
func findText(payload []byte, text string) (form []byte, at int) {
	wanted := foldCase([]byte(text))
	if at = bytes.Index(foldCase(payload), wanted); at >= 0 || bytes.IndexByte(payload, '\\') < 0 {
		return payload, at
	}
	form = jsonEscapes.ReplaceAllFunc(payload, func(escapes []byte) []byte {
		if c := escapes[1]; len(escapes) == 2 && (c == '"' || c == '/') { // the most frequent ones
			return escapes[1:]
		}
		var plain string
		_ = json.Unmarshal([]byte(`"`+string(escapes)+`"`), &plain) // the pattern finds only valid ones
		return []byte(plain)
	})
	if at = bytes.Index(foldCase(form), wanted); at < 0 {
		return payload, at
	}
	return form, at
}

// foldCase goes by way of upper case, because a letter such as Σ has two lower cases.
func foldCase(text []byte) []byte { return bytes.ToLower(bytes.ToUpper(text)) }

const (
	// previewBytes is how much of a payload a preview has. previewBefore of them precede a text
	// that was searched for.
	previewBytes, previewBefore = 160, 24
	// previewBatch is how many messages one call to the store reads.
	previewBatch = 100
)

// Preview sets Item.Preview of the items. If a payload contains the text around, compared
// case-insensitively, the preview shows that part. Otherwise it shows the beginning.
func (a *Admin) Preview(ctx context.Context, items []Item, around string) error {
	bySource := map[source][]*Item{}
	for i := range items {
		from := a.sourceOf(items[i].State)
		bySource[from] = append(bySource[from], &items[i])
	}
	for from, its := range bySource {
		if err := from.preview(ctx, its, around); err != nil {
			return err
		}
	}
	return nil
}

func (a messageSource) preview(ctx context.Context, items []*Item, around string) error {
	most := previewBytes + 1
	if around != "" {
		most = wholePayload
	}
	sorted := make([]Item, len(items))
	for i, m := range items {
		sorted[i] = *m
	}
	slices.SortFunc(sorted, func(x, y Item) int { return cmp.Or(cmp.Compare(x.Shard, y.Shard), cmp.Compare(x.Seq, y.Seq)) })
	previews := map[Place]string{}
	for len(sorted) > 0 {
		shard, n := sorted[0].Shard, 1
		for n < len(sorted) && sorted[n].Shard == shard && (n < previewBatch || sorted[n].Seq == sorted[n-1].Seq) {
			n++
		}
		err := a.store.Contents(ctx, sorted[:n], most, func(seq int64, _ map[string]string, payload []byte) {
			previews[Place{shard, seq}] = preview(payload, around)
		})
		if err != nil {
			return err
		}
		sorted = sorted[n:]
	}
	for _, m := range items {
		m.Preview = previews[m.Place]
		if m.Expires.Equal(stored.ErasedExpires) {
			m.Preview = "(erased)"
		}
	}
	return nil
}

func preview(payload []byte, around string) string {
	from := 0
	if around != "" { // lower case may have another length, so the position can be a little off
		payload, from = findText(payload, around)
		from = min(max(from-previewBefore, 0), len(payload))
	}
	part := payload[from:min(from+previewBytes, len(payload))]
	text := strings.ToValidUTF8(string(part), "")
	if len(part)-len(text) > 2*(utf8.UTFMax-1) || strings.ContainsRune(text, 0) { // each end may cut a character
		return "(binary)"
	}
	text = strings.Join(strings.Fields(text), " ")
	if from > 0 {
		text = "…" + text
	}
	if from+len(part) < len(payload) {
		text += "…"
	}
	return text
}
