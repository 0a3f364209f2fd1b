package adopt

import (
	"slices"
	"strings"
)

// The reason for which a row is refused is a stored text: the table's trigger computes it, and keeps it
// with the row. The reasons come from refuseRow and from script.sql. Only blames looks into them.
//
// A reason about a part of the message has the words "the <part>", as in "the topic is empty". A reason
// about a column's value begins with aboutColumn.

// blames reports whether a reason is about a part of the message, or about the column from which it comes.
func blames(reason, part, columnName string) bool {
	namesPart := strings.Contains(reason+" ", "the "+part+" ")
	namesColumn := strings.HasPrefix(reason, aboutColumn(columnName))
	return namesPart || namesColumn
}

// aboutColumn begins the reason for which a column's value is refused.
func aboutColumn(name string) string { return "column " + name + " " }

// refuseRow makes the trigger refuse the rows for which the SQL condition when is true.
func (p *Plan) refuseRow(when, reason string) {
	if clause := "WHEN " + when + " THEN " + literal(reason); !slices.Contains(p.sql.Problems, clause) {
		p.sql.Problems = append(p.sql.Problems, clause)
	}
}
