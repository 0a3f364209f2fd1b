package aside

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// Messages move at random between the memory and three lists. Each key must stay in order.
func TestBacklogKeepsTheOrderOfKeys(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var b Backlog
	var all []Ref
	inMemory := map[string][]Ref{}
	reload := func(l *List) {
		m := all[l.First()]
		b.Pop(l)
		if before := inMemory[m.Key]; len(before) > 0 && before[len(before)-1].Seq >= m.Seq {
			t.Fatalf("%v comes after %v", m, before[len(before)-1])
		}
		inMemory[m.Key] = append(inMemory[m.Key], m)
	}
	for range 20_000 {
		key, owner := fmt.Sprint(random.IntN(4)), Owner{Destination: fmt.Sprint(random.IntN(3))}
		switch l := b.Lists()[owner]; random.IntN(7) {
		case 0:
			m := Ref{Seq: int64(len(all)), Key: key}
			if all = append(all, m); b.ListOf(key) != nil {
				b.Append(b.ListOf(key), m)
			} else {
				inMemory[key] = append(inMemory[key], m)
			}
		case 1:
			kept := max(len(inMemory[key])-random.IntN(4), 0)
			b.Prepend(owner, slices.Clone(inMemory[key][kept:]))
			inMemory[key] = inMemory[key][:kept]
		default:
			if l != nil {
				b.PromoteNewest(l, random.IntN(8))
				reload(l)
			}
		}
	}
	for _, l := range b.Lists() {
		for l.Len() > 0 {
			reload(l)
		}
	}
	back := 0
	for _, messages := range inMemory {
		back += len(messages)
	}
	if back != len(all) || b.Len()+b.Entries()+len(b.keys) > 0 {
		t.Errorf("%d of %d messages are back, and the backlog is %+v", back, len(all), b)
	}
}

func TestHotKeyTakesFewEntries(t *testing.T) {
	var b Backlog
	b.Prepend(Owner{Key: "hot"}, []Ref{{Seq: 1, Key: "hot"}})
	for seq := range int64(100_000) {
		b.Append(b.ListOf("hot"), Ref{Seq: seq + 2, Key: "hot", Size: seq % 500})
	}
	if b.Entries() > 100 || b.ListOf("hot").Ranges() != 1 {
		t.Errorf("%d entries, %d ranges", b.Entries(), b.ListOf("hot").Ranges())
	}
}
