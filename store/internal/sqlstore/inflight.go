package sqlstore

// LimitParked implements contract.ParkedLimiter.
func (l *lease) LimitParked(messages, calls int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parked.Limit(messages, calls)
}

// Fragments returns how many ranges the last settle wrote for the messages in flight.
func (l *lease) Fragments() int { return int(l.fragments.Load()) }
