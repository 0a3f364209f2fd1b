package dashboard

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// A figure is one thing that a page shows, such as the status or a list. It is read in the
// background, once for all who ask. A page waits only a moment. If the figure takes longer, the page
// says so and gets it through its stream. So a slow or failed figure blanks only itself.
type figure[T any] struct {
	// Value is valid if OK is true.
	Value T
	OK    bool
	Error string
	// Age is how long ago Value was read. It is 0 for a partial one.
	Age time.Duration
	// Waiting is for how long a newer value has been under way.
	Waiting time.Duration
}

const (
	// freshFor is how long a figure is used before it is read again. A slow figure is used for
	// restFactor times as long as it took, so that open pages do not keep the database busy.
	freshFor   = 500 * time.Millisecond
	restFactor = 4
	maxRest    = time.Minute
	// forgetAfter is how long a stale figure is kept without a request. A
	// read that nobody waits for ends after the same time.
	forgetAfter = 10 * time.Second
)

// figures are the figures that pages have asked for lately, by key.
type figures struct {
	mu  sync.Mutex
	all map[string]*reading
}

// reading is the state of one figure. figures.mu guards it.
type reading struct {
	value          any
	err            error
	began, ended   time.Time
	rest           time.Duration // how long the value stays fresh
	done           chan struct{} // nil unless it is being read
	cancel         context.CancelFunc
	forgetUnwanted *time.Timer
}

// load returns a figure for a page. read may call show with a partial value.
func load[T any](v *view, key string, read func(ctx context.Context, show func(T)) (T, error)) (f figure[T]) {
	if known, ok := v.loaded[key]; ok {
		return known.(figure[T])
	}
	r := v.d.figures.get(&v.d.work, key, v.deadline, func(ctx context.Context, show func(any)) (any, error) {
		return guarded(func() (T, error) { return read(ctx, func(partial T) { show(partial) }) })
	})
	if r.done != nil {
		v.incomplete, f.Waiting = true, time.Since(r.began)
	}
	if !r.ended.IsZero() {
		f.Age = time.Since(r.ended)
	}
	if r.err == nil {
		f.Value, f.OK = r.value.(T)
	} else {
		var code int
		if code, f.Error = v.d.explain(r.err); code < http.StatusInternalServerError {
			v.code = code
		}
	}
	v.loaded[key] = f
	return f
}

// get begins to read a figure unless it is fresh, and waits for it until the deadline.
func (f *figures) get(work *background, key string, deadline time.Time, read func(context.Context, func(any)) (any, error)) reading {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.want(key)
	if r.done == nil && time.Since(r.ended) > r.rest {
		r.began, r.done = time.Now(), make(chan struct{})
		r.cancel = work.start(func(ctx context.Context) {
			value, err := read(ctx, func(partial any) { f.show(r, partial) })
			f.finish(key, r, value, err)
		})
	}
	// A read that has already missed one page's deadline would probably miss this one, too.
	if done := r.done; done != nil && time.Since(r.began) < pageWaits {
		f.mu.Unlock()
		select {
		case <-done:
		case <-time.After(time.Until(deadline)):
		}
		f.mu.Lock()
	}
	return *r
}

// want returns the reading of a key, and keeps it for a while.
func (f *figures) want(key string) *reading {
	r := f.all[key]
	if r != nil {
		r.forgetUnwanted.Reset(r.rest + forgetAfter)
		return r
	}
	if f.all == nil {
		f.all = map[string]*reading{}
	}
	r = &reading{}
	r.forgetUnwanted = time.AfterFunc(forgetAfter, func() { f.forget(r) })
	f.all[key] = r
	return r
}

func (f *figures) show(r *reading, partial any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.ended.IsZero() { // otherwise the old whole value is better
		r.value = partial
	}
}

func (f *figures) finish(key string, r *reading, value any, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(r.done)
	if f.all[key] != r { // it was cancelled, so those who wait for it must ask again
		return
	}
	r.value, r.err, r.ended, r.done, r.rest = value, err, time.Now(), nil, freshFor
	if err == nil && key != statusKey { // the status must be up to date, whatever it costs
		r.rest = min(max(freshFor, restFactor*r.ended.Sub(r.began)), maxRest)
	}
}

// forget drops one figure, or all if only is nil. Call it with nil after each change.
func (f *figures) forget(only *reading) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, r := range f.all {
		if only == nil || r == only {
			r.cancel()
			r.forgetUnwanted.Stop()
			delete(f.all, key)
		}
	}
}
