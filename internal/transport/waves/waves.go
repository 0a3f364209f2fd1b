// Package waves keeps the order of keys within one call of Publish. It is for brokers that may
// accept a message though they refused the one before it.
package waves

import (
	"fmt"
	"hash/maphash"

	"github.com/postrider/postrider/outbox"
)

// Line identifies messages that must stay in order: those with the same place, such as a topic,
// and the same key. Without a key there is no order.
type Line struct{ Place, Key string }

// Item is one message that is being published.
type Item interface {
	Line() Line
	Index() int // position in the results
}

// InOrder sends the items in waves. A wave has at most one item of each line. send publishes a
// wave and writes the outcomes to results. If an item must be tried again, the following items
// of its line are not sent, and their errors have the same class. A permanent failure does not
// stop the following items. errorPrefix returns the beginning of error texts.
func InOrder[T Item](results []outbox.Result, items []T, errorPrefix func(place string) string, send func([]T)) {
	if !repeats(items) { // the usual case
		if len(items) > 0 {
			send(items)
		}
		return
	}
	failed := map[Line]error{}
	for len(items) > 0 {
		wave, later := make([]T, 0, len(items)), []T(nil)
		inWave := make(map[Line]bool, len(items))
		for _, it := range items {
			l := it.Line()
			switch err, blocked := failed[l]; {
			case l.Key == "":
				wave = append(wave, it)
			case blocked:
				results[it.Index()] = outbox.Result{Err: outbox.Unsent(fmt.Errorf("%s: not sent, because an earlier message of the same key must be retried first: %w", errorPrefix(l.Place), err))}
			case inWave[l]:
				later = append(later, it)
			default:
				inWave[l] = true
				wave = append(wave, it)
			}
		}
		if len(wave) > 0 {
			send(wave)
		}
		for _, it := range wave {
			err := results[it.Index()].Err
			if l := it.Line(); l.Key != "" && err != nil && outbox.ClassOf(err) != outbox.ClassPermanent {
				failed[l] = err
			}
		}
		items = later
	}
}

var seed = maphash.MakeSeed()

// repeats reports whether several items may be in one line. It compares hashes of keys, which is
// faster than to compare lines. So it may be wrong, but only if it returns true.
func repeats[T Item](items []T) bool {
	seen := make(map[uint64]struct{}, len(items))
	for _, it := range items {
		key := it.Line().Key
		if key == "" {
			continue
		}
		hash := maphash.String(seed, key)
		if _, twice := seen[hash]; twice {
			return true
		}
		seen[hash] = struct{}{}
	}
	return false
}
