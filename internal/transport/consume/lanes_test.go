package consume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

const handlers, tries = 5, 4

var retry = Retry{Initial: time.Second, Max: 10 * time.Second}

// world is what all deliveries of a test share.
type world struct {
	sync.Mutex
	t       *testing.T
	running int
	ended   map[string]int  // messages of each key
	busy    map[string]bool // keys
}

// delivery is a message, and what is to become of it.
type delivery struct {
	*world
	m           outbox.Message
	at          int // in its key
	undecodable error
	notOurs     bool
	claims      int   // so many do not succeed
	fails       int   // handlers
	with        error // these
	burials     int   // the dead letters do not take it so often

	handled int
	last    time.Time
	dead    error
	done    bool
}

func newDelivery(w *world, random *rand.Rand) *delivery {
	d := &delivery{world: w, with: errors.New("no")}
	if key := random.IntN(20); key > 0 {
		d.m.Key = fmt.Sprint(key)
	}
	switch random.IntN(10) {
	case 0:
		d.undecodable = errors.New("not ours to read")
	case 1:
		d.notOurs = true
	case 2:
		d.fails, d.with = 1, outbox.Permanent(errors.New("never"))
	case 3, 4:
		d.fails = 1 + random.IntN(tries)
	}
	if random.IntN(5) == 0 {
		d.claims, d.burials = random.IntN(3), random.IntN(3)
	}
	return d
}

func (d *delivery) Message() (outbox.Message, error) { return d.m, d.undecodable }

func (d *delivery) Attrs() []any { return nil }

func (d *delivery) Begin(count int) (ours bool, err error) {
	d.Lock()
	defer d.Unlock()
	if d.done || d.m.Key != "" && (d.busy[d.m.Key] || d.ended[d.m.Key] != d.at) {
		d.t.Errorf("number %d of key %s came when %d was due, or being handled", d.at, d.m.Key, d.ended[d.m.Key])
	}
	if d.claims > 0 {
		d.claims--
		return false, errors.New("no answer")
	}
	if want := d.handled + 1; count != want && (d.dead == nil && d.undecodable == nil || count != d.handled) {
		d.t.Errorf("counted %d, want %d", count, want)
	}
	if d.busy[d.m.Key] = !d.notOurs; d.notOurs {
		d.over()
	}
	return !d.notOurs, nil
}

func (d *delivery) over() {
	d.done = true
	d.ended[d.m.Key]++
}

func (d *delivery) handle(takes time.Duration) error {
	d.Lock()
	defer d.Unlock()
	if wait := time.Since(d.last); d.handled > 0 && wait < retry.Delay(d.handled) {
		d.t.Errorf("handled again after %v", wait)
	}
	d.handled++
	if d.running++; d.running > handlers {
		d.t.Errorf("%d handlers run", d.running)
	}
	d.Unlock()
	time.Sleep(takes)
	d.Lock()
	d.running--
	if d.last = time.Now(); d.handled <= d.fails {
		return d.with
	}
	return nil
}

func (d *delivery) Bury(why error) error {
	d.Lock()
	defer d.Unlock()
	if d.dead = why; d.burials > 0 {
		d.burials--
		return errors.New("no room")
	}
	return nil
}

func (d *delivery) End(how Outcome) {
	d.Lock()
	defer d.Unlock()
	if d.busy[d.m.Key] = false; how == Done {
		d.over()
	}
}

// check looks at what has become of it.
func (d *delivery) check() {
	times, dead := d.fails+1, error(nil)
	switch {
	case d.notOurs:
		times = 0
	case d.undecodable != nil:
		times, dead = 0, d.undecodable
	case outbox.ClassOf(d.with) == outbox.ClassPermanent:
		times, dead = 1, d.with
	case d.fails >= tries:
		times, dead = tries, d.with
	}
	if !d.done || d.handled != times || d.dead != dead {
		d.t.Errorf("done: %t, handled %d times, want %d, dead: %v, want %v", d.done, d.handled, times, d.dead, dead)
	}
}

func newLanes(ctx context.Context, handle func(context.Context, outbox.Message) error) *Lanes {
	return NewLanes(ctx, Config{Handle: handle, Handlers: handlers, MaxDeliveries: tries, Retry: retry, Log: NewLog(ctx, slog.New(slog.DiscardHandler))})
}

// Whatever goes wrong, a key's messages are handled one after the other, each as often as it
// should be, and no more handlers run than are allowed.
func TestLanes(t *testing.T) {
	random := testsize.Rand(testsize.Seed(t), "deliveries")
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, ended: map[string]int{}, busy: map[string]bool{}}
		all := make([]*delivery, testsize.Pick(2000, 50_000))
		keys := map[string]int{}
		for i := range all {
			all[i] = newDelivery(w, random)
			all[i].m.Replay = int64(i)
			all[i].at = keys[all[i].m.Key]
			keys[all[i].m.Key]++
		}
		ctx, stop := context.WithCancel(t.Context())
		l := newLanes(ctx, func(_ context.Context, m outbox.Message) error {
			return all[m.Replay].handle(time.Duration(m.Replay%7) * time.Millisecond)
		})
		for _, d := range all {
			l.Add(d.m.Key, d, 0)
			time.Sleep(time.Duration(random.IntN(3)) * time.Millisecond)
		}
		time.Sleep(24 * time.Hour)
		stop()
		l.Wait()
		for _, d := range all {
			d.check()
		}
		if len(l.byKey) != 0 || len(l.paused) != 0 || l.workers != 0 {
			t.Errorf("left: %v, %v, %d", l.byKey, l.paused, l.workers)
		}
	})
}

// refusing is a delivery that the dead letters refuse for good.
type refusing struct{ *delivery }

func (refusing) Bury(error) error { return outbox.Permanent(errors.New("too large")) }

// Then the message stays, and somebody must know.
func TestDeadLettersThatRefuse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		ctx, stop := context.WithCancel(t.Context())
		l := NewLanes(ctx, Config{Handlers: handlers, MaxDeliveries: tries, Retry: retry, Log: NewLog(ctx, slog.New(slog.NewTextHandler(&log, nil)))})
		d := &delivery{world: &world{t: t, ended: map[string]int{}, busy: map[string]bool{}}, undecodable: errors.New("no")}
		l.Add("", refusing{d}, 0)
		time.Sleep(time.Second)
		stop()
		l.Wait()
		if d.done || !strings.Contains(log.String(), `class=unavailable alarm=true error="too large"`) {
			t.Errorf("done: %t\n%s", d.done, log.String())
		}
	})
}

// A stop waits for the handlers that run. Nothing else begins, not even what is to be handled
// again.
func TestStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, ended: map[string]int{}, busy: map[string]bool{}}
		all := make([]*delivery, 2*handlers)
		ctx, stop := context.WithCancel(t.Context())
		l := newLanes(ctx, func(ctx context.Context, m outbox.Message) error {
			err := all[m.Replay].handle(time.Duration(m.Replay) * time.Minute)
			if ctx.Err() != nil {
				t.Error("the stop has ended the context of a handler")
			}
			return err
		})
		begun := time.Now()
		for i := range all {
			all[i] = &delivery{world: w, m: outbox.Message{Replay: int64(i)}, with: errors.New("no")}
			if i == 0 {
				all[i].fails = 1
			}
			l.Add("", all[i], 0)
		}
		time.Sleep(time.Millisecond) // the first has failed, and another one begun
		stop()
		l.Add("", &delivery{world: w}, 0)
		l.Wait()
		if took := time.Since(begun); took != handlers*time.Minute {
			t.Errorf("it took %v", took)
		}
		time.Sleep(time.Hour)
		if len(l.paused) != 1 {
			t.Error("what was to be handled again still was to, after the stop")
		}
		for i, d := range all {
			if want := min(1, handlers-i+1); d.handled != max(0, want) || d.done != (want > 0 && i > 0) {
				t.Errorf("number %d was handled %d times, done: %t", i, d.handled, d.done)
			}
		}
	})
}
