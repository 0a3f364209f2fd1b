package storetext

import (
	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

const unwatchedColumns = "The trigger follows a renamed column, so its values are still sent. But Postrider would not notice if another column took the new name, as in a swap."

// hasRenamed continues a sentence that begins with a table.
func hasRenamed(columns []string) string {
	return "has the renamed " + phrase.Choose(len(columns), "column ", "columns ") + phrase.List(columns)
}

// OutdatedTriggers words the finding about captured and adopted tables that have the trigger of an earlier release.
type OutdatedTriggers struct {
	Tables []string
	Owners []string // of the triggers' functions
	// Captured means that at least one of the tables is captured.
	Captured bool
}

func (o OutdatedTriggers) describe(steps ...string) admin.Finding {
	kind := KindAdopted
	effect := "Messages are sent as before. But such a trigger can stop a logical replication subscription, or send nothing for the rows that it brings."
	if o.Captured {
		kind = KindCaptured
		effect += " Writes to a captured table fail if a tool such as drizzle-kit drops its trigger's sequence."
	}
	title := phrase.Count(len(o.Tables), "table") + phrase.Choose(len(o.Tables), " has", " have") + " an outdated trigger: " + phrase.List(o.Tables)
	return describe(kind, title, effect, steps...)
}

// Migrate is for a schema that lacks the migration which upgrades the triggers.
func (o OutdatedTriggers) Migrate() admin.Finding {
	return o.describe("postrider migrate up    # as the owner of Postrider's tables: also upgrades the triggers that this role may change")
}

// Upgrade is for triggers that the migration could not change. quotedSchema is Postrider's.
func (o OutdatedTriggers) Upgrade(quotedSchema string) admin.Finding {
	who := phrase.Choose(len(o.Owners), "as role ", "as each of the roles ") + phrase.List(o.Owners)
	return fixedBy(o.describe(), "SELECT "+quotedSchema+".capture_upgrade()", who+": upgrades the triggers without blocking writers")
}
