package spill

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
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

func numbersOf(l *List) (seqs []int64) {
	for seq := range l.All() {
		seqs = append(seqs, seq)
	}
	return seqs
}

func backlogOf(messages ...[]Ref) (*Backlog, *List) {
	b := &Backlog{}
	b.Prepend(Owner{}, slices.Concat(messages...))
	return b, b.Lists()[Owner{}]
}

func TestEntryHoldsConsecutiveSimilarMessagesOfOneKey(t *testing.T) {
	long := make([]Ref, 1025)
	for i := range long {
		long[i].Seq = int64(i + 1)
	}
	for _, c := range []struct {
		name            string
		messages        []Ref
		entries, ranges int
	}{
		{"consecutive", refs("a", 1, 2, 3), 1, 1},
		{"a gap", refs("a", 1, 2, 4), 2, 2},
		{"another key", slices.Concat(refs("a", 1, 2), refs("b", 3), refs("", 4)), 3, 1},
		{"another size", []Ref{{Seq: 1, Size: 1023}, {Seq: 2, Size: 1024}}, 2, 1},
		{"the most", long[:1024], 1, 1},
		{"one more", long, 2, 1},
	} {
		b, l := backlogOf(c.messages)
		check(t, c.name+": messages", b.Len(), len(c.messages))
		check(t, c.name+": entries", b.Entries(), c.entries)
		check(t, c.name+": ranges", l.Ranges(), c.ranges)
	}
}

func TestSizeOfADeferredMessageIsNeverUnderestimated(t *testing.T) {
	_, l := backlogOf([]Ref{{Seq: 1, Size: 10}, {Seq: 2, Size: 30}, {Seq: 3, Size: 20}, {Seq: 4, Size: 1 << 40}})
	check(t, "first size", l.FirstSize(), 30)
	for seq, size := range l.All() {
		if seq == 4 {
			check(t, "a huge size", size, math.MaxInt32)
			break
		}
		check(t, "size", size, 30)
	}
}

func TestEvictedKeyTakesItsDeferredMessagesAlong(t *testing.T) {
	b, flow := backlogOf(refs("a", 3, 4), refs("b", 5), refs("", 6), refs("a", 7))
	b.Prepend(Owner{Key: "a"}, refs("a", 2))
	b.Prepend(Owner{Key: "a"}, refs("a", 1))
	checkSlice(t, "the key's list", numbersOf(b.ListOf("a")), []int64{1, 2, 3, 4, 7})
	checkSlice(t, "the flow's list", numbersOf(flow), []int64{5, 6})
	check(t, "length of the key's list", b.ListOf("a").Len(), 5)
	check(t, "length of the flow's list", flow.Len(), 2)
	check(t, "list without a key", b.ListOf(""), nil)
}

func TestListEndsWithItsLastMessage(t *testing.T) {
	b, flow := backlogOf(refs("a", 1), refs("b", 2))
	b.Prepend(Owner{Key: "c"}, refs("c", 4))
	b.Prepend(Owner{Key: "d"}, refs("d", 6))
	b.Prepend(Owner{Key: "e"}, nil)
	check(t, "keys", b.Keys(), 2)

	b.Pop(flow)
	check(t, "list of a reloaded key", b.ListOf("a"), nil)
	b.Prepend(Owner{}, refs("c", 3))
	check(t, "keys after a move", b.Keys(), 1)
	for range 3 {
		b.Pop(flow)
	}
	check(t, "length of the ended list", b.Lists()[Owner{}].Len(), 0)
	check(t, "keys after the flow's end", b.Keys(), 1)
	check(t, "lists", len(b.Lists()), 1)
	check(t, "numbered lists", len(b.byID), 1)
	check(t, "entries", b.Entries(), 1)

	b.Pop(b.ListOf("d"))
	if !reflect.ValueOf(*b).IsZero() {
		t.Errorf("the empty backlog keeps %+v", *b)
	}
}

func TestListsStayApartWhenTheirNumbersWrapAround(t *testing.T) {
	b, first := backlogOf(refs("a", 1))
	b.lastID = math.MaxUint32
	b.Prepend(Owner{Key: "b"}, refs("b", 2))
	check(t, "list of the first key", b.ListOf("a"), first)
	check(t, "list of an unknown key", b.ListOf("c"), nil)
}

func TestNewestMessageIsPromotedWithoutPassingItsKey(t *testing.T) {
	for _, c := range []struct {
		name     string
		messages []Ref
		among    int
		want     []int64
		entries  int
	}{
		{"the only message", refs("", 1), 9, []int64{1}, 1},
		{"a single message", refs("", 1, 9, 5), 9, []int64{9, 1, 5}, 3},
		{"among the first entries", refs("", 1, 5, 9), 2, []int64{5, 1, 9}, 3},
		{"the end of an entry", refs("", 1, 5, 6, 7), 9, []int64{7, 1, 5, 6}, 3},
		{"the first of its key", slices.Concat(refs("a", 1), refs("b", 2, 3), refs("a", 4), refs("b", 5, 6)), 9, []int64{2, 1, 3, 4, 5, 6}, 5},
	} {
		b, l := backlogOf(c.messages)
		b.PromoteNewest(l, c.among)
		checkSlice(t, c.name, numbersOf(l), c.want)
		check(t, c.name+": entries", b.Entries(), c.entries)
	}
}

func TestRandomPromotionReachesEachMessageThatIsFirstInItsKey(t *testing.T) {
	const tries = 500 // the rarest message is missed with a chance of (11/12)^500, about 1e-19
	promoted := map[int64]bool{}
	for range tries {
		b, l := backlogOf(refs("", 1, 2, 3), refs("a", 4, 5), refs("b", 6), refs("a", 7))
		b.PromoteRandom(l)
		promoted[l.First()] = true
		checkSlice(t, "messages", slices.Sorted(slices.Values(numbersOf(l))), []int64{1, 2, 3, 4, 5, 6, 7})
	}
	checkSlice(t, "promoted", slices.Sorted(maps.Keys(promoted)), []int64{1, 2, 3, 4, 6})
}

func TestKeyLeavesItsListWithItsLastMessage(t *testing.T) {
	b, l := backlogOf(refs("a", 1, 3), refs("b", 4))
	b.Pop(l)
	check(t, "with a message left", b.ListOf("a"), l)
	b.Pop(l)
	check(t, "with none left", b.ListOf("a"), nil)
}
