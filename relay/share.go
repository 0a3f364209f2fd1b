package relay

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Sharer is an optional interface of a Store that keeps the roster, the list of running relays.
// With it, the relays divide the shards of each route evenly among themselves. It also tells
// them which routes an operator has paused. Without it, every relay takes all shards that it
// can get.
//
// Sharer decides only which relay asks for which shard. Leases prevent two relays from
// reading the same shard, whatever the roster says. Sharer is safe for concurrent use.
type Sharer interface {
	// Look is the relay's heartbeat: it adds the member to the roster or renews its entry, and
	// returns the roster. It takes one round trip and is cheap enough for two calls a second.
	//
	// If the member does not call Look again, it leaves the roster after ttl, or up to a
	// third of ttl earlier. If somebody has removed the member, Look adds it again as a new
	// one.
	Look(ctx context.Context, self Member, ttl time.Duration) (Roster, error)
	// Leave removes the member from the roster at once. It returns no error if the member
	// is not on the roster.
	Leave(ctx context.Context, owner string) error
}

// Member is a running relay.
type Member struct {
	// Owner is the relay's Config.Owner.
	Owner string
	// Routes are the names of the relay's routes, in any order.
	Routes []string
}

// Roster lists the relays that work on a store.
type Roster struct {
	// Members are the running relays, in the order in which they joined. Every relay gets
	// the same order.
	Members []Member
	// Paused are the names of the paused routes. No relay reads them.
	Paused []string
}

// divide returns how many shards of each route each member must hold, by route and owner.
// Relays with the same roster get the same result.
//
// The shards of each route are divided as evenly as possible. Remaining shards go to the
// members that have the fewest so far. So members with the same routes differ by at most
// one shard in total. If members have equally many, the one that joined earlier comes
// first. So few shards move when a relay joins or leaves.
func divide(members []Member, shards int) map[string]map[string]int {
	serving := make(map[string][]int) // by route: the indexes of the members that serve it
	for i, m := range members {
		for _, route := range m.Routes {
			if at := serving[route]; len(at) == 0 || at[len(at)-1] != i {
				serving[route] = append(at, i)
			}
		}
	}
	routes := make([]string, 0, len(serving))
	for route := range serving {
		routes = append(routes, route)
	}
	slices.Sort(routes)
	total := make([]int, len(members))
	division := make(map[string]map[string]int, len(routes))
	for _, route := range routes {
		at := serving[route]
		// The sort is stable: of members with the same total, the earlier one comes first.
		slices.SortStableFunc(at, func(a, b int) int { return cmp.Compare(total[a], total[b]) })
		quotas := make(map[string]int, len(at))
		for rank, i := range at {
			quota := shards / len(at)
			if rank < shards%len(at) {
				quota++
			}
			quotas[members[i].Owner] = quota
			total[i] += quota
		}
		division[route] = quotas
	}
	return division
}
