package storefindings

import (
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Resharding reports that `postrider reshard` is running.
func Resharding() admin.Finding {
	return describe(admin.KindLocked, "shards are being added", "Nothing is sent meanwhile. Relays and workers that have been started wait, and are not listed.",
		phrase.Say("Wait until the command reshard has finished. If you interrupt it, the outbox keeps its old shards."))
}

// NotForwarding reports message tables that lack the trigger of `postrider reshard`. statement creates it again.
func NotForwarding(tables []string, statement string) admin.Finding {
	f := bad(admin.KindLog, "the trigger forward_message is missing or disabled on "+phrase.List(tables),
		"A Go producer that uses an earlier number of shards can write a message to the wrong shard, so that its key loses its order.")
	return fixedBy(f, statement, "as the tables' owner: restores the trigger")
}

// LeftoverShards reports the message tables and types that a restore has left behind. shards ascend. statement
// recovers their messages, and drops them.
func LeftoverShards(shards []int, types []string, statement string) admin.Finding {
	var objects []string
	if len(shards) > 0 {
		objects = append(objects, phrase.Choose(len(shards), "the table of shard ", "the tables of shards ")+ranges(shards))
	}
	for _, name := range types {
		objects = append(objects, "the type "+name)
	}
	f := bad(admin.KindLog, "left over from before a restore: "+phrase.List(objects),
		"The dump had fewer shards. A Go producer that still uses the higher number writes messages that no relay reads. "+
			"The repair enqueues those from after the restore again, behind newer messages of their keys. "+
			"It deletes the older ones, which the restore has either brought back or undone.",
		phrase.Say("Set Shards of each pgstore.DirectSQL to the number that migrate status shows, because another number fails after the repair."))
	return fixedBy(f, statement, "as the tables' owner: recovers the messages, and drops what is left over")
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
