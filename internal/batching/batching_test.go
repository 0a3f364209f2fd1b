package batching

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Calls collect while a batch runs. A call that is left out, or hangs alone, delays no other.
func TestBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		var sizes []int
		together := func(_ context.Context, all []int) map[int]int {
			sizes = append(sizes, len(all))
			time.Sleep(time.Second)
			results := map[int]int{}
			for i, n := range all {
				if n != 7 {
					results[i] = n
				}
			}
			return results
		}
		var calls sync.WaitGroup
		began := time.Now()
		for n := range largest + 5 {
			calls.Go(func() {
				got, err := Do(t.Context(), &q, "key", n, together, func() (int, error) { time.Sleep(time.Hour); return n, nil })
				if alone := time.Since(began) >= time.Hour; got != n || err != nil || alone != (n == 0 || n == 7) {
					t.Errorf("call %d returned %d and %v after %v", n, got, err, time.Since(began))
				}
			})
			synctest.Wait()
		}
		calls.Wait()
		if !slices.Equal(sizes, []int{1, largest, 3}) || len(q.lines) > 0 {
			t.Errorf("batches of %v, and %d lines are left", sizes, len(q.lines))
		}
	})
}

func TestCallersLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		var mu sync.Mutex
		var ended []time.Duration
		began := time.Now()
		hang := func(ctx context.Context) (int, error) {
			<-ctx.Done()
			mu.Lock()
			defer mu.Unlock()
			ended = append(ended, time.Since(began).Round(time.Second)/time.Second)
			return 0, ctx.Err()
		}
		// One runs alone, one is the first batch, one leaves the queue, and two share the second batch.
		var calls sync.WaitGroup
		for _, seconds := range []time.Duration{1, 3, 2, 4, 5} {
			calls.Go(func() {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(seconds*time.Second, cancel)
				if _, err := Read(ctx, &q, "key", hang); !errors.Is(err, context.Canceled) || time.Since(began) > seconds*time.Second+grace {
					t.Errorf("the call with %d s returned %v after %v", seconds, err, time.Since(began))
				}
			})
			synctest.Wait()
		}
		calls.Wait()
		synctest.Wait()
		if !slices.Equal(ended, []time.Duration{1, 3, 5}) {
			t.Errorf("the work ended after %d s", ended)
		}
	})
}

func TestCallsOutliveABatchThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		type key struct{}
		ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), key{}, true), 10*time.Second)
		defer cancel()
		hang := func(ctx context.Context, _ []int) map[int]int {
			if <-ctx.Done(); ctx.Value(key{}) == nil {
				t.Error("the batch lacks the values of its callers")
			}
			return nil
		}
		var calls sync.WaitGroup
		for n := range 4 {
			calls.Go(func() {
				if _, err := Do(ctx, &q, key{}, n, hang, func() (int, error) { time.Sleep(time.Second); return n, ctx.Err() }); err != nil {
					t.Errorf("call %d: %v", n, err)
				}
			})
			synctest.Wait()
		}
		calls.Wait()
	})
}
