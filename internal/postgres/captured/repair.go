package captured

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/text/phrase"
)

// RepairSQL returns the statements that repair Fault or Gap, for the table's owner. For a dropped table
// they remove what is left of the capture. There are none if another table has taken the name, because
// its columns may hold anything.
func (t *Table) RepairSQL() []string {
	outbox := pgx.Identifier{t.record.Outbox}.Sanitize()
	if t.Fault.Name == "" {
		return []string{fmt.Sprintf("SELECT %s.uncapture(%s)", outbox, literal(t.record.Table))}
	}
	if t.replaced {
		return nil
	}
	var columns []string
	for _, f := range t.fields() {
		column := f.column
		if f.swapped {
			column = f.name
		}
		if column != "" && !slices.Contains(t.primaryKey, column) && !slices.Contains(columns, literal(column)) {
			columns = append(columns, literal(column))
		}
	}
	return []string{fmt.Sprintf("SELECT %s.capture(%s, topic => %s, columns => ARRAY[%s]::text[])",
		outbox, literal(t.Fault.Name), literal(t.Topic), strings.Join(columns, ", "))}
}

// RepairNotes returns sentences on what RepairSQL changes for consumers, or on what to do without it.
func (t *Table) RepairNotes() (notes []string) {
	const strands = "the old keys get no deleted message: empty each copy of the table before the backfill."
	if t.Fault.Name == "" {
		return nil
	}
	if t.replaced {
		notes = append(notes, "Postrider cannot tell which columns of this table hold the captured fields "+strings.Join(slices.Concat(t.Key, t.Columns), ", ")+".")
		if t.Source != "" {
			notes = append(notes, "Call uncapture for "+t.Source+".")
		}
		return append(notes, "Decide which columns of "+t.Fault.Name+" consumers may see, and call capture with them and the topic "+phrase.Name(t.Topic)+".",
			"If its rows have other keys, "+strands)
	}
	var key []string // the present names of the captured key's columns
	for i, f := range t.fields() {
		if i < len(t.Key) {
			key = append(key, f.column)
		}
		if f.column != f.name {
			notes = append(notes, t.fieldNote(f))
		}
	}
	if t.restored {
		notes = append(notes, "Rows that the restore has removed get no deleted message: empty each copy of the table before the backfill.")
	}
	if len(t.primaryKey) == 0 {
		notes = append(notes, "Add a primary key first. If it is another one, "+strands)
	} else if !slices.Equal(t.primaryKey, key) {
		notes = append(notes, "After the repair, each message has the new primary key ("+strings.Join(t.primaryKey, ", ")+"), and "+strands)
	}
	return notes
}

// fieldNote says what the repair does with a field whose column was renamed or dropped.
func (t *Table) fieldNote(f field) string {
	switch {
	case !f.swapped && f.column == "":
		return "The repair removes the field " + f.name + ", whose column was dropped."
	case !f.swapped:
		return "The repair renames the field " + f.name + " to " + f.column + "."
	}
	note := "The repair sends the column that is now named " + f.name + ". That is only right if consumers may see it."
	switch {
	case slices.Contains(t.primaryKey, f.name): // capture always sends it
		return note
	case f.column == "":
		return note + " Otherwise leave it out."
	case slices.Contains(t.primaryKey, f.column):
		return note + " Otherwise leave it out. The key's field becomes " + f.column + "."
	}
	return note + " Otherwise list " + f.column + " in its place."
}

func literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if strings.Contains(text, `\`) {
		return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}
