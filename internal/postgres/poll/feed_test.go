package poll

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
)

// hangingDB makes each query wait for its error.
type hangingDB struct {
	postgres.DB
	answer chan error
}

func (db hangingDB) Query(context.Context, string, ...any) (pgx.Rows, error) { return nil, <-db.answer }

func joinedLease(db postgres.DB) *lease {
	return &lease{watch: newWatch(db, "", 1, newPauses(Config{})), notices: make(chan notice, 1), feed: feed{joined: true, wake: make(chan struct{}, 1)}}
}

func TestTheStreamDoesNotWaitForAPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := hangingDB{answer: make(chan error)}
		l := joinedLease(db)
		broken := errors.New("broken")
		wait := func(want error, meanwhile func()) {
			t.Helper()
			time.AfterFunc(time.Second, meanwhile)
			if _, err := l.watch.waitForPoll(t.Context(), l); !errors.Is(err, want) {
				t.Fatalf("the wait ended with %v, want %v", err, want)
			}
		}
		wait(errWoken, l.wakeUp)
		wait(broken, func() { db.answer <- broken }) // the poll that is still running
		wait(broken, func() { db.answer <- broken }) // a new one
	})
}

func TestABusyStreamGetsOnePollOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := joinedLease(nil)
		for _, c := range []struct {
			late, silence time.Duration
			tail, want    int64
		}{
			{silence: maxStreamSilence, tail: 10, want: 10},
			{tail: 20, want: 10},
			{late: usualStreamDelay, tail: 30, want: 20},
			{late: usualStreamDelay + maxStreamSilence, tail: 40, want: 40},
			{tail: 35, want: 35},
		} {
			l.watch.recordStreamed(c.late)
			time.Sleep(c.silence)
			if got := l.overdue(c.tail); got != c.want {
				t.Errorf("%+v: the lease reads up to %d", c, got)
			}
		}
	})
}
