package storefindings

import (
	"strconv"
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// UnservedShards reports the shards of a route that no relay has taken since `postrider reshard`. shards ascend.
func UnservedShards(route string, shards []int) admin.Finding {
	f := bad(admin.KindStopped, "nobody has served "+phrase.Choose(len(shards), "shard ", "shards ")+ranges(shards)+" since the reshard",
		"Their messages wait. A relay or worker of version 0.6.0 or earlier keeps the number of shards that it found at its start.",
		phrase.Say("Restart all relays and workers of the route."))
	f.Route = route
	return f
}

// ranges returns a text such as "1, 4 to 15".
func ranges(numbers []int) string {
	var parts []string
	for first := 0; first < len(numbers); {
		last := first
		for last+1 < len(numbers) && numbers[last+1] == numbers[last]+1 {
			last++
		}
		part := strconv.Itoa(numbers[first])
		if last > first {
			part += " to " + strconv.Itoa(numbers[last])
		}
		parts, first = append(parts, part), last+1
	}
	return strings.Join(parts, ", ")
}

// NotForwarding reports message tables that lack the trigger of `postrider reshard`. statement creates it again.
func NotForwarding(tables []string, statement string) admin.Finding {
	f := bad(admin.KindLog, "the trigger forward_message is missing or disabled on "+phrase.List(tables),
		"A Go producer that uses an earlier number of shards can write a message to the wrong shard, so that its key loses its order.")
	return fixedBy(f, statement, "as the tables' owner: restores the trigger")
}
