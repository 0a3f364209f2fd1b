package errortext

import (
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage/waits"
)

// Row has the columns of a parked message that hold its error and its facts. An empty For or Token is stored as NULL.
type Row struct {
	Error   string
	Reason  waits.Reason // when it is read, from ReasonSQL and not from the bare column
	For     string
	Token   string
	Crashes int
	GiveUp  *string
	Begun   bool
}

// These are for the SET of an UPDATE. They replace the error, with all facts but begun.
const (
	SetNoneSQL      = `error = '', reason = '', ` + setNoDetailsSQL
	SetSucceededSQL = `error = '` + callSucceeded + `', reason = 'succeeded', ` + setNoDetailsSQL
	setNoDetailsSQL = `waits_for = NULL, call_token = NULL, call_crashes = NULL, give_up_error = NULL`
)

// SetNoWaitSQL is like SetNoneSQL, but the give-up function stays next.
const SetNoWaitSQL = `error = CASE WHEN error LIKE '` + givingUp + `%' THEN error ELSE '' END, reason = '', waits_for = NULL`

// SetRecalledSQL leaves a pending row as it is. For any other it is SetNoWaitSQL.
const SetRecalledSQL = `error = CASE WHEN state = 'pending' OR error LIKE '` + givingUp + `%' THEN error ELSE '' END,
	reason = CASE WHEN state = 'pending' THEN reason ELSE '' END`

// Write returns the columns for a message's facts and its error. For waits.Turn and waits.Outage, err is the last one
// of the destination.
func Write(f waits.Facts, err string) Row {
	w := f.Wait
	row := Row{Reason: w.Reason, For: w.For, Token: w.Call.Token, Crashes: w.Call.Crashes, GiveUp: f.GiveUp, Begun: f.Begun}
	row.Error = sentence(w, err)
	switch {
	case f.GiveUp != nil && w.Reason.IsLeftCall(): // 0.8.0 knows its lease by the beginning, and an erasure keeps the text
		row.Error += thenGivingUp
	case f.GiveUp != nil:
		row.Error = givingUpAfter(*f.GiveUp, row.Error)
	case hasNoSentence(w.Reason):
		row.Error = openings.ReplaceAllStringFunc(row.Error, escapeSpace)
	}
	row.Error = withOnlyPhraseOf(w.Reason, row.Error)
	return row
}

func hasNoSentence(r waits.Reason) bool { return r == waits.None || phraseOf[r] != "" }

// givingUpAfter words the handler's error first. latest says why the give-up function waits.
func givingUpAfter(first, latest string) string {
	text := givingUp + strconv.Quote(first)
	if latest == "" || latest == first {
		return text
	}
	return text + beforeError + latest
}

// phraseOf has the words by which a reader knows a reason that has no sentence of its own.
var phraseOf = map[waits.Reason]string{waits.Snoozed: snoozed, waits.NoFunction: NoFunction, waits.Incomplete: PartlyCommitted}

// withOnlyPhraseOf escapes the phrases of other reasons. It adds the reason's own if the error lacks it, as one does
// that was cut off.
func withOnlyPhraseOf(reason waits.Reason, text string) string {
	own := phraseOf[reason]
	text = phrases.ReplaceAllStringFunc(text, func(found string) string {
		if found == own || (found == snoozed && reason == waits.NoFunction) {
			return found
		}
		return escapeSpace(found)
	})
	switch {
	case own == "" || strings.Contains(text, own):
		return text
	case reason == waits.Snoozed:
		return text + " (" + snoozed + "a while)"
	}
	return text + " (" + own + ")"
}
