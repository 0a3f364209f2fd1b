package budget

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestReserve(t *testing.T) {
	// The fixture has room for 80 messages and 8,000 bytes, of which one page may reserve 4,000.
	for name, c := range map[string]struct {
		inFlight Room
		gate     Gate
		want     int
		size     int64
		gets     Room // none: it waits
	}{
		"all that it wants":                {want: 20, size: 10, gets: Room{20, 200}},
		"at most a page of bytes":          {want: 20, size: 1000, gets: Room{4, 4000}},
		"the messages that are left":       {inFlight: Room{70, 70}, want: 20, size: 10, gets: Room{10, 100}},
		"the bytes that are left":          {inFlight: Room{1, 7850}, want: 20, size: 10, gets: Room{15, 150}},
		"not less than an eighth":          {inFlight: Room{71, 71}, want: 20, size: 10},
		"a message above the limit, alone": {want: 20, size: 9000, gets: Room{1, 4000}},
		"but not beside another":           {inFlight: Room{1, 1}, want: 20, size: 9000},
		"nothing through a shut gate":      {gate: Gate{Closed: true}, want: 1, size: 1},
		"not the spare messages":           {gate: Gate{Spare: true}, want: 80, size: 10, gets: Room{70, 700}},
		"not the spare bytes":              {inFlight: Room{1, 6850}, gate: Gate{Spare: true}, want: 20, size: 10, gets: Room{15, 150}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := New(80, 8000, 1, nil)
				b.Received(Room{}, c.inFlight.Messages, c.inFlight.Bytes)
				b.SetGate(c.gate)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if got := b.Reserve(ctx, c.want, c.size); got != c.gets {
					t.Errorf("got %+v, want %+v", got, c.gets)
				}
			})
		})
	}
}

func TestAWaitingReaderGetsRoomThatBecomesFree(t *testing.T) {
	for name, free := range map[string]func(*Budget){
		"released":         func(b *Budget) { b.Release(4, 40) },
		"reserved in vain": func(b *Budget) { b.Received(Room{4, 40}, 0, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := New(8, 800, 1, nil)
				b.Received(b.Reserve(t.Context(), 4, 10), 4, 40)
				b.Reserve(t.Context(), 4, 10)
				time.AfterFunc(time.Second, func() { free(b) })
				if got, want := b.Reserve(t.Context(), 8, 10), (Room{4, 40}); got != want {
					t.Errorf("got %+v, want %+v", got, want)
				}
			})
		})
	}
}

func TestAWaitingReaderKeepsAskingForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b *Budget
		calls := 0
		b = New(1, 100, 1, func() {
			calls++
			if calls == 3 {
				b.Release(1, 10)
			}
		})
		b.Received(Room{}, 1, 10)
		if got := b.Reserve(t.Context(), 1, 10); got.Messages != 1 || calls != 3 {
			t.Errorf("got %+v after %d calls", got, calls)
		}
	})
}

func TestTryReserveExceedsTheLimitOnlyByForce(t *testing.T) {
	b := New(2, 100, 1, nil)
	b.SetGate(Gate{Closed: true})
	var room Room
	for i, step := range []struct {
		size        int64
		force, fits bool
	}{{size: 60, fits: true}, {size: 41}, {size: 40, fits: true}, {size: 0}, {size: 5, force: true, fits: true}} {
		if got := b.TryReserve(&room, step.size, step.force); got != step.fits {
			t.Errorf("step %d, %+v: got %v", i, step, got)
		}
	}
	if want := (Room{3, 105}); room != want {
		t.Errorf("reserved %+v, want %+v", room, want)
	}
}

func TestALargeMessageTakesSeveralSlots(t *testing.T) {
	b := New(10, 1000, 1, nil)
	for bytes, want := range map[int64]int{0: 1, 100: 1, 101: 2, 200: 2, 201: 3} {
		if got := b.Slots(bytes); got != want {
			t.Errorf("%d bytes take %d slots, want %d", bytes, got, want)
		}
	}
}

func TestAllBytesTakeAllSlots(t *testing.T) {
	for _, bytes := range []int64{1024, 9000, 64 << 20} {
		if got := New(5000, bytes, 1, nil).Slots(bytes); got != 5000 {
			t.Errorf("%d bytes take %d of 5000 slots", bytes, got)
		}
	}
}
