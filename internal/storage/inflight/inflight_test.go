package inflight

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/outbox"
)

func one(seq int64) []numset.Range { return []numset.Range{{First: seq, Last: seq}} }

func TestPaddingNeitherLosesNorReopensANumber(t *testing.T) {
	const n = 300
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var s Numbers
		var read, own, done [n + 1]bool
		for step := range int64(4 * n) {
			seq := min(step/3+random.Int64N(4)+1, n) // some commit late
			switch old := random.Int64N(n) + 1; {
			case !read[seq] && random.IntN(2) == 0:
				s.Add(seq, seq)
				own[seq] = true
			case !read[seq]:
				s.Skip(seq)
			case own[old]:
				s.Remove(one(old))
				own[old] = false
			}
			read[seq] = true
			saved := s.Without(nil)
			for i := range int64(n + 1) {
				has := saved.Has(i)
				if s.Has(i) != own[i] || own[i] && !has || has && (done[i] || !read[i]) {
					t.Fatalf("seed %d, step %d: number %d is wrong in %v", seed, step, i, saved)
				}
				done[i] = read[i] && !has
			}
		}
		for i := range int64(n + 1) {
			if own[i] {
				s.Remove(one(i))
			}
		}
		if !s.Empty() || len(s.padding) > 0 {
			t.Fatalf("seed %d: %+v is left", seed, s)
		}
	}
}

func TestALargeInterleavedBacklogHasFewRanges(t *testing.T) {
	const last = 1_000_000
	var s Numbers
	for seq := int64(1); seq < last+3*maxPadding; seq++ {
		if seq <= last && seq%2 == 0 {
			s.Add(seq, seq)
		} else {
			s.Skip(seq)
		}
	}
	if saved := s.Without(one(2)); len(saved.Ranges()) > exactRanges || saved.Has(last+maxPadding+1) {
		t.Errorf("%d ranges have %d numbers", len(saved.Ranges()), saved.Len())
	}
}

func TestEachBandHasRoom(t *testing.T) {
	for _, limit := range []int{1, 10, 1000} {
		for last := range Bands {
			var p Parked
			p.Limit(limit, 1)
			p.Served(last)
			for _, band := range p.Order() {
				if p.Room(band) == 0 {
					t.Errorf("limit %d, order %v: band %d has no room", limit, p.Order(), band)
				}
				for p.Room(band) > 0 {
					p.Add(&storage.Delivery{Seq: int64(p.Len())}, band)
				}
			}
			if p.Len() > max(limit*3/2, 6) {
				t.Errorf("limit %d: %d messages are in flight", limit, p.Len())
			}
		}
	}
}

func TestKeysShareTheWindow(t *testing.T) {
	for keys, want := range map[int]int{1: 375, 5: 75, 1000: 1} {
		var p Parked
		p.Limit(1000, 16)
		var outcomes []storage.Outcome
		for k := range keys {
			d := storage.Delivery{Message: outbox.Message{Key: fmt.Sprint(k)}, Parked: true, Place: storage.PlaceKept}
			outcomes = append(outcomes, storage.Outcome{Delivery: d, State: outbox.StateSent})
		}
		for range 10 {
			p.Promote(outcomes, false)
		}
		for key, page := range p.Promote(outcomes, false) {
			if page != want {
				t.Fatalf("key %s of %d has a page of %d, want %d", key, keys, page, want)
			}
		}
	}
}
