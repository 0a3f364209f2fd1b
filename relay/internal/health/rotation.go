package health

// Bad messages come in bursts and from single tenants. So probes rotate over the tenants, and within each over
// both ends of its backlog and a random key. The number of probes until one gets through is then proportional to
// refused ÷ acceptable keys.

// maxTenants limits the memory of a rotation. Beyond it, the rotation starts again.
const maxTenants = 10_000

// Position says where in a backlog a probe is taken.
type Position int8

// The positions, in the order of their turns.
const (
	Newest Position = iota
	Random
	Oldest
	positions
)

func (p Position) next() Position { return (p + 1) % positions }

// rotation remembers the tenants that were refused since the destination's last clear answer.
type rotation struct {
	tenants map[string]tenantTurn
	events  uint64
	first   Position // for the next tenant without a probe
}

type tenantTurn struct {
	last   uint64 // its latest refusal or probe, by rotation.events
	probed bool
	next   Position
}

func (r *rotation) put(tenant string, t tenantTurn) {
	if r.tenants == nil || len(r.tenants) >= maxTenants {
		r.tenants = map[string]tenantTurn{}
	}
	r.events++
	t.last = r.events
	r.tenants[tenant] = t
}

func (r *rotation) refused(tenant string) { r.put(tenant, r.tenants[tenant]) }

// LastTried orders tenants for the next probe: the lowest number goes first. It is 0 if the tenant was not
// refused since the last clear answer.
func (d *Destination) LastTried(tenant string) uint64 { return d.rotation.tenants[tenant].last }

// Position returns where the next probe of a tenant is taken.
func (d *Destination) Position(tenant string) Position { return d.rotation.position(tenant) }

func (r *rotation) position(tenant string) Position {
	t := r.tenants[tenant]
	if t.probed {
		return t.next
	}
	return r.first
}

// advance records that the probe at a tenant's position has failed.
func (r *rotation) advance(tenant string) {
	next := r.position(tenant).next()
	if !r.tenants[tenant].probed {
		r.first = next
	}
	r.put(tenant, tenantTurn{probed: true, next: next})
}
