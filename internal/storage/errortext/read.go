package errortext

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage/waits"
)

// These are expressions over a parked row, in the SQL of all three databases. They do not qualify its columns.
const (
	// ReasonSQL is the row's waits.Reason. The order of the branches matters. Behind givingUp, only the column can tell
	// a sentence from the handler's words.
	ReasonSQL = `(CASE WHEN error = '' THEN ''
		WHEN error = '` + callSucceeded + `' THEN 'succeeded'
		WHEN error LIKE '` + callUndecided + `%' THEN 'undecided'
		WHEN error LIKE '` + callCutOff + `%' OR ` + isUnleasedSQL + ` THEN 'cut_off'
		WHEN error LIKE '` + leftCall + `%' THEN 'running'
		WHEN error = '` + topicDropped + `' THEN 'topic_dropped'
		WHEN error = '` + waitsForTopic + `' OR reason = 'topic' AND error LIKE '%` + waitsForTopic + `' THEN 'topic'
		WHEN error_class = '' AND error LIKE '` + waitsForDestination + `%` + beforeError + `%' THEN 'outage'
		WHEN error_class = '' AND error LIKE '` + waitsForDestination + `%' THEN 'turn'
		WHEN error_class = '' AND error LIKE '` + waitsForTurn + `%' THEN 'turn'
		WHEN error_class = '' AND reason IN ('turn', 'outage') AND error LIKE '` + givingUp + `%waits for %' THEN reason
		WHEN error LIKE '%` + PartlyCommitted + `%' THEN 'incomplete'
		WHEN error LIKE '%` + NoFunction + `%' THEN 'no_function'
		WHEN error_class = '' AND error LIKE '%` + snoozed + `%' THEN 'snoozed'
		ELSE '' END)`
	isUnleasedSQL = `error LIKE '` + unleasedCall + `%'`

	// IsLeftCallSQL is true if the reason is that of a left call.
	IsLeftCallSQL = `(` + ReasonSQL + ` IN ` + waits.LeftCallSQL + `)`
	// IsSnoozeSQL is waits.Reason.IsSnooze.
	IsSnoozeSQL = `(error_class = '' AND ` + ReasonSQL + ` IN ('snoozed', 'no_function'))`
	// IsFaultSQL is true if the error tells of a fault, and not only of what the message waits for.
	IsFaultSQL = `(error <> '' AND (` + ReasonSQL + ` NOT IN ('running', 'succeeded', 'cut_off', 'undecided', 'turn', 'outage') OR ` + isUnleasedSQL + `))`

	// TokenSQL is the token of the row's running call, or NULL unless the error contains it. An older relay may have
	// replaced the error since, even by that of its own running call.
	TokenSQL = `(CASE WHEN replace(error, call_token, '') <> error THEN call_token END)`
	// SameCallSQL is true if the row has the same left call as the row p of an outer query.
	SameCallSQL = `error = p.error`

	// NamesSQL lists the columns that RowSQL needs.
	NamesSQL = `error, error_class, reason, waits_for, call_token, call_crashes, give_up_error, begun`
	// RowSQL selects the fields of a Row. They are zero for a missing row of an outer join.
	RowSQL = `coalesce(error, ''), ` + ReasonSQL + `, coalesce(waits_for, ''), coalesce(call_token, ''), coalesce(call_crashes, 0),
		give_up_error, coalesce(begun, false)`
)

// Targets returns the destinations for the columns of RowSQL.
func (r *Row) Targets() []any {
	return []any{&r.Error, &r.Reason, &r.For, &r.Token, &r.Crashes, &r.GiveUp, &r.Begun}
}

// Text returns the error for people.
func (r *Row) Text() string { return Unescape(r.Error) }

// Read returns the row's facts.
func (r *Row) Read() waits.Facts {
	return waits.Facts{Wait: r.Wait(), GiveUp: r.giveUp(), Begun: r.Begun}
}

// Wait is like Read, and needs only Error, Reason and For.
func (r *Row) Wait() waits.Wait {
	if r.Reason != waits.Running && r.Reason != waits.Turn && r.Reason != waits.Outage {
		return waits.Wait{Reason: r.Reason}
	}
	w := waits.Wait{Reason: r.Reason, For: r.For}
	if r.Reason == waits.Running {
		w.Call = waits.Call{Token: r.Token, Crashes: r.Crashes}
	}
	if text := r.Text(); !strings.Contains(text, sentence(w, "")) {
		return releasedWait(r.Reason, text)
	}
	return w
}

// releasedWait reads a sentence whose columns are missing or outdated. It cuts a destination at its first colon and
// space. Such a message is recalled for a destination that does not exist, and then joins the right one.
func releasedWait(reason waits.Reason, text string) waits.Wait {
	w := waits.Wait{Reason: reason}
	if reason == waits.Running {
		_, _ = fmt.Sscanf(text, callRunning+ofHandover, &w.For, &w.Call.Token, &w.Call.Crashes) // what it cannot read stays zero
	} else if rest, ok := strings.CutPrefix(text, waitsForDestination); ok {
		name, _, _ := strings.Cut(rest, beforeError)
		w.For = strings.TrimSuffix(name, isSlow)
	}
	return w
}

// giveUp needs the column if the error is that of a left call, or was cut off. Otherwise the column may be outdated.
func (r *Row) giveUp() *string {
	rest, isGivingUp := strings.CutPrefix(r.Error, givingUp)
	if isGivingUp {
		quoted, _ := strconv.QuotedPrefix(rest) // empty after an error
		if first, err := strconv.Unquote(quoted); err == nil {
			return &first
		}
	}
	if isGivingUp || (r.Reason.IsLeftCall() && strings.HasSuffix(r.Error, thenGivingUp)) {
		return r.GiveUp
	}
	return nil
}

// DestinationError returns the destination's last error from the text of a waits.Turn or a waits.Outage, or "".
func DestinationError(w waits.Wait, text string) string {
	before := waitsForTurn + amongRefused
	if w.Reason == waits.Outage {
		before = sentence(w, "")
	}
	_, lastError, _ := strings.Cut(text, before)
	return lastError
}

// WithoutHandover returns the text of a left call without its token and its crashes.
func WithoutHandover(w waits.Wait, text string) string {
	if w.Reason == waits.Running {
		return fmt.Sprintf(callRunning, w.For)
	}
	return text
}

// WithoutSnooze returns the text of a waits.NoFunction from those words on.
func WithoutSnooze(text string) string { return text[max(strings.Index(text, NoFunction), 0):] }
