package health

// Bad messages come in bursts and from single tenants. So probes rotate over the tenants, and over both ends of
// each one's backlog. Every third is a random key of any tenant. The number of probes until one gets through is
// then proportional to refused ÷ acceptable keys.

const (
	// maxTenants limits the memory of a rotation. Beyond it, the rotation starts again.
	maxTenants = 10_000
	// randomEvery and retryEvery give the random keys and the refused messages their part of the turns.
	randomEvery, retryEvery = 3, 3
)

// Position is where in a backlog a probe is taken.
type Position int8

// The positions.
const (
	Newest Position = iota
	Oldest
	Random
)

func (p Position) otherEnd() Position {
	if p == Newest {
		return Oldest
	}
	return Newest
}

// Choice describes where a probe's message was taken from.
type Choice struct {
	Tenant  string
	At      Position
	Suspect bool // the message was refused before
}

// rotation remembers the tenants that were refused since the destination's last clear answer.
type rotation struct {
	tenants map[string]tenantTurn
	events  uint64   // counts refusals and probes, to order the tenants
	steps   int      // counts the moves to a next position; every third position is Random
	first   Position // for the next tenant without a probe
	retry   Position // for the next suspect
}

// tenantTurn is a tenant's place in the rotation.
type tenantTurn struct {
	last   uint64   // its latest refusal or probe, by rotation.events
	probed bool     // a probe at one end of its backlog has failed
	next   Position // the end for its next probe, if probed
}

// put stores a tenant's turn, and makes it the most recently tried tenant.
func (r *rotation) put(tenant string, t tenantTurn) {
	if r.tenants == nil || len(r.tenants) >= maxTenants {
		r.tenants = map[string]tenantTurn{}
	}
	r.events++
	t.last = r.events
	r.tenants[tenant] = t
}

// refused sends a tenant to the back of the rotation, and keeps its position.
func (r *rotation) refused(tenant string) { r.put(tenant, r.tenants[tenant]) }

// atRandom reports whether the next probe takes a random key.
func (r *rotation) atRandom() bool { return r.steps%randomEvery == 1 }

// advance records that the probe at a position has failed. Another probe may have moved the rotation meanwhile.
func (r *rotation) advance(c Choice) {
	if r.atRandom() == (c.At == Random) {
		r.steps++
	}
	t := r.tenants[c.Tenant]
	if c.At != Random {
		if !t.probed {
			r.first = c.At.otherEnd()
		}
		t.probed, t.next = true, c.At.otherEnd()
	}
	r.put(c.Tenant, t)
}

// LastTried orders tenants for the next probe: the lowest number goes first. It is 0 if the tenant was not
// refused since the last clear answer.
func (d *Destination) LastTried(tenant string) uint64 { return d.rotation.tenants[tenant].last }

// Position returns where the next probe is taken, if it is this tenant's turn. Random holds for all tenants.
func (d *Destination) Position(tenant string) Position {
	r := &d.rotation
	t := r.tenants[tenant]
	switch {
	case r.atRandom():
		return Random
	case t.probed:
		return t.next
	}
	return r.first
}

// RetriesSuspect reports whether the next timed probe should be a message that was refused before. The
// destination may have been at fault then.
func (d *Destination) RetriesSuspect() bool { return d.breaker.timed%retryEvery == retryEvery-1 }

// SuspectPosition returns which of the suspects is retried next. Oldest means the one that was tried longest ago.
func (d *Destination) SuspectPosition() Position { return d.rotation.retry }
