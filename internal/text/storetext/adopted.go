package storetext

import (
	"fmt"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/shellword"
)

// Adopted words the findings about a table that `postrider adopt` has taken over. The caller sets
// their Route.
type Adopted struct {
	// Table has its schema, and is quoted for SQL where necessary.
	Table string
}

func (a Adopted) command(flags, comment string) string {
	return "postrider adopt --table " + shellword.Quote(a.Table) + " " + flags + "    # " + comment
}

// Dropped reports that the table is gone. statement removes what is left of the adoption.
func (Adopted) Dropped(statement string) admin.Finding {
	f := bad(KindAdopted, "the adopted table was dropped", "The route gets no new messages from it. Messages that were already enqueued are still sent.",
		"If the application still needs the table, create it again. Then run status again for the command that repairs the adoption.")
	return fixedBy(f, statement, "only if the table is gone for good, as the tables' owner: removes the adoption's functions and records")
}

// Broken reports that an INSERT may not enqueue a message. fault is a sentence about the table, and
// repair has the words after "postrider".
func (Adopted) Broken(fault, repair string) admin.Finding {
	return bad(KindAdopted, fault, "New rows may not be sent until the adoption is repaired. They stay in the table, and the repair sends them, unless your old relay still does.", "postrider "+repair)
}

// EmptyValues reports a trigger that does not compute virtual generated columns. The arguments are
// those of Broken.
func (Adopted) EmptyValues(fault, repair string) admin.Finding {
	return bad(KindAdopted, fault, "New rows were sent with empty values in place of such columns, and marked as sent. With an empty id or topic, they were rejected. The table still has the correct values.",
		"postrider "+repair+"    # upgrades the trigger, so that new rows are sent with their values",
		"Messages that are already enqueued keep their empty values. To resend an affected row, insert a copy of it with a new id.",
		"If you have not switched yet, first let the old relay send all rows from before the upgrade.")
}

// Swapped reports a mapped column whose name has passed to another column. The arguments are those of Broken.
func (a Adopted) Swapped(fault, repair string) admin.Finding {
	return bad(KindAdopted, fault, "New rows are sent with the values of the renamed column, which the application may no longer write.",
		"postrider "+repair+"    # only if consumers may see the column that now has the name: sends it. Pending rows can be sent twice",
		a.command("--again --yes", "instead, if the renamed column is the right one: keeps it"),
		"Messages that are already enqueued keep their values. To resend an affected row, insert a copy of it with a new id.")
}

// WrongRoute reports that another route sends the rows, while the table's own route has no relay.
func (a Adopted) WrongRoute(own, other string) admin.Finding {
	return bad(KindAdopted, fmt.Sprintf("the route of table %s has no relay, and its rows go to route %s", a.Table, other),
		fmt.Sprintf("Route %s does not mark the rows as sent, and does not wait for the switch from the old relay, so they can be sent twice.", other),
		"If route "+other+" exists only for this table, restart its relay with --route "+own+".",
		"Otherwise give each route its own topics in the configuration file, so that only route "+own+" has this table's topics.")
}

// Undoing reports an unfinished --undo.
func (a Adopted) Undoing() admin.Finding {
	return bad(KindAdopted, "adopt --undo has not finished for table "+a.Table, "Postrider does not send the table's new rows. They wait for your old relay.",
		"Check that your old relay is running, because nothing else sends these rows.",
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
		"Nothing is wrong. When you are ready to switch, stop the old relay first.",
		a.command("--switch --yes", "after you have stopped the old relay: Postrider takes over"))
}

// SlotLeft reports Debezium's unused replication slot. literal is its name in SQL.
func (a Adopted) SlotLeft(slot, literal string) admin.Finding {
	f := bad(KindAdopted, "table "+a.Table+" no longer needs Debezium's slot "+slot, "The server retains write-ahead log (WAL) for this replication slot, so its disk can fill up.",
		"Check that the connector captures no other table.")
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
		"postrider adopt --table "+shellword.Quote(a.Table)+"    # add your original flags: shows the plan for adopting it again. Pending rows can be sent twice")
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
		"If they should have been sent, make the application insert rows as pending. To send the existing rows, insert pending copies of them with new ids.")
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
	f := bad(KindAdopted, fmt.Sprintf("%s of table %s cannot be sent", number, a.Table), "Postrider rejects rows that are not valid messages, and does not retry them. One reason: "+reason,
		sqlStep("SELECT * FROM "+rejected, "shows the rows and the reasons"),
		"Insert corrected rows with new ids into "+a.Table+". Then delete the rejected ones from "+rejected+".")
	f.Error = reason
	return f
}
