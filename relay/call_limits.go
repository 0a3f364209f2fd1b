package relay

// callCounts describes the Publish calls of a route. route.mu guards it.
type callCounts struct {
	begun    uint64 // since the route began
	running  int    // by their weight
	messages int    // in running calls
	probes   int    // running calls that are probes
	replaced int    // running calls whose slots others may have
}

// add counts a call as running. A delta of -1 ends it.
func (n *callCounts) add(c *call, weight, delta int) {
	n.running += delta * weight
	n.messages += delta * len(c.items)
	if c.probe != nil {
		n.probes += delta
	}
	if c.overdue.replaced {
		n.replaced += delta
	}
}

// mayBeginCall reports whether a call is free, and no other waits for the rate limit. Requires route.mu.
func (r *route) mayBeginCall() bool { return !r.awaitsRate && r.freeCalls() > 0 }

// weight returns what a call adds to the route's calls, if its destination has so many others. If
// each message has its own call, the calls to one of several destinations count as one, like a batch.
func (r *route) weight(others int) int {
	if r.rules.perMessage && r.can.resolver != nil && others > 0 {
		return 0
	}
	return 1
}

// maxCalls returns the maximum number of Publish calls that run at the same time. Requires route.mu.
func (r *route) maxCalls() int {
	if r.can.resolver == nil {
		return r.slots()
	}
	return max(8*r.Concurrency, defaultMaxCalls)
}

// freeCalls returns how many more calls may run. Requires route.mu.
func (r *route) freeCalls() int { return r.maxCalls() - r.calls.running }

// freeMessages returns how many more messages may be in running calls. Requires route.mu.
func (r *route) freeMessages() int { return r.budget.MaxMessages() - r.calls.messages }

// mayProbe reports whether another probe may begin. Probes leave most calls for destinations
// that work. Requires route.mu.
func (r *route) mayProbe() bool { return r.calls.probes < r.maxCalls()/4 }

// slots returns how many calls may run at the same time, including those that were replaced or wait in the publisher.
// Requires route.mu.
func (r *route) slots() int {
	slots := r.Concurrency + r.calls.replaced
	if r.pool.extraCalls != nil {
		slots += r.pool.extraCalls()
	}
	return slots
}
