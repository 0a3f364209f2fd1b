package postrider_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider"
)

func TestCallsHoldNoConnection(t *testing.T) {
	const calls = 8 // twice the size of the pool
	f := newFixture(t)
	var running atomic.Int32
	proceed := make(chan struct{})
	finish := sync.OnceFunc(func() { close(proceed) })
	defer finish()
	for i := range calls {
		f.enqueue(order(fmt.Sprint(i), "1"))
	}
	w, _ := f.start(Orders.HandleWithoutTx("mail", func(context.Context, postrider.Received[Order]) error {
		running.Add(1)
		<-proceed
		return nil
	}))
	f.eventually("all calls are running", func() bool { return running.Load() == calls })
	if n := f.pool.Stat().AcquiredConns(); n != 0 {
		t.Errorf("%d connections are in use", n)
	}
	finish()
	f.awaitOutcomes(w, calls, 0)
}

func TestACallIsRepeatedOnlyUntilItSucceeds(t *testing.T) {
	f := newFixture(t)
	m := order("k", "1")
	f.enqueue(m, m)
	var attempts logBuffer
	w, _ := f.start(Orders.HandleWithoutTx("mail", func(_ context.Context, m postrider.Received[Order]) error {
		fmt.Fprint(&attempts, m.Attempt)
		switch m.Attempt {
		case 1:
			return io.ErrUnexpectedEOF // of its own connection, and not of the database's
		case 2:
			return context.DeadlineExceeded
		case 3:
			panic("no template")
		}
		return nil
	}, quickRetries))
	f.awaitOutcomes(w, 2, 0)
	if attempts.String() != "1234" {
		t.Errorf("the attempts are %s, want 1234", &attempts)
	}
}

func TestAKeyWaitsForACallThatIgnoresItsTimeout(t *testing.T) {
	const pastAbandonment = 1500 * time.Millisecond // a Handle is abandoned after a second
	f := newFixture(t)
	late := order("k", "1")
	f.enqueue(late, late, order("k", "2"))
	var steps logBuffer
	w, _ := f.start(Orders.HandleWithoutTx("mail", func(ctx context.Context, m postrider.Received[Order]) error {
		if m.Data.ID == "1" {
			<-ctx.Done()
			time.Sleep(pastAbandonment)
		}
		fmt.Fprint(&steps, m.Data.ID)
		return nil
	}, quickRetries, postrider.HandlerOptions{Timeout: time.Millisecond}))
	f.awaitOutcomes(w, 3, 0)
	if steps.String() != "12" {
		t.Errorf("the calls ended as %s, want 12", &steps)
	}
}

func TestAnIDThatIsRecordedWhileItsMessageWaitsDoesNotRun(t *testing.T) {
	f := newFixture(t)
	waiting := order("k", "2")
	waiting.ID = uuid.New()
	f.enqueue(order("k", "1"), waiting, order("k", "3"))
	var ran logBuffer
	w, _ := f.start(Orders.HandleWithoutTx("mail", func(ctx context.Context, m postrider.Received[Order]) error {
		fmt.Fprint(&ran, m.Data.ID)
		_, err := f.pool.Exec(ctx, `SELECT postrider.inbox_record('mail', $1)`, waiting.ID)
		return err
	}))
	f.awaitOutcomes(w, 3, 0)
	if ran.String() != "13" {
		t.Errorf("the calls are %s, want 13", &ran)
	}
}
