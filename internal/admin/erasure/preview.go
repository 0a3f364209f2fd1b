package erasure

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// unsent are the states in which an erasure prevents a delivery.
var unsent = []outbox.State{outbox.StatePending, outbox.StateRetrying, outbox.StateBlocked, outbox.StateScheduled, outbox.StateFailed, admin.NoRoute}

// precedence chooses one state for a message that is on several routes. So a message counts as sent only
// if no route still needs it. The empty state means that no route lists the message.
var precedence = slices.Concat(unsent, []outbox.State{outbox.StateExpired, outbox.StateDiscarded, admin.Unknown, outbox.StateSent, admin.Skipped, ""})

// scanWindow limits the messages that one statement reads.
const scanWindow = 20_000

// Narrow keeps the messages that match the filter's States, Header and Payload, counts them, and splits the pages by stage.
func (p *Plan) Narrow(ctx context.Context, store admin.Store, layout *admin.Layout, f *admin.Filter) (admin.Counts, error) {
	p.narrowed = admin.Filter{States: f.States, Header: f.Header, Payload: f.Payload}
	counts := admin.Counts{States: map[outbox.State]int64{}}
	var pages []Page
	for _, page := range p.pages {
		positions := map[int64]keyPosition{}
		items, err := admin.New(store).FilterContent(ctx, f, page.items())
		if err == nil && len(items) > 0 {
			err = p.readStates(ctx, store, layout.Routes, items, positions)
		}
		if err != nil {
			return counts, err
		}
		var kept [stageCount]Page
		for _, m := range items {
			state := cmp.Or(m.State, admin.Unknown)
			if len(f.States) > 0 && !slices.Contains(f.States, state) {
				continue
			}
			kept[positions[m.Seq].stage()].Add(m.Seq, m.ID, m.Topic)
			if counts.States[state]++; slices.Contains(unsent, state) {
				if counts.Unsent++; m.NotBefore.After(layout.Now) {
					counts.NotDue++
				}
			}
		}
		for i, part := range kept {
			if part.Seqs != nil {
				part.Shard, part.stage = page.Shard, stage(i)
				pages = append(pages, part)
			}
		}
	}
	p.pages = pages
	return counts, nil
}

// readStates sets State and NotBefore of items of one shard, and their positions by number.
func (p *Plan) readStates(ctx context.Context, store admin.Store, routes []string, items []admin.Item, positions map[int64]keyPosition) error {
	filter := admin.Filter{Key: p.selection.Key, KeyPrefix: p.selection.KeyPrefix, Type: p.selection.Type}
	for _, route := range append(slices.Clone(routes), "") {
		scan := store.Scan
		if route == "" {
			scan = store.ScanUnrouted
		}
		for rest := items; len(rest) > 0; {
			w, err := scan(ctx, admin.Scan{
				Route: route, Shard: rest[0].Shard, After: rest[0].Seq - 1, UpTo: rest[len(rest)-1].Seq, Filter: filter, Look: scanWindow, Limit: scanWindow,
			})
			if err != nil {
				return err
			}
			for _, m := range w.Items {
				if m.Wait.Reason == waits.Succeeded {
					m.State = outbox.StateSent
				}
				if m.Expires.Equal(stored.ErasedExpires) && slices.Contains(unsent, m.State) { // no relay has noticed it yet
					m.State = outbox.StateDiscarded
				}
				i, ok := find(rest, m.Seq)
				if !ok {
					continue
				}
				positions[m.Seq] = positions[m.Seq].with(&m)
				if slices.Index(precedence, m.State) < slices.Index(precedence, rest[i].State) {
					rest[i].State, rest[i].NotBefore = m.State, m.NotBefore
				}
			}
			if !w.More {
				break
			}
			next, _ := find(rest, w.Last+1)
			rest = rest[next:]
		}
	}
	return nil
}

func find(items []admin.Item, seq int64) (int, bool) {
	return slices.BinarySearchFunc(items, seq, func(m admin.Item, seq int64) int { return cmp.Compare(m.Seq, seq) })
}

// AuditEntries returns the IDs of the audit entries whose filter and note Run removes.
func (p *Plan) AuditEntries(ctx context.Context) ([]int64, error) {
	ids, err := p.store.AuditedKey(ctx, p.key())
	for i := 0; i < len(p.pages) && err == nil; i++ {
		var more []int64
		more, err = p.store.Audited(ctx, p.pages[i])
		ids = append(ids, more...)
	}
	if err != nil {
		return nil, fmt.Errorf("find the audit entries of the messages: %w", err)
	}
	aboutTimers, err := p.timerEntries(ctx)
	if err != nil {
		return nil, fmt.Errorf("find the audit entries of the timers: %w", err)
	}
	ids = append(ids, aboutTimers...)
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// TopicCount is the part of an erasure that has one topic.
type TopicCount struct {
	Topic    string `json:"topic"`
	Messages int    `json:"messages"`
	Timers   int    `json:"timers"`
}

// Topics counts by topic, the largest first. Before Run it counts what was found, and after a successful
// Run what was erased. The result is not nil.
func (p *Plan) Topics() []TopicCount {
	messages, timers := map[string]int{}, p.timers.byTopic
	for _, page := range p.pages {
		for _, topic := range page.topics {
			messages[topic.Value()]++
		}
	}
	all := []TopicCount{}
	for topic, count := range messages {
		all = append(all, TopicCount{Topic: topic, Messages: count, Timers: timers[topic]})
	}
	for topic, count := range timers {
		if messages[topic] == 0 {
			all = append(all, TopicCount{Topic: topic, Timers: count})
		}
	}
	slices.SortFunc(all, func(a, b TopicCount) int {
		return cmp.Or(cmp.Compare(b.Messages+b.Timers, a.Messages+a.Timers), cmp.Compare(a.Topic, b.Topic))
	})
	return all
}
