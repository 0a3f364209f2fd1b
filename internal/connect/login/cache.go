// Package login has what logins with credentials that expire share, for databases and brokers. It
// imports no library of a cloud.
package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/text/clean"
)

const (
	// limit is the maximum duration of one request for credentials.
	limit = 30 * time.Second
	// overtake is the age at which a running request no longer prevents another one.
	overtake = 5 * time.Second
	// patience is how long Get waits for new credentials if the old ones may still work.
	patience = 3 * time.Second
	// pause is the shortest time between two requests. Connections that open together share one.
	pause = 500 * time.Millisecond
)

// Fetch asks for new credentials. expires is zero if their lifetime is unknown.
type Fetch[T any] func(context.Context) (_ T, expires time.Time, _ error)

// Cache holds credentials, and renews them in the background after half of their lifetime. If a
// request fails or hangs, it makes further ones. So nobody waits while the old credentials are
// valid. The renewals end when the Cache is garbage.
//
// If the lifetime is unknown, Get asks each time. It returns the last credentials if the answer is
// late or an error.
type Cache[T any] struct {
	fetch Fetch[T]

	mu         sync.Mutex
	value      T
	from       *request      // has brought the value; nil: there is no value
	expires    time.Time     // zero: unknown
	freshUntil time.Time     // until then, Get asks for nothing
	renewed    chan struct{} // closed and replaced with each new value
	latest     *request
	running    int
	busySince  time.Time // of the oldest request that has got no value since
	timer      *time.Timer
	warned     time.Time // of the last warning
	troubled   bool      // no value has come since then
}

type request struct {
	started time.Time
	done    chan struct{}
	ended   time.Time // guarded by Cache.mu, like err
	err     error
}

// NewCache does not call fetch.
func NewCache[T any](fetch Fetch[T]) *Cache[T] {
	return &Cache[T]{fetch: fetch, renewed: make(chan struct{})}
}

// Get returns valid credentials. Its error is a *netconn.NoPassword, and contains no token.
func (c *Cache[T]) Get(ctx context.Context) (T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.freshUntil) {
		return c.value, nil
	}
	var err error
	for range 3 { // credentials can expire on their way
		if err = c.wait(ctx); c.usable() {
			return c.value, nil
		}
		if err != nil {
			break
		}
		err = errors.New("new credentials have already expired: check the clock of this machine")
	}
	return *new(T), &netconn.NoPassword{Err: err}
}

// Refused notes that a server has refused the credentials, which may have been revoked. Then Get asks
// for new ones, once these are older than overtake.
func (c *Cache[T]) Refused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.from != nil && c.from.ended.Add(overtake).Before(c.freshUntil) {
		c.freshUntil = c.from.ended.Add(overtake)
	}
}

// usable reports whether the value may work. Like wait, start and renewIn, it needs the mutex.
func (c *Cache[T]) usable() bool {
	return c.from != nil && (c.expires.IsZero() || time.Now().Before(c.expires))
}

// wait waits for the outcome of a request. Meanwhile it releases the mutex.
func (c *Cache[T]) wait(ctx context.Context) error {
	r := c.latest
	switch {
	case r != nil && r.ended.IsZero() && time.Since(r.started) < overtake:
	case r != nil && r.err != nil && time.Since(r.ended) < pause:
		return r.err
	default:
		r = c.start()
	}
	var late <-chan time.Time
	if c.usable() {
		left := patience - time.Since(c.busySince)
		if !c.expires.IsZero() {
			left = min(left, time.Until(c.expires)/2)
		}
		late = time.After(left)
	}
	renewed := c.renewed
	c.mu.Unlock()
	select {
	case <-r.done:
	case <-renewed:
	case <-late:
	case <-ctx.Done():
	}
	c.mu.Lock()
	if ctx.Err() != nil && r.err == nil {
		return fmt.Errorf("the request for credentials has no answer yet: %w", ctx.Err())
	}
	return r.err
}

// start begins a request, which no caller can cancel: others may need it.
func (c *Cache[T]) start() *request {
	r := &request{started: time.Now(), done: make(chan struct{})}
	if c.running == 0 || c.latest == c.from {
		c.busySince = r.started
	}
	c.latest = r
	c.running++
	c.renewIn(min(time.Until(c.expires)/4, limit)) // in case it fails or hangs
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		value, expires, err := c.fetch(ctx)
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("no answer in %v: %w", limit, err)
		}
		c.end(r, value, expires.Round(0), err) // the monotonic clock stands still while a machine sleeps
		c.report(r)
	}()
	return r
}

func (c *Cache[T]) end(r *request, value T, expires time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(r.done)
	c.running--
	r.ended = time.Now()
	if err != nil {
		r.err = withoutTokens(err)
		return
	}
	if c.from != nil && c.from.started.After(r.started) {
		return
	}
	c.value, c.from, c.expires, c.freshUntil = value, r, expires, r.ended.Add(pause)
	if !expires.IsZero() {
		life := time.Until(expires)
		c.freshUntil = expires.Add(-min(max(life, 0)/5, time.Minute)) // a login takes time, and clocks differ
		c.renewIn(life / 2)
	}
	close(c.renewed)
	c.renewed = make(chan struct{})
}

// renewIn sets the time of the next request. After the value has expired, only Get makes requests.
func (c *Cache[T]) renewIn(d time.Duration) {
	if c.timer != nil {
		c.timer.Stop()
	}
	if d <= 0 {
		return
	}
	cache := weak.Make(c)
	c.timer = time.AfterFunc(max(d, pause), func() {
		if c := cache.Value(); c != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.start()
		}
	})
}

var (
	// document matches a JSON or XML answer. Libraries quote one that they cannot read.
	document  = regexp.MustCompile(`(?s)[{<].*`)
	tokenLike = regexp.MustCompile(`[A-Za-z0-9_+=-]{48,}[A-Za-z0-9_+=./-]*|eyJ[A-Za-z0-9_.-]+`)
)

// withoutTokens returns the error as one line, without the parts that may contain a token.
func withoutTokens(err error) error {
	text := tokenLike.ReplaceAllString(document.ReplaceAllString(err.Error(), "…"), "…")
	return errors.New(clean.Cut(strings.Join(strings.Fields(text), " "), 800))
}

// warnEvery is the shortest time between two warnings of one Cache.
const warnEvery = time.Minute

// logger belongs to the process, like the caches of AWS and Azure. nil means slog.Default().
var logger atomic.Pointer[slog.Logger]

// LogTo sends the log of all caches to l, until stop is called or another logger takes its place.
func LogTo(l *slog.Logger) (stop func()) {
	logger.Store(l)
	return func() { logger.CompareAndSwap(l, nil) }
}

// report logs that a renewal has failed, or that renewals work again. Nobody else would say so while
// the old credentials are valid. Call it without the mutex, because a log can block.
func (c *Cache[T]) report(r *request) {
	c.mu.Lock()
	err, expires := r.err, c.expires
	failed := err != nil && c.from != nil && !c.from.started.After(r.started) && time.Since(c.warned) >= warnEvery
	recovered := c.from == r && c.troubled
	if failed {
		c.warned, c.troubled = time.Now(), true
	} else if recovered {
		c.troubled = false
	}
	c.mu.Unlock()

	switch log := cmp.Or(logger.Load(), slog.Default()); {
	case recovered:
		log.Info("the credentials of a login are renewed again")
	case failed && expires.IsZero():
		log.Warn("cannot renew the credentials of a login, so new connections try the old ones", "error", err,
			"fix", fixRenewal)
	case failed:
		log.Warn("cannot renew the credentials of a login, so new connections fail once the old ones have expired", "expires", expires, "error", err,
			"fix", fixRenewal)
	}
}

const fixRenewal = "check the token service or password command that the error names; the renewal is retried automatically"
