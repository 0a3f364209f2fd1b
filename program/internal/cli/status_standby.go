package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/program/internal/texts"
)

// standbyLines names the routes that have more relays than shards. That is not a finding, because
// spare relays may be intended.
func standbyLines(s *admin.Status) (lines []string) {
	workers := map[string]int{}
	for _, r := range s.Relays {
		for _, route := range r.Routes {
			workers[route]++
		}
	}
	routes := map[int][]string{} // by their number of workers
	for i := range s.Routes {
		name := s.Routes[i].Name
		if n := workers[name]; n > s.Shards {
			routes[n] = append(routes[n], name)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(routes)) {
		names := texts.Safe(admintext.Brief(strings.Join(routes[n], ", "), 80))
		lines = append(lines, fmt.Sprintf("shards limit the workers of %s: %d workers share %s, which leaves %d on standby",
			names, n, texts.Count(s.Shards, "shard"), n-s.Shards))
	}
	return lines
}
