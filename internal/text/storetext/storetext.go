// Package storetext words the findings that only a store can make. Its functions need no database,
// so tests can render all of them.
//
// The Next of a finding has all its steps in order, also the statement that is its Mend.
package storetext

import (
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/sqlline"
)

// The kinds of findings that package admin does not name.
const (
	KindAdopted  admin.Kind = "adopted"
	KindCaptured admin.Kind = "captured"
	KindHidden   admin.Kind = "hidden"
	KindReadOnly admin.Kind = "read_only"
	KindSlot     admin.Kind = "slot"
	KindSnapshot admin.Kind = "snapshot"
)

// describe returns a finding whose text is the title, followed by the sentences of detail.
func describe(kind admin.Kind, title, detail string, steps ...string) admin.Finding {
	return admin.Finding{Kind: kind, Title: title, Text: phrase.Text(title, "", detail), Next: phrase.Steps(steps...)}
}

// bad is describe for a finding that needs an operator.
func bad(kind admin.Kind, title, detail string, steps ...string) admin.Finding {
	f := describe(kind, title, detail, steps...)
	f.Bad = true
	return f
}

// sqlStep returns the step that runs a statement.
func sqlStep(statement, comment string) string { return sqlline.Of(statement) + ";    -- " + comment }

// fixedBy makes a statement the finding's Mend, and its last step so far.
func fixedBy(f admin.Finding, statement, comment string) admin.Finding {
	f.Mend = sqlline.Of(statement)
	f.Next = strings.TrimPrefix(f.Next+"\n"+phrase.Steps(sqlStep(statement, comment)), "\n")
	return f
}
