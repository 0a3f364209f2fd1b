package storefindings

import (
	"fmt"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Adopted words the findings about a table that `postrider adopt` has taken over. The caller sets
// their Route.
type Adopted struct {
	// Table has its schema, and is quoted for SQL where necessary.
	Table string
}

func (a Adopted) command(flags, comment string) phrase.Step {
	return phrase.Run("adopt --table "+cmdline.Quote(a.Table)+" "+flags, comment)
}

// Dropped reports that the table is gone. statement removes what is left of the adoption.
func (Adopted) Dropped(statement string) admin.Finding {
	f := bad(KindAdopted, "the adopted table was dropped", "The route gets no new messages from it. Messages that were already enqueued are still sent.",
		phrase.Say("If the application still needs the table, create it again. Then run status again for the command that repairs the adoption."))
	return fixedBy(f, statement, "only if the table is gone for good, as the tables' owner: removes the adoption's functions and records")
}

// Broken reports that an INSERT may not enqueue a message. fault is a sentence about the table.
func (Adopted) Broken(fault string, repair phrase.Step) admin.Finding {
	return bad(KindAdopted, fault, "New rows may not be sent until the adoption is repaired. They stay in the table, and the repair sends them, unless your old relay still does.", repair)
}

// EmptyValues reports a trigger that does not compute virtual generated columns. The arguments are
// those of Broken.
func (Adopted) EmptyValues(fault string, repair phrase.Step) admin.Finding {
	return bad(KindAdopted, fault, "New rows were sent with empty values in place of such columns, and marked as sent. With an empty id or topic, they were rejected. The table still has the correct values.",
		phrase.Run(repair.Words, repair.Text, "upgrades the trigger, so that new rows are sent with their values"),
		phrase.Say("Messages that are already enqueued keep their empty values. To resend an affected row, insert a copy of it with a new id."),
		phrase.Say("If you have not switched yet, first let the old relay send all rows from before the upgrade."))
}

// Swapped reports a mapped column whose name has passed to another column. The arguments are those of Broken.
func (a Adopted) Swapped(fault string, repair phrase.Step) admin.Finding {
	return bad(KindAdopted, fault, "New rows are sent with the values of the renamed column, which the application may no longer write.",
		phrase.Run(repair.Words, repair.Text, "only if consumers may see the column that now has the name: sends it"),
		a.command("--again --yes", "instead, if the renamed column is the right one: keeps it"),
		phrase.Say("Messages that are already enqueued keep their values. To resend an affected row, insert a copy of it with a new id."))
}

// RepeatsIDs reports a trigger of an earlier release, which derives a message's id from its row's id alone.
func (a Adopted) RepeatsIDs(again phrase.Step) admin.Finding {
	return describe(KindAdopted, "table "+a.Table+" has an older trigger, which can repeat message ids",
		"After a restore, or in a copy of the database, new rows can get the ids of messages that were already sent. Consumers and brokers then drop them as duplicates.",
		phrase.Run(again.Words, again.Text, "as the table's owner: upgrades the trigger without downtime. Enqueued messages keep their ids"))
}

// WrongRoute reports that another route sends the rows, while the table's own route has no relay.
func (a Adopted) WrongRoute(own, other string) admin.Finding {
	f := admin.Finding{Kind: KindAdopted, Bad: true, Title: fmt.Sprintf("the route of table %s has no relay, and its rows go to route %s", a.Table, other)}
	f = withText(f, phrase.About(other, "Route "+other+" does not mark the rows as sent, and does not wait for the switch from the old relay, so they can be sent twice."))
	return withSteps(f,
		phrase.Say("If route "+other+" exists only for this table, restart its relay with --route "+own+"."),
		phrase.Say("Otherwise give each route its own topics in the configuration file, so that only route "+own+" has this table's topics."))
}

// Undoing reports an unfinished --undo.
func (a Adopted) Undoing() admin.Finding {
	return bad(KindAdopted, "adopt --undo has not finished for table "+a.Table, "Postrider does not send the table's new rows. They wait for your old relay.",
		phrase.Say("Check that your old relay is running, because nothing else sends these rows."),
		a.command("--undo --yes", "finishes the undo"))
}

// Moving reports an unfinished --move.
func (a Adopted) Moving() admin.Finding {
	return bad(KindAdopted, "adopt --move has not finished for table "+a.Table, "The table's rows wait until the move is finished. No row is lost.",
		a.command("--move --yes", "continues the move, if that command is no longer running"))
}

// AwaitsSwitch reports that the old relay still sends the rows.
func (a Adopted) AwaitsSwitch() admin.Finding {
	return describe(KindAdopted, "table "+a.Table+" waits for the switch from your old relay", "The old relay still sends its rows. Postrider sends none until the switch.",
		phrase.Say("Nothing is wrong. When you are ready to switch, stop the old relay first."),
		a.command("--switch --yes", "after you have stopped the old relay: Postrider takes over"))
}

// SlotLeft reports Debezium's unused replication slot. literal is its name in SQL.
func (a Adopted) SlotLeft(slot, literal string) admin.Finding {
	f := bad(KindAdopted, "table "+a.Table+" no longer needs Debezium's slot "+slot, "The server retains write-ahead log (WAL) for this replication slot, so its disk can fill up.",
		phrase.Say("Check that the connector captures no other table."))
	return dropSlot(f, literal, "the connector then cannot resume where it stopped")
}

// Renamed reports that the table has a new name. statement records that name.
func (a Adopted) Renamed(statement string) admin.Finding {
	f := describe(KindAdopted, "table "+a.Table+" was renamed after its adoption", "Its rows are still sent. But Postrider would not notice if a migration replaced the table under its new name.")
	return fixedBy(f, statement, "as the tables' owner: records the new name")
}

// Unrecorded reports a trigger whose adoption has no record.
func (a Adopted) Unrecorded() admin.Finding {
	return describe(KindAdopted, "table "+a.Table+" has the trigger of an adoption that is not recorded here, as after a schema-only dump",
		"While the trigger works, new rows are enqueued. But relays do not mark them as sent, and Postrider would not notice a broken trigger.",
		phrase.Run("adopt --table "+cmdline.Quote(a.Table), "add your original flags: shows the plan for adopting it again. Pending rows can be sent twice"))
}

// ColumnsRenamed reports that nothing watches the new names of mapped columns.
func (a Adopted) ColumnsRenamed(names []string, statement string) admin.Finding {
	f := describe(KindAdopted, "table "+a.Table+" "+hasRenamed(names), unwatchedColumns)
	return fixedBy(f, statement, "as the tables' owner: records the new names")
}

// Skipped reports rows that were not pending when they were inserted. counter is a literal with the
// name of the sequence that counts them.
func (a Adopted) Skipped(count int64, counter string) admin.Finding {
	f := describe(KindAdopted, fmt.Sprintf("table %s got %s already marked as sent or failed", a.Table, phrase.Count(count, "row")), "Postrider does not send rows that are inserted with such a status.",
		phrase.Say("If they should have been sent, make the application insert rows as pending. To send the existing rows, insert pending copies of them with new ids."))
	return fixedBy(f, "SELECT setval("+counter+", 1, false)", "if that is intended, as the tables' owner: resets the count and clears this note")
}

// RejectedUnreadable reports that the role cannot read the table of rejected rows.
func (a Adopted) RejectedUnreadable(rejected, quotedRole string) admin.Finding {
	f := describe(KindAdopted, "this role cannot check table "+a.Table+" for rejected rows", "Rows that cannot be sent are listed in "+rejected+", which this role cannot read.")
	return fixedBy(f, "GRANT SELECT ON "+rejected+" TO "+quotedRole, "as the tables' owner")
}

// Rejected reports rows that are no valid messages. The table rejected lists them, and reason is
// that of one of them.
func (a Adopted) Rejected(rejected string, count int64, atLeast bool, reason string) admin.Finding {
	number := phrase.Count(count, "row")
	if atLeast {
		number = "at least " + number
	}
	f := admin.Finding{Kind: KindAdopted, Bad: true, Title: fmt.Sprintf("%s of table %s cannot be sent", number, a.Table), ErrorLabel: "One reason", Error: reason}
	effect := phrase.Fact("Postrider rejects rows that are not valid messages, and does not retry them.")
	f.Text, f.Sentences = phrase.Describe(phrase.Description{Title: f.Title, Sentences: []phrase.Sentence{effect}, ErrorLabel: f.ErrorLabel, Error: reason})
	return withSteps(f,
		phrase.SQL("SELECT * FROM "+rejected, "shows the rows and the reasons"),
		phrase.Say("Insert corrected rows with new ids into "+a.Table+". Then delete the rejected ones from "+rejected+"."))
}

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

// fixed adds the steps, or the Notes in their place, and then the Repair.
func (c Captured) fixed(f admin.Finding, comment string, steps ...phrase.Step) admin.Finding {
	f.Topic = c.Topic
	if len(c.Notes) > 0 {
		steps = []phrase.Step{phrase.Say(strings.Join(c.Notes, " "))}
	}
	f = withSteps(f, steps...)
	if len(c.Repair) == 0 {
		return f
	}
	return fixedBy(f, strings.Join(c.Repair, "; "), comment)
}

func (c Captured) withBackfill(f admin.Finding, comment string) admin.Finding {
	return withSteps(f, phrase.Run("backfill --dry-run "+cmdline.Quote(c.Table), comment))
}

// Dropped reports that the table is gone.
func (c Captured) Dropped() admin.Finding {
	f := bad(KindCaptured, "captured table "+c.Table+" was dropped", "Its rows got no deleted messages, and its topic gets no new messages from it.")
	return c.fixed(f, "only if the table is gone for good: removes what is left of the capture",
		phrase.Say("If the application still needs the table, create it again and call capture."))
}

// Broken reports that changes may make no message. why continues a sentence that begins with the table.
func (c Captured) Broken(why string, missesOnlyReplicaWrites bool) admin.Finding {
	effect := "Until the capture is repaired, writes can fail or changes can get no message."
	if missesOnlyReplicaWrites {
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

func (o OutdatedTriggers) describe() admin.Finding {
	kind := KindAdopted
	effect := "Messages are sent as before. But such a trigger can stop a logical replication subscription, or send nothing for the rows that it brings."
	if o.Captured {
		kind = KindCaptured
		effect += " Writes to a captured table fail if a tool such as drizzle-kit drops its trigger's sequence."
	}
	title := phrase.Count(len(o.Tables), "table") + phrase.Choose(len(o.Tables), " has", " have") + " an outdated trigger: " + phrase.List(o.Tables)
	return describe(kind, title, effect)
}

// Upgrade is for triggers that the migration could not change. quotedSchema is Postrider's.
func (o OutdatedTriggers) Upgrade(quotedSchema string) admin.Finding {
	who := phrase.Choose(len(o.Owners), "as role ", "as each of the roles ") + phrase.List(o.Owners)
	return fixedBy(o.describe(), "SELECT "+quotedSchema+".capture_upgrade()", who+": upgrades the triggers without blocking writers")
}
