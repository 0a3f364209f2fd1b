package poll

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
)

func TestThePauseAfterASilence(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		config                  Config
		limit, polled, streamed time.Duration
	}{
		"by default":                 {polled: 250 * ms, streamed: 1000 * ms},
		"with a low limit":           {limit: 25 * ms, polled: 25 * ms, streamed: 200 * ms},
		"with a high limit":          {limit: 1000 * ms, polled: 1000 * ms, streamed: 1000 * ms},
		"with MaxInterval":           {config: Config{MaxInterval: 25 * ms}, polled: 25 * ms, streamed: 200 * ms},
		"with IdleInterval":          {config: Config{IdleInterval: 5000 * ms}, polled: 5000 * ms, streamed: 200 * ms},
		"with IdleInterval, limited": {config: Config{IdleInterval: 5000 * ms}, limit: 100 * ms, polled: 100 * ms, streamed: 200 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.config.Pool = hangingDB{}
			s, err := New(c.config)
			if err != nil {
				t.Fatal(err)
			}
			p := s.pauses
			p.silence.SetLimit(c.limit)
			time.Sleep(time.Hour)
			if polled, streamed := p.next(time.Hour, false), p.streamed(); polled != c.polled || streamed != c.streamed {
				t.Errorf("%s: the pause is %v, and %v beside a stream; want %v and %v", name, polled, streamed, c.polled, c.streamed)
			}
			p.next(time.Hour, true)
			time.Sleep(time.Second)
			if got := p.next(time.Hour, false); got != 25*ms {
				t.Errorf("%s: a second after a message, the pause is %v", name, got)
			}
		})
	}
}

// The database never answers, so the message arrives only if it waits for no statement.
func TestAStreamedMessageAfterASilenceWaitsForNoPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := joinedLease(hangingDB{})
		l.store, l.begun, l.match = &Store{pauses: l.watch.pauses}, true, func(string) bool { return true }
		l.reader, l.cursor = &reader{}, &postgres.Cursor{}
		l.queue = l.newQueue()
		l.feed.subscription = &subscription{lease: l, checked: true}
		l.lastPoll = time.Now()
		time.Sleep(time.Second)
		l.noneDueSoon, l.watchedUntil = true, time.Now().Add(time.Second)
		l.feed.subscription.Committed([]storage.Delivery{{Seq: 1, Streamed: true}}, 0, 0, 0)
		got, err := l.Receive(t.Context(), 10)
		if len(got) != 1 || err != nil {
			t.Errorf("got %v and %v", got, err)
		}
	})
}

// The database never answers, so an inspection would hang.
func TestTheMessageThatEndsASleepPrecedesTheInspection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := joinedLease(hangingDB{})
		l.cursor, l.nextInspection = &postgres.Cursor{}, time.Now()
		time.Sleep(time.Minute)
		l.watch.recordIdleState(true, true)
		if err := l.checkLog(t.Context(), shardResult{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(checksPostponedBy)
		if l.checksPostponed() {
			t.Error("the inspection does not follow")
		}
		l.watch.recordIdleState(true, true)
		if l.nextInspection = (time.Time{}); l.checksPostponed() {
			t.Error("the inspection waits although a change was noticed")
		}
	})
}
