package poll

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		c := Config{MinInterval: 2 * ms, MaxInterval: 24 * ms, IdleAfter: time.Minute}
		never := newPauses(c)
		c.IdleInterval = time.Second
		p := newPauses(c)
		check := func(when string, got, want time.Duration) {
			if got != want {
				t.Errorf("%s: the pause is %v, want %v", when, got, want)
			}
		}
		check("without an idle interval", never.next(24*ms, false), 24*ms)
		check("before the first message", p.next(600*ms, false), time.Second)
		check("after a message", p.next(time.Second, true), 6*ms)
		time.Sleep(59 * time.Second)
		check("within a minute", p.next(24*ms, false), 24*ms)
		time.Sleep(time.Second)
		check("after a minute", p.next(24*ms, false), 48*ms)
		p.noteMessages()
		check("after a parked message", p.next(time.Second, false), 24*ms)
	})
}
