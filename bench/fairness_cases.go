package main

import (
	"net/http"
	"time"
)

const (
	quietTenants = 20
	// refusedRate is how many messages a second a refused tenant sends.
	refusedRate = 50
	// awaitedRounds is how many rounds of turns the last quiet message is waited for. Two are the aim.
	awaitedRounds = 3
)

// neighbourKind is what happens beside the quiet traffic.
type neighbourKind int

const (
	noNeighbour neighbourKind = iota
	hotKeys
	busyTenants
	replayed
	refused       // a burst that gets 502
	denied        // a burst that gets 403
	refusedTenant // a steady stream that gets 502
	oldSnapshot
)

// status is the receiver's answer to the neighbour's messages.
func (k neighbourKind) status() int {
	switch k {
	case refused, refusedTenant:
		return http.StatusBadGateway
	case denied:
		return http.StatusForbidden
	}
	return http.StatusOK
}

// fairSetup is what a case has in common with the run without a neighbour that it is compared with.
type fairSetup struct {
	quietRate    int           // messages a second
	answerTime   time.Duration // of the receiver
	window       time.Duration // of the measurement
	tenantHeader bool
	inFlight     int // 0: the default limit
}

// neighbour is one case of section fairness.
type neighbour struct {
	fairSetup
	name     string
	kind     neighbourKind
	messages int
	owners   int           // hot keys or busy tenants, whose messages alternate
	outage   time.Duration // how long the receiver refuses connections, from before the neighbour's commit
	grace    time.Duration // from its commit, or the end of the outage, until the measurement
	waiting  bool          // its messages are committed before the relay starts, and the measurement begins at that start
	reshard  int           // the number of shards to which its waiting messages are divided; 0: they are not
	long     bool          // peers run it only if --cases names it
}

// neighbours returns the cases. The comments give their sizes with the default flags.
func (o options) neighbours() []neighbour {
	brief, lengthy := o.span*5/3, o.span*10 // 5 s and 30 s
	usual := fairSetup{quietRate: 20, answerTime: 20 * time.Millisecond, window: o.span * 5 / 2}
	// Between two quiet messages, enough others are refused in a row to open the circuit breaker.
	sparse := fairSetup{quietRate: 2, answerTime: usual.answerTime, window: o.span * 5, tenantHeader: true}
	// The quiet messages take few of the 64 calls a second, so they barely lengthen a round of turns.
	slow := fairSetup{quietRate: 5, answerTime: 250 * time.Millisecond, window: usual.window}
	cramped := slow
	cramped.tenantHeader, cramped.inFlight = true, max(o.n/200, webhookCalls) // 1,000

	keys, tenants := max(o.n/400, 1), max(o.n/500, 1) // 500 and 400
	stream := int((brief + lengthy + sparse.window) * refusedRate / time.Second)
	return []neighbour{
		{fairSetup: usual, name: "key", kind: hotKeys, messages: o.n / 4, owners: 1, grace: brief},
		{fairSetup: usual, name: "tenant", kind: busyTenants, messages: o.n / 4, owners: 1, grace: brief},
		{fairSetup: usual, name: "deep-key", kind: hotKeys, messages: o.n * 5 / 2, owners: 1, grace: lengthy, long: true},
		{fairSetup: usual, name: "deep-tenant", kind: busyTenants, messages: o.n * 5 / 2, owners: 1, grace: lengthy, long: true},
		{fairSetup: usual, name: "waiting-tenant", kind: busyTenants, messages: o.n * 3 / 2, owners: 1, waiting: true, long: true},
		{fairSetup: usual, name: "resharded-tenant", kind: busyTenants, messages: o.n * 3 / 2, owners: 1, waiting: true, reshard: 16, long: true},
		{fairSetup: usual, name: "replay", kind: replayed, messages: o.n / 2},
		{fairSetup: usual, name: "refused", kind: refused, messages: o.n / 40},
		{fairSetup: usual, name: "denied-in-outage", kind: denied, messages: 60, outage: brief, grace: lengthy, long: true},
		{fairSetup: sparse, name: "refused-tenant", kind: refusedTenant, messages: stream, outage: brief, grace: lengthy, long: true},
		{fairSetup: slow, name: "many-keys", kind: hotKeys, messages: keys * 200, owners: keys, grace: 2 * brief, long: true},
		{fairSetup: cramped, name: "many-tenants", kind: busyTenants, messages: tenants * 8, owners: tenants, grace: brief, long: true},
		{fairSetup: usual, name: "snapshot", kind: oldSnapshot, messages: o.n / 2, grace: o.span / 3},
	}
}

func neighbourNames() (names []string) {
	for _, n := range (options{}).neighbours() {
		names = append(names, n.name)
	}
	return names
}

// quietIn is how many quiet messages are committed in the given time.
func (s fairSetup) quietIn(d time.Duration) int {
	return int(d * time.Duration(s.quietRate) / time.Second)
}

// capacity is how many messages a second the receiver leaves for the neighbour, or 0 if it accepts none.
func (n neighbour) capacity() float64 {
	left := perSecond(webhookCalls, n.answerTime) - float64(n.quietRate)
	switch n.kind {
	case hotKeys:
		return min(perSecond(n.owners, n.answerTime), left)
	case busyTenants, replayed:
		return left
	}
	return 0
}

// round is the time in which each of the neighbour's keys or tenants gets one call, or 0 unless they
// outnumber the calls.
func (n neighbour) round() time.Duration {
	if n.owners <= webhookCalls {
		return 0
	}
	return time.Duration(n.owners) * n.answerTime / webhookCalls
}
