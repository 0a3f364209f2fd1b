package relay

import "time"

// Traffic is a relay's throughput on one route.
type Traffic struct {
	Route string `json:"route"`
	// To is the route's human-readable destination. It may be empty.
	To string `json:"to,omitempty"`
	// Sent is the number of messages that the broker has acknowledged since the relay started.
	Sent uint64 `json:"sent"`
	// Rate is the number of messages per second, during the last few seconds.
	Rate float64 `json:"rate"`
	// MaxAttempts, FirstWait and LongestWait are the MaxAttempts, Initial and Max of the route's
	// RetryPolicy. The waits are in seconds.
	MaxAttempts int     `json:"max_attempts,omitempty"`
	FirstWait   float64 `json:"first_wait_seconds,omitempty"`
	LongestWait float64 `json:"longest_wait_seconds,omitempty"`
	// Stalled is RouteStats.Stalled.
	Stalled string `json:"stalled,omitempty"`
}

const (
	// measureEvery is the time over which a Rate is measured.
	measureEvery = 5 * time.Second
	// mostTraffic is the maximum number of routes whose traffic is in a report.
	mostTraffic = 100
)

// trafficMeter turns the routes' counters into rates. It is not safe for concurrent use.
type trafficMeter struct {
	at   time.Time
	last []Traffic
}

// read returns the traffic of the routes. It measures again after measureEvery, and sooner if a
// route has begun to send: an operator who has fixed something waits for that.
func (m *trafficMeter) read(routes []*route, now time.Time) []Traffic {
	routes = routes[:min(len(routes), mostTraffic)]
	passed := now.Sub(m.at)
	if len(m.last) > 0 && passed < measureEvery && (passed < reportEvery || !m.woke(routes)) {
		return m.last
	}
	all := make([]Traffic, len(routes))
	for i, r := range routes {
		all[i] = Traffic{Route: r.Name, To: describeName(r.To), Sent: r.figures.sent.Load(), Stalled: r.stalled(),
			MaxAttempts: r.Retry.MaxAttempts, FirstWait: r.Retry.Initial.Seconds(), LongestWait: r.Retry.Max.Seconds()}
		if i < len(m.last) {
			all[i].Rate = float64(all[i].Sent-m.last[i].Sent) / passed.Seconds()
		}
	}
	m.at, m.last = now, all
	return all
}

func (m *trafficMeter) woke(routes []*route) bool {
	for i, t := range m.last {
		if t.Rate == 0 && routes[i].figures.sent.Load() > t.Sent {
			return true
		}
	}
	return false
}
