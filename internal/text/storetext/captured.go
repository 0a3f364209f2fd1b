package storetext

import (
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/shellword"
)

// Captured words the findings about a table that the SQL function capture watches.
type Captured struct {
	// Table has its schema, and is quoted for SQL where necessary.
	Table string
	Topic string
	// Repair has the statements that end the finding.
	Repair []string
	// Notes say what Repair changes for consumers, or what to do if there is no Repair.
	Notes []string
}

func (c Captured) fixed(f admin.Finding, comment string) admin.Finding {
	f.Topic = c.Topic
	if len(c.Notes) > 0 {
		f.Next = phrase.Steps(strings.Join(c.Notes, " "))
	}
	if len(c.Repair) == 0 {
		return f
	}
	return fixedBy(f, strings.Join(c.Repair, "; "), comment)
}

func (c Captured) withBackfill(f admin.Finding, comment string) admin.Finding {
	f.Next += "\n" + phrase.Steps("postrider backfill --dry-run "+shellword.Quote(c.Table)+"    # "+comment)
	return f
}

// Dropped reports that the table is gone.
func (c Captured) Dropped() admin.Finding {
	f := bad(KindCaptured, "captured table "+c.Table+" was dropped", "Its rows got no deleted messages, and its topic gets no new messages from it.",
		"If the application still needs the table, create it again and call capture.")
	return c.fixed(f, "only if the table is gone for good: removes what is left of the capture")
}

// Broken reports that changes may make no message. why continues a sentence that begins with the table.
func (c Captured) Broken(why string) admin.Finding {
	effect := "Until the capture is repaired, writes can fail or changes can get no message."
	if strings.Contains(why, "ENABLE ALWAYS") {
		effect = "Ordinary writes are sent, but not those with session_replication_role = replica. If the trigger was disabled for a while, the changes of that time got no message."
	}
	f := bad(KindCaptured, "captured table "+c.Table+" "+why, effect+" After the repair, a backfill sends the present rows, but not the missed deletions.")
	f = c.fixed(f, "as the table's owner: repairs the capture, or says what must change first")
	return c.withBackfill(f, "then, if changes were missed: shows what a backfill would send")
}

// Unrecorded reports a capture that came from a dump without the rows of Postrider's tables.
func (c Captured) Unrecorded() admin.Finding {
	f := describe(KindCaptured, "captured table "+c.Table+" came from a dump without Postrider's data",
		"Its changes are sent. But rows that were restored with it may have no message, and Postrider would not notice another such restore.")
	f = c.fixed(f, "as the table's owner: records the capture")
	return c.withBackfill(f, "then, if consumers lack its rows: shows what a backfill would send")
}

// PartitionsChanged reports rows that came or went with a partition. gap is like the argument of Broken.
func (c Captured) PartitionsChanged(gap string) admin.Finding {
	f := describe(KindCaptured, "captured table "+c.Table+" "+gap,
		"Rows that come or go with a partition get no message. Writes to a new partition are captured, but a TRUNCATE of it alone is not.")
	f = c.fixed(f, "as the table's owner: captures the present partitions")
	return c.withBackfill(f, "then, if a partition was attached with rows: shows what a backfill would send")
}

// Renamed reports that nothing watches the table's new name.
func (c Captured) Renamed(oldName string) admin.Finding {
	f := describe(KindCaptured, "captured table "+oldName+" was renamed to "+c.Table,
		"Its changes are still sent. But Postrider would not notice if a migration replaced the table under its new name.")
	return c.fixed(f, "as the table's owner: watches the new name")
}

// ColumnsRenamed reports that nothing watches the new names of captured columns.
func (c Captured) ColumnsRenamed(names []string) admin.Finding {
	f := describe(KindCaptured, "captured table "+c.Table+" "+hasRenamed(names), unwatchedColumns)
	return c.fixed(f, "as the table's owner, once consumers accept the new fields: watches the new names")
}
