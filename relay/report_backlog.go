package relay

import (
	"cmp"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/relay/internal/spill"
)

const (
	// minBacklog is the number of messages from which a key or tenant is reported.
	minBacklog        = 100
	maxBacklogEntries = 5
)

// backlogs returns the backlogs of the routes that have one.
func backlogs(routes []*route) (all []storage.Backlog) {
	for _, r := range routes {
		b := r.backlog()
		hasBacklog := b.LimitReached || len(b.Keys)+len(b.Tenants) > 0
		if hasBacklog && len(all) < mostTraffic {
			all = append(all, b)
		}
	}
	return all
}

func (r *route) backlog() storage.Backlog {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys, tenants := map[string]int{}, map[string]int{}
	for _, w := range r.workers {
		w.countKeys(keys)
		if r.TenantHeader != "" {
			w.countTenants(tenants)
		}
	}
	return storage.Backlog{Route: r.storedName, Keys: largest(keys), Tenants: largest(tenants), TenantHeader: r.TenantHeader, LimitReached: !r.spill.StoppedAt().IsZero() && len(r.workers) > 0}
}

// backlogOf counts the messages of a key, except those that are deferred with their flow. Requires route.mu.
func (w *worker) backlogOf(key string) int {
	return w.order.length(key) + w.spill.Deferred.Lists()[spill.Owner{Key: key}].Len()
}

// countKeys adds the backlog of each key that has deferred messages, or at least minBacklog others. Requires route.mu.
func (w *worker) countKeys(into map[string]int) {
	for key := range w.order.keysWith(minBacklog) {
		into[key] = w.backlogOf(key)
	}
	for owner := range w.spill.Deferred.Lists() {
		if owner.Key != "" {
			into[owner.Key] = w.backlogOf(owner.Key)
		}
	}
}

// countTenants adds the worker's backlog by tenant. All messages of a key count for the tenant of its first one.
// Requires route.mu.
func (w *worker) countTenants(into map[string]int) {
	count := func(heads []*item) {
		for _, it := range heads {
			n := it.lineLength()
			if w.order.heads[it.key] == it {
				n = w.backlogOf(it.key)
			}
			into[w.r.tenantOf(&it.delivery.Message)] += n
		}
	}
	for _, q := range w.queues {
		for _, l := range q.lines.Lines() {
			count(l.Items())
		}
		for _, c := range q.to.calls {
			if c.queue == q {
				count(c.heads())
			}
		}
	}
	for g := range w.spill.Recallable() {
		if g.Flow != spill.AnyFlow && g.Flow != suspects {
			into[g.Flow.Tenant] += g.Count(spill.Parked)
		}
	}
	for owner, l := range w.spill.Deferred.Lists() {
		if owner.Key == "" && owner.Flow != suspects {
			into[owner.Tenant] += l.Len()
		}
	}
}

// largest returns up to maxBacklogEntries of the counts that reach minBacklog, the largest first.
func largest(counts map[string]int) (top []storage.BacklogEntry) {
	for name, n := range counts {
		if n >= minBacklog {
			top = append(top, storage.BacklogEntry{Name: strings.ReplaceAll(name, "\x00", "\uFFFD"), Messages: int64(n)}) // jsonb has no NUL
		}
	}
	slices.SortFunc(top, func(a, b storage.BacklogEntry) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Name, b.Name))
	})
	return top[:min(len(top), maxBacklogEntries)]
}
