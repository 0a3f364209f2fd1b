package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/db/erased"
)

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
	most := previewBytes + 1
	if around != "" {
		most = wholePayload
	}
	sorted := slices.SortedFunc(slices.Values(items), func(x, y Item) int { return cmp.Or(cmp.Compare(x.Shard, y.Shard), cmp.Compare(x.Seq, y.Seq)) })
	sorted = slices.DeleteFunc(sorted, func(m Item) bool { return m.State == Timer })
	previews := map[Place]string{}
	for len(sorted) > 0 {
		shard, n := sorted[0].Shard, 1
		for n < len(sorted) && sorted[n].Shard == shard && (n < previewBatch || sorted[n].Seq == sorted[n-1].Seq) {
			n++
		}
		err := ReadContents(ctx, a.store, sorted[:n], most, func(seq int64, _ map[string]string, payload []byte) {
			previews[Place{shard, seq}] = preview(payload, around)
		})
		if err != nil {
			return err
		}
		sorted = sorted[n:]
	}
	for i := range items {
		if items[i].State == Timer {
			if err := a.previewTimer(ctx, &items[i], around); err != nil {
				return err
			}
			continue
		}
		if items[i].Preview = previews[items[i].Place]; items[i].Expires.Equal(erased.Expires) {
			items[i].Preview = "(erased)"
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
