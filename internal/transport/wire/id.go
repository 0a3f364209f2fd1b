package wire

import (
	"slices"

	"github.com/google/uuid"
)

// ParseID reports whether another program's message id is a UUID, and returns it. uuid.Parse alone
// ignores any two characters around a UUID, so different ids would become one. Inboxes have stored
// the results, so a spelling that is accepted here must stay.
func ParseID(text string) (uuid.UUID, bool) {
	const enclosed = 38
	if len(text) == enclosed && !slices.Contains([]string{"{}", "()", "[]", "<>", `""`, "''"}, text[:1]+text[enclosed-1:]) {
		return uuid.Nil, false
	}
	id, err := uuid.Parse(text)
	return id, err == nil
}
