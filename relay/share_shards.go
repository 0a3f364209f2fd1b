package relay

import (
	"context"
	"sync"
	"time"
)

// share is this relay's share of one route's shards: which shards it holds, and how many
// it may hold. It is safe for concurrent use.
type share struct {
	mu      sync.Mutex
	changed chan struct{} // closed and replaced when waiting callers of ask should look again
	shards  int           // number of shards of the route
	known   bool          // set has been called
	quota   int           // how many shards this relay must hold
	paused  bool
	taken   map[int]*taken    // by shard: those that are held or being asked for
	tries   map[int]time.Time // by shard: after a refusal, ask again only after a look at or after this time
	count   int               // number of shards ever held

	// excess, of capacity one, tells the route that it must choose shards to release. If it is nil, the share chooses.
	excess chan struct{}
}

// taken is a shard that is held or being asked for.
type taken struct {
	nth    int                // order in which shards were taken; 0: only asked for
	giveUp context.CancelFunc // ends the work on the shard
	ending bool               // giveUp has been called
}

func (t *taken) isHeld() bool { return t.nth > 0 && !t.ending }

func (t *taken) end() {
	t.ending = true
	t.giveUp()
}

func newShare(shards int) *share {
	return &share{changed: make(chan struct{}), shards: shards, taken: make(map[int]*taken), tries: make(map[int]time.Time)}
}

// wake makes all waiting callers of ask look again. The caller holds mu.
func (p *share) wake() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// ask waits until the relay may ask the store for the shard. It returns false if ctx ends
// first. After true, the caller must call free, refused or failed, or first hold and then
// free. ask calls idle while the shard does not belong to this relay's share.
func (p *share) ask(ctx context.Context, shard int, idle func()) bool {
	for ctx.Err() == nil {
		p.mu.Lock()
		room := !p.paused && len(p.taken) < p.quota
		_, later := p.tries[shard]
		if room && !later {
			p.taken[shard] = &taken{}
			p.mu.Unlock()
			return true
		}
		changed := p.changed
		p.mu.Unlock()
		if !room {
			idle()
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// hold notes that this relay has the lease on the shard. The returned context ends when the
// relay must give the shard up. After that, the caller calls done and then free.
func (p *share) hold(ctx context.Context, shard int) (held context.Context, done context.CancelFunc) {
	held, done = context.WithCancel(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count++
	p.taken[shard] = &taken{nth: p.count, giveUp: done}
	p.shed()
	return held, done
}

// retake replaces free and ask if the relay takes a new lease on a shard whose calls may still be running.
func (p *share) retake(shard int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken[shard] = &taken{}
}

// free notes that the shard is no longer held or asked for.
func (p *share) free(shard int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.taken, shard)
	p.wake()
}

// refused replaces free if another relay holds the shard. The relay asks for it again only
// after a look at or after notBefore.
func (p *share) refused(shard int, notBefore time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.taken, shard)
	p.tries[shard] = notBefore
	p.wake()
}

// failed replaces free if the store gave no lease for another reason. If this relay's share
// is not all shards, it asks for other shards first.
func (p *share) failed(shard int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.taken, shard)
	if p.quota < p.shards {
		p.tries[shard] = time.Time{}
	}
	p.wake()
}

// set updates the share after a look at the roster. The relay gives up surplus shards and
// may ask for missing ones. With afresh, it may also ask again at once for shards that were
// refused.
func (p *share) set(quota int, paused, afresh bool, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	news := quota != p.quota || paused != p.paused
	p.known, p.quota, p.paused = true, quota, paused
	p.shed()
	for shard, notBefore := range p.tries {
		if afresh || !now.Before(notBefore) {
			delete(p.tries, shard)
			news = true
		}
	}
	if news {
		p.wake()
	}
}

// shed gives up the shards above the quota. The one that was taken last goes first. The
// caller holds mu.
func (p *share) shed() {
	for p.surplusLocked() > 0 {
		if p.excess != nil && !p.paused {
			signal(p.excess)
			return
		}
		var last *taken
		for _, t := range p.taken {
			if t.isHeld() && (last == nil || t.nth > last.nth) {
				last = t
			}
		}
		last.end()
	}
}

// surplus returns how many shards the relay must give up.
func (p *share) surplus() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.surplusLocked()
}

func (p *share) surplusLocked() int {
	held := 0
	for _, t := range p.taken {
		if t.isHeld() {
			held++
		}
	}
	if p.paused {
		return held
	}
	return max(held-p.quota, 0)
}

// release gives up a shard that the route has chosen.
func (p *share) release(shard int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t := p.taken[shard]; t != nil && t.isHeld() {
		t.end()
	}
}

// state returns the values that Stats shows.
func (p *share) state() (quota int, paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.quota, p.paused
}

// works reports whether this relay works on the route: it holds a shard, and the route is not
// paused.
func (p *share) works() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.taken {
		if t.nth > 0 && !p.paused {
			return true
		}
	}
	return false
}

func (p *share) begun() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.known
}
