package consume

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// run has some numbers acknowledged, of which each is refused as often as it says.
func run(ctx context.Context, a Acks[int], refuse map[int]int, numbers ...int) (batches [][]int) {
	a.Log, a.Most = NewLog(ctx, slog.New(slog.DiscardHandler)), 3
	a.Tell = func(batch []int) (left []int, err error) {
		batches = append(batches, batch)
		for _, n := range batch {
			if refuse[n] > 0 {
				refuse[n]--
				left, err = append(left, n), errors.New("no")
			}
		}
		return left, err
	}
	done := make(chan int, len(numbers))
	for _, n := range numbers {
		done <- n
	}
	close(done)
	a.Run(ctx, done)
	return batches
}

func TestAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, delay := range []time.Duration{0, time.Second} {
			got := run(t.Context(), Acks[int]{Delay: delay}, map[int]int{2: 2, 3: 1}, 1, 2, 3, 4)
			if want := [][]int{{1, 2, 3}, {2, 3}, {2}, {4}}; !slices.EqualFunc(got, want, slices.Equal) {
				t.Errorf("%v, want %v", got, want)
			}
		}
	})
}

// The first one waits for others for so long, and no longer.
func TestAcksWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := map[int]time.Duration{}
		begun := time.Now()
		a := Acks[int]{Delay: 20 * time.Millisecond, Most: 3, Tell: func(batch []int) ([]int, error) {
			for _, n := range batch {
				told[n] = time.Since(begun)
			}
			return nil, nil
		}}
		done := make(chan int)
		go func() {
			for _, n := range []int{1, 15, 30, 31, 32} {
				time.Sleep(time.Duration(n)*time.Millisecond - time.Since(begun))
				done <- n
			}
			close(done)
		}()
		a.Run(t.Context(), done)
		for n, want := range map[int]time.Duration{1: 21, 15: 21, 30: 32, 31: 32, 32: 32} {
			if told[n] != want*time.Millisecond {
				t.Errorf("number %d was told of after %v, want %d ms", n, told[n], want)
			}
		}
	})
}

// Some time after the stop nothing is tried again, and everything is tried once.
func TestAcksGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		stop()
		begun := time.Now()
		got := run(ctx, Acks[int]{StopTimeout: 10 * time.Second}, map[int]int{1: 1000, 4: 1000}, 1, 2, 3, 4, 5)
		if took := time.Since(begun); took != 10*time.Second {
			t.Errorf("it took %v", took)
		}
		if last := got[len(got)-1]; len(got) < 5 || !slices.Equal(last, []int{4, 5}) || !slices.Equal(got[len(got)-2], []int{1}) {
			t.Errorf("%v", got)
		}
	})
}
