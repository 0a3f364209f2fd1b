package admin_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
)

// heavy has 400 messages of 1 MiB on one route. Those with the numbers 3 and 398 have the header "needle".
type heavy struct {
	admin.Store
	large string
	read  int
}

func (*heavy) Layout(context.Context) (admin.Layout, error) {
	return admin.Layout{Shards: 1, Routes: []string{"r"}}, nil
}

func (*heavy) Tails(context.Context, int) (map[int]int64, error) { return map[int]int64{0: 400}, nil }

func (*heavy) Scan(_ context.Context, s admin.Scan) (w admin.Window, err error) {
	if s.UpTo == 0 {
		s.UpTo = 400
	}
	for w.Last = s.After; w.Last < s.UpTo && w.Looked < min(s.Look, s.Limit); w.Looked++ {
		w.Last++
		w.Items = append(w.Items, admin.Item{Ref: admin.Ref{Route: s.Route, Place: admin.Place{Seq: w.Last}}})
	}
	w.More = w.Last < s.UpTo
	return w, nil
}

func (h *heavy) Contents(_ context.Context, items []admin.Item, _ int, each func(int64, map[string]string, []byte)) error {
	for _, m := range items {
		if h.read++; m.Seq == 3 || m.Seq == 398 {
			each(m.Seq, map[string]string{"needle": ""}, nil)
		} else {
			each(m.Seq, map[string]string{"hay": h.large}, nil)
		}
	}
	return nil
}

func TestASearchByContentStopsAndGoesOn(t *testing.T) {
	h, f := &heavy{large: strings.Repeat("x", 1<<20)}, admin.Filter{Header: "needle"}
	forward, back := admin.Query{Filter: f}, admin.NewestQuery{Filter: f}
	for name, next := range map[string]func() ([]admin.Item, bool, error){
		"List": func() ([]admin.Item, bool, error) {
			page, err := admin.New(h).List(t.Context(), forward)
			forward.After = page.Next
			return page.Messages, page.Next != nil, err
		},
		"Newest": func() ([]admin.Item, bool, error) {
			page, err := admin.New(h).Newest(t.Context(), back)
			back.From = page.Next
			return page.Messages, page.Next != nil, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			h.read = 0
			first, more, err := next()
			if err != nil || !more || len(first) != 1 || h.read > 280 {
				t.Fatalf("the first page has read %d MiB: %v, %v, %v", h.read, first, more, err)
			}
			second, more, err := next()
			if err != nil || more || len(second) != 1 || slices.Equal(first, second) || h.read != 400 {
				t.Fatalf("both pages have read %d messages: %v, %v, %v", h.read, second, more, err)
			}
		})
	}
}
