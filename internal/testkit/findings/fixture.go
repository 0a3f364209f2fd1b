package findings

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func ago(d time.Duration) time.Time { return Now.Add(-d) }

// change gives a healthy route a problem.
type change func(*admin.RouteStatus)

// route returns a route that relay-1 serves. Its topic is its name.
func route(name string, changes ...change) admin.RouteStatus {
	r := admin.RouteStatus{Name: name}
	r.Add(admin.ShardStatus{Owner: "relay-1", Topics: []string{name}, To: "https://" + name + ".example/hooks", LeaseUntil: Now.Add(time.Minute)})
	for _, c := range changes {
		c(&r)
	}
	return r
}

// example returns a Status in which relay-1 runs.
func example(name string, routes ...admin.RouteStatus) Example {
	relay := admin.RelayStatus{Owner: "relay-1", JoinedAt: ago(5 * time.Hour)}
	for _, r := range routes {
		if !r.Orphaned {
			relay.Routes = append(relay.Routes, r.Name)
		}
	}
	return Example{Name: name, Status: admin.Status{At: Now, Shards: 4, Routes: routes, Relays: []admin.RelayStatus{relay}}}
}

func (e Example) with(change func(*admin.Status)) Example {
	change(&e.Status)
	return e
}

func handler(r *admin.RouteStatus) {
	r.Shards[0].To = "handler:" + r.Name
	r.Destinations = []string{r.Shards[0].To}
}

func orphaned(r *admin.RouteStatus) {
	r.Orphaned, r.Shards[0].Owner, r.Shards[0].LeaseUntil = true, "", ago(12*time.Minute)
}

func allTopics(r *admin.RouteStatus) { r.Topics, r.Shards[0].Topics = []string{"**"}, []string{"**"} }

func holds(r *admin.RouteStatus) { r.OnFailure = "hold" }

func held(keys, messages int64) change {
	return func(r *admin.RouteStatus) { r.Held = admin.Held{Keys: keys, Messages: messages} }
}

func heldByRetries(keys, messages int64) change {
	return func(r *admin.RouteStatus) { r.HeldByRetries = admin.Held{Keys: keys, Messages: messages} }
}

func pending(n int64, age time.Duration) change {
	return func(r *admin.RouteStatus) { r.Pending, r.OldestPending = n, ago(age) }
}

func parked(state outbox.State, n int64, age time.Duration, err string) change {
	return func(r *admin.RouteStatus) {
		r.Parked = append(r.Parked, admin.StateCount{State: state, Count: n, Oldest: ago(age), LastError: err})
	}
}

func counted(c admin.StateCount) change {
	return func(r *admin.RouteStatus) { r.Parked = append(r.Parked, c) }
}

func queued(n int64, age time.Duration) change {
	return counted(admin.StateCount{State: outbox.StateRetrying, Count: n, Queued: n, Oldest: ago(age), QueuedAt: ago(age)})
}

func paused(age time.Duration, by, note string) change {
	return func(r *admin.RouteStatus) { r.Paused, r.PausedAt, r.PausedBy, r.PausedNote = true, ago(age), by, note }
}

func trend(perSecond float64, secondsLeft int64) change {
	return func(r *admin.RouteStatus) { r.Trend = &admin.Trend{PerSecond: perSecond, SecondsLeft: secondsLeft} }
}

func trouble(t storage.Trouble, age time.Duration) change {
	t.Relay, t.Since, t.LastAt, t.Count = "relay-1", ago(age), Now, 15
	return func(r *admin.RouteStatus) { r.Troubles = append(r.Troubles, t) }
}

func unavailable(destination string, age time.Duration, err string) change {
	return trouble(storage.Trouble{Class: "unavailable", Destination: destination, Error: err}, age)
}

func stalled(shard int, age time.Duration, err string) change {
	return trouble(storage.Trouble{Class: "store", Shard: &shard, Error: err}, age)
}

func unrouted(topic, route string, n int64) func(*admin.Status) {
	return func(s *admin.Status) {
		s.Unrouted = append(s.Unrouted, admin.Unrouted{Topic: topic, Route: route, Messages: n, Newest: ago(4 * time.Minute)})
	}
}
